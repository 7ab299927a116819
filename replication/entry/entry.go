package entry

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// The formats of new entries, before and after the first step of the partition's clock.
const (
	format        = 2
	formatStepped = 3
)

// ErrInvalid is returned for an entry that can't be decoded. The node that would apply the entry must stop: skipping it would corrupt
// the state.
var ErrInvalid = errors.New("cannot decode log entry")

// HeaderSize is an upper bound on the bytes that a header has.
const HeaderSize = 16

// AppendHeader appends the header of an entry. level is the feature level that a node must support to apply the entry. timeMs is the
// partition's clock in Unix ms, or 0 for an entry without batches.
func AppendHeader(b []byte, level uint32, timeMs int64) []byte {
	b = append(b, format)
	b = binary.AppendUvarint(b, uint64(level))
	return binary.LittleEndian.AppendUint64(b, uint64(timeMs))
}

// AppendSteppedHeader is like AppendHeader, for a time that was read after the given number of clock steps.
func AppendSteppedHeader(b []byte, level uint32, timeMs int64, steps uint32) []byte {
	at := len(b)
	b = AppendHeader(b, level, timeMs)
	if steps == 0 {
		return b
	}
	b[at] = formatStepped
	return binary.AppendUvarint(b, uint64(steps))
}

// AppendSized appends the batch that write produces, with a length prefix. The prefix lets a node that still holds the batch's
// requests skip decoding them.
func AppendSized(b []byte, write func([]byte) []byte) []byte {
	at := len(b)
	b = write(append(b, 0, 0, 0, 0))
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// AppendEncoded appends an already encoded batch, with a length prefix.
func AppendEncoded(b, batch []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(batch)))
	return append(b, batch...)
}

// Reader reads the batches of an entry.
type Reader struct {
	Level uint64 // the feature level that a node must support to apply the entry
	Time  int64  // the partition's clock in Unix ms; 0 for an entry without batches
	Steps uint64 // how often that clock had been stepped

	format byte
	rest   fields
}

// Read reads the header of an entry. Next reads its batches.
func Read(b []byte) (Reader, error) {
	if len(b) == 0 || b[0] == 0 || b[0] > formatStepped {
		return Reader{}, fmt.Errorf("%w: unknown format", ErrInvalid)
	}
	r := Reader{format: b[0], rest: b[1:]}
	var err error
	if r.Level, err = r.rest.uvarint(); err != nil {
		return r, err
	}
	t, err := r.rest.fixed()
	if err != nil {
		return r, err
	}
	r.Time = int64(t)
	switch r.format {
	case 1:
		_, _, err = r.rest.origin() // skip the proposer
	case formatStepped:
		r.Steps, err = r.rest.uvarint()
	}
	return r, err
}

// More reports whether there is another batch.
func (r *Reader) More() bool { return len(r.rest) > 0 }

// Next reads the header of the next batch. It returns false at the end of the entry.
func (r *Reader) Next(to *Batch) (bool, error) {
	if !r.More() {
		return false, nil
	}
	if r.format == 1 {
		err := r.nextOld(to)
		return err == nil, err
	}
	if len(r.rest) < 4 {
		return false, fmt.Errorf("%w: truncated batch size", ErrInvalid)
	}
	n := binary.LittleEndian.Uint32(r.rest)
	r.rest = r.rest[4:]
	if uint64(n) > uint64(len(r.rest)) {
		return false, fmt.Errorf("%w: batch of %d bytes, but only %d bytes remain", ErrInvalid, n, len(r.rest))
	}
	var err error
	*to, err = ReadBatch(r.rest[:n])
	r.rest = r.rest[n:]
	return err == nil, err
}
