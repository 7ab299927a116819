package entry

import (
	"encoding/binary"
	"fmt"
)

const (
	kindBatch    = 'B'
	kindAwaiting = 'A' // a batch that depends on another partition; from feature level 3 on
)

// Origin identifies the proposer: the process that accepted a request.
type Origin struct {
	Node uint64 // the node's permanent ID
	Boot uint64 // boot number, which increases with each restart
}

// Batch is the header of a batch, which precedes its requests.
type Batch struct {
	Origin Origin
	Number uint64 // sequence number among the proposer's batches, without gaps
	Count  uint64 // requests that Next has yet to read, excluding the commands inside transactions
	// Old marks a batch of format 1. Only standalone nodes wrote that format: their batches were always in order, and some had no
	// number.
	Old bool
	// Awaits is true if a request in the batch depends on another partition, so that applying the entry must wait.
	Awaits bool

	kind     byte
	commands uint64 // commands of the current transaction that Next has yet to read
	rest     fields
}

// BatchHeadSize is an upper bound on the size of a batch header, including the length prefix.
const BatchHeadSize = 4 + 1 + 16 + 2*binary.MaxVarintLen64

// AppendBatch appends the header of a batch. The caller must then append the given number of requests.
func AppendBatch(b []byte, o Origin, number uint64, requests int) []byte {
	b = append(b, kindBatch)
	b = binary.LittleEndian.AppendUint64(b, o.Node)
	b = binary.LittleEndian.AppendUint64(b, o.Boot)
	b = binary.AppendUvarint(b, number)
	return binary.AppendUvarint(b, uint64(requests))
}

// MarkAwaiting sets Awaits in an encoded batch.
func MarkAwaiting(batch []byte) { batch[0] = kindAwaiting }

// ReadBatch decodes the header of a batch that is encoded outside an entry.
func ReadBatch(encoded []byte) (Batch, error) {
	if len(encoded) == 0 || encoded[0] != kindBatch && encoded[0] != kindAwaiting {
		return Batch{}, fmt.Errorf("%w: unknown batch kind", ErrInvalid)
	}
	b := Batch{Awaits: encoded[0] == kindAwaiting, kind: kindBatch, rest: encoded[1:]}
	var err error
	if b.Origin, b.Number, err = b.rest.origin(); err != nil {
		return b, err
	}
	if b.Count, err = b.rest.count(); err != nil {
		return b, err
	}
	return b, b.checkEnd()
}

// Requests returns a batch without a header, for a number of requests that Request.AppendTo has encoded.
func Requests(encoded []byte, count int) Batch {
	return Batch{Count: uint64(count), kind: kindBatch, rest: encoded}
}

// Next decodes the next request into r, reusing r.Args. The caller must use Count and Transaction.Commands to ensure that there is
// one.
func (b *Batch) Next(r *Request) error {
	inside := b.commands > 0
	if inside {
		b.commands--
	} else {
		b.Count--
	}
	if err := r.read(&b.rest); err != nil {
		return err
	}
	if r.Transaction != nil {
		if inside {
			return fmt.Errorf("%w: nested transaction", ErrInvalid)
		}
		b.commands = r.Transaction.Commands
	}
	if b.Old {
		b.markOld(r)
		return nil // format 1 has no batch length to check against
	}
	return b.checkEnd()
}

func (b *Batch) checkEnd() error {
	if b.Count == 0 && b.commands == 0 && len(b.rest) > 0 {
		return fmt.Errorf("%w: %d trailing bytes after the requests of a batch", ErrInvalid, len(b.rest))
	}
	return nil
}
