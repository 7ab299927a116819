package replication

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication/entry"
)

// batch is a group of requests that one node proposes together. Only the requests that may change the state are written to the log.
type batch struct {
	origin Origin
	number uint64 // its sequence number in the outbox; numbers have no gaps
	reqs   []*Request

	bytes   int64     // the size of its requests
	made    time.Time // when it was added to the outbox
	encoded []byte    // an empty batch, sent instead of reqs once their clients no longer wait for replies

	barriers []*Request // rejected barriers, which are answered after reqs
}

// unanswered returns the requests that wait for the batch, in the order of their replies.
func (b *batch) unanswered() []*Request { return slices.Concat(b.reqs, b.barriers) }

// appendTo encodes the batch.
func (b *batch) appendTo(to []byte) []byte {
	if b.encoded != nil {
		return append(to, b.encoded...)
	}
	begin := len(to)
	to = entry.AppendBatch(to, b.origin, b.number, countLogged(b.reqs))
	for i := 0; i < len(b.reqs) && b.reqs[i].Kind == Internal; i++ { // internal requests come first
		if b.reqs[i].Awaits {
			entry.MarkAwaiting(to[begin:])
		}
	}
	return appendLogged(to, b.reqs, false)
}

// encodedSize returns an upper bound for the size of the batch in a log entry.
func (b *batch) encodedSize() int {
	if b.encoded != nil {
		return 4 + len(b.encoded)
	}
	n := entry.BatchHeadSize
	for _, r := range b.reqs {
		if r.logged() {
			n += int(r.size())
		}
	}
	return n
}
