package replication

import (
	"bytes"
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// Kept is the retained reply to a forwarded request that has run.
type Kept struct {
	Number  uint64
	Outcome Outcome
	Replies [][]byte // the replies of a transaction's commands, followed by the request's own
}

// keptReplies is the queue of the replies that are retained for one forwarding node. Every replica adds one for each forwarded write, so
// they share one buffer instead of being allocated. All numbers in a record are uvarints:
//
//	index number outcome length (length reply)...
type keptReplies struct {
	records bytes.Buffer
}

// appendReply appends a reply in the form that keptReplies.add expects.
func appendReply(replies, reply []byte) []byte {
	return append(binary.AppendUvarint(replies, uint64(len(reply))), reply...)
}

// add retains the replies to a request in the log entry with the given index.
func (k *keptReplies) add(index, number uint64, o Outcome, replies []byte) {
	head := k.records.AvailableBuffer()
	for _, n := range [...]uint64{index, number, uint64(o), uint64(len(replies))} {
		head = binary.AppendUvarint(head, n)
	}
	k.records.Write(head)
	k.records.Write(replies)
}

func readKept(r *decode.Reader) (index, number uint64, o Outcome, replies []byte) {
	return r.Uvarint(), r.Uvarint(), Outcome(r.Uvarint()), r.Bytes()
}

// dropUpTo drops the replies of the log entries up to heard.
func (k *keptReplies) dropUpTo(heard uint64) {
	for r := (decode.Reader{Rest: k.records.Bytes()}); len(r.Rest) > 0; {
		if index, _, _, _ := readKept(&r); index > heard {
			return
		}
		k.records.Next(k.records.Len() - len(r.Rest))
	}
	if k.records.Cap() > maxPooledReply {
		k.records = bytes.Buffer{}
	}
}

// after returns copies of the replies of the log entries after heard. k may be nil.
func (k *keptReplies) after(heard uint64) (list []Kept) {
	if k == nil {
		return nil
	}
	for r := (decode.Reader{Rest: bytes.Clone(k.records.Bytes())}); len(r.Rest) > 0; {
		index, number, o, encoded := readKept(&r)
		if index <= heard {
			continue
		}
		kept := Kept{Number: number, Outcome: o}
		for replies := (decode.Reader{Rest: encoded}); len(replies.Rest) > 0; {
			kept.Replies = append(kept.Replies, replies.Bytes())
		}
		list = append(list, kept)
	}
	return list
}
