package idmp

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// ErrCorrupt is wrapped by the errors that FromHeader, AddBlock and Complete return for input that AppendHeader and ForEachBlock
// cannot have produced.
var ErrCorrupt = errors.New("corrupt idempotent IDs")

const (
	headerVersion = 1
	headerDated   = 2        // header version in which some records expire from a time other than that of their entry ID
	headerLate    = 3        // header version in which some of those times are after that of the ID
	snapshotBytes = 16 << 10 // size at which a snapshot block is full
)

// restoreState tracks the progress of a restore from a snapshot.
type restoreState struct {
	producers, records uint64
	dated, late        bool
	last               string // producer ID of the last block
}

// AppendHeader appends the part of a snapshot that is not in the blocks.
func (p *Producers) AppendHeader(b []byte) []byte {
	version := byte(headerVersion)
	if p.Dated() {
		version = headerDated
	}
	if p.Late() {
		version = headerLate
	}
	b = append(b, version)
	b = binary.AppendUvarint(b, uint64(p.limits.Duration))
	b = binary.AppendUvarint(b, uint64(p.limits.MaxSize))
	b = binary.AppendUvarint(b, p.added)
	b = binary.AppendUvarint(b, p.duplicates)
	records := 0
	if p.tracked != nil {
		records = p.tracked.records
	}
	b = binary.AppendUvarint(b, uint64(p.PIDs()))
	return binary.AppendUvarint(b, uint64(records))
}

// ForEachBlock calls fn with each block of the snapshot, and stops at the first error. fn must not retain the bytes.
func (p *Producers) ForEachBlock(fn func(block []byte) error) (err error) {
	if p.tracked == nil {
		return nil
	}
	var out []byte
	trees.Of(p.tracked.byPID).Scan(func(pr byPID) bool {
		out, err = p.tracked.writeQueue(pr.producer, out, fn)
		return err == nil
	})
	return err
}

// writeQueue calls fn with the blocks of one producer. It returns the buffer for the next
// call.
func (t *tracked) writeQueue(p *producer, out []byte, fn func(block []byte) error) ([]byte, error) {
	begin := func() { out = append(binary.AppendUvarint(out[:0], uint64(len(p.pid))), p.pid...) }
	begin()
	empty := len(out)
	var err error
	t.eachRecord(p, func(r record) bool {
		out = binary.AppendUvarint(binary.AppendUvarint(out, r.id.Ms), r.id.Seq)
		if t.ahead > 0 {
			out = binary.AppendUvarint(out, r.ahead)
		}
		out = append(binary.AppendUvarint(out, uint64(len(r.iid))), r.iid...)
		if len(out)-empty >= snapshotBytes {
			err = fn(out)
			begin()
		}
		return err == nil
	})
	if err == nil && len(out) > empty {
		err = fn(out)
	}
	return out, err
}

// eachRecord calls fn with the producer's records in order, until it returns false.
func (t *tracked) eachRecord(p *producer, fn func(record) bool) {
	more := true
	walk := func(b *block, off int) {
		for more && off < len(b.buf) {
			r := b.at(off)
			more, off = fn(r), r.next
		}
	}
	skip := p.skip
	trees.Of(t.sealed).Ascend(sealedBlock{producer: p.number}, func(s sealedBlock) bool {
		if s.producer != p.number {
			return false
		}
		walk(s.block, skip)
		skip = 0
		return more
	})
	walk(&p.tail, skip)
}

// FromHeader starts restoring a Producers. The caller must then call AddBlock for each block, in the order of ForEachBlock, and
// finally Complete.
func FromHeader(b []byte) (Producers, error) {
	d := decoder{decode.Reader{Rest: b}}
	version := d.Byte()
	if (version < headerVersion || version > headerLate) && !d.Failed {
		return Producers{}, fmt.Errorf("%w: header version %d", ErrCorrupt, version)
	}
	limits := Limits{Duration: d.int(), MaxSize: d.int()}
	p := New(limits)
	p.added, p.duplicates = d.Uvarint(), d.Uvarint()
	l := restoreState{producers: d.Uvarint(), records: d.Uvarint(), dated: version >= headerDated, late: version == headerLate}
	switch {
	case !d.Done():
		return Producers{}, fmt.Errorf("%w: malformed header", ErrCorrupt)
	case !limits.Valid():
		return Producers{}, fmt.Errorf("%w: duration %d, maximum %d", ErrCorrupt, limits.Duration, limits.MaxSize)
	case l.records < l.producers, l.records == 0 && l.dated, l.producers == 0 && l.records > 0:
		return Producers{}, fmt.Errorf("%w: %d records of %d producers", ErrCorrupt, l.records, l.producers)
	}
	if l.records > 0 {
		p.loading = &l
	}
	return p, nil
}

// AddBlock adds a block to a Producers that is being restored. It does not retain b. After an error the Producers must not be used.
func (p *Producers) AddBlock(b []byte) error {
	l := p.loading
	if l == nil {
		return fmt.Errorf("%w: more blocks than the header has", ErrCorrupt)
	}
	d := decoder{decode.Reader{Rest: b}}
	pid := d.Bytes()
	if len(d.Rest) == 0 || len(pid) == 0 || string(pid) < l.last {
		return fmt.Errorf("%w: block of producer %q after %q", ErrCorrupt, pid, l.last)
	}
	for len(d.Rest) > 0 {
		r := record{id: d.id()}
		if l.dated {
			r.ahead = d.Uvarint()
		}
		iid := d.Bytes()
		if d.Failed || len(iid) == 0 || l.records == 0 || r.late() && !l.late {
			return fmt.Errorf("%w: malformed block of producer %q", ErrCorrupt, pid)
		}
		p.put(NewPair(pid, iid), r)
		l.records--
	}
	if pr := p.tracked.get(pid); pr.live > p.limits.MaxSize {
		return fmt.Errorf("%w: %d iids of producer %q, at most %d", ErrCorrupt, pr.live, pid, p.limits.MaxSize)
	}
	l.last = string(pid)
	if l.records > 0 {
		return nil
	}
	if n := p.PIDs(); uint64(n) != l.producers {
		return fmt.Errorf("%w: %d producers of %d", ErrCorrupt, n, l.producers)
	}
	if p.Dated() != l.dated || p.Late() != l.late {
		return fmt.Errorf("%w: no time differs from that of the entry's ID", ErrCorrupt)
	}
	p.loading = nil
	return nil
}

// Complete returns an error unless all records declared in the header have been added.
func (p *Producers) Complete() error {
	if p.loading != nil {
		return fmt.Errorf("%w: %d records missing", ErrCorrupt, p.loading.records)
	}
	return nil
}
