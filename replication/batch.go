package replication

import (
	"time"

	"github.com/millrace-io/millrace/replication/entry"
)

// batch is a group of requests in an origin's outbox. The log holds those of them that may change something.
type batch struct {
	origin Origin
	number uint64 // its place in the outbox: numbers have no gaps
	reqs   []*Request

	bytes   int64     // the size of its requests
	made    time.Time // when the outbox took it
	encoded []byte    // set when no client waits for a reply any more: this is sent instead of reqs
}

// appendTo encodes the batch.
func (b *batch) appendTo(to []byte) []byte {
	if b.encoded != nil {
		return append(to, b.encoded...)
	}
	begin := len(to)
	to = entry.AppendBatch(to, b.origin, b.number, countLogged(b.reqs))
	for i := 0; i < len(b.reqs) && b.reqs[i].Kind == Internal; i++ { // these come first
		if b.reqs[i].Awaits {
			entry.MarkAwaiting(to[begin:])
		}
	}
	return appendLogged(to, b.reqs, false)
}

// encodedSize is an upper bound for what the batch takes in an entry.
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
