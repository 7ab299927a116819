package entry

import (
	"encoding/binary"
	"fmt"
)

const (
	kindBatch    = 'B'
	kindAwaiting = 'A' // from level 3 on
)

// Origin names the process that accepted a request.
type Origin struct {
	Node uint64 // the node's id, for life
	Boot uint64 // the number of the process's start: a later process has a higher one
}

// Batch is the head of a batch, in front of its requests.
type Batch struct {
	Origin Origin
	Number uint64 // among the batches of the origin, which have no gaps
	Count  uint64 // the requests that Next has yet to read; the commands of a transaction don't count
	// Old marks a batch of format 1. Only a lone voter wrote that format: its batches were always in order, and some had no
	// number.
	Old bool
	// Awaits says that a request of the batch needs something of another partition, for which the entry has to wait.
	Awaits bool

	kind     byte
	commands uint64 // the commands of the present transaction that Next has yet to read
	rest     fields
}

// BatchHeadSize is an upper bound for what stands in front of a batch's requests, with the size of the batch.
const BatchHeadSize = 4 + 1 + 16 + 2*binary.MaxVarintLen64

// AppendBatch begins a batch of so many requests, which are to follow.
func AppendBatch(b []byte, o Origin, number uint64, requests int) []byte {
	b = append(b, kindBatch)
	b = binary.LittleEndian.AppendUint64(b, o.Node)
	b = binary.LittleEndian.AppendUint64(b, o.Boot)
	b = binary.AppendUvarint(b, number)
	return binary.AppendUvarint(b, uint64(requests))
}

// MarkAwaiting sets Awaits of the batch that begins with these bytes.
func MarkAwaiting(batch []byte) { batch[0] = kindAwaiting }

// ReadBatch reads the head of a batch that is encoded on its own.
func ReadBatch(encoded []byte) (Batch, error) {
	if len(encoded) == 0 || encoded[0] != kindBatch && encoded[0] != kindAwaiting {
		return Batch{}, fmt.Errorf("%w: batch of unknown kind", ErrInvalid)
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

// Next reads the next request, which there must be: Count and the Commands of a transaction tell. It reuses the Args of r.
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
			return fmt.Errorf("%w: it has a transaction within a transaction", ErrInvalid)
		}
		b.commands = r.Transaction.Commands
	}
	if b.Old {
		b.markOld(r)
		return nil // the end of the batch is where its requests end
	}
	return b.checkEnd()
}

func (b *Batch) checkEnd() error {
	if b.Count == 0 && b.commands == 0 && len(b.rest) > 0 {
		return fmt.Errorf("%w: %d bytes behind a batch's requests", ErrInvalid, len(b.rest))
	}
	return nil
}
