package streams

import (
	"encoding/binary"
	"fmt"
)

const blocksVersion = 2

// A PackTable numbers the shared packs of one snapshot, which describes each of them only where it is first used. The same table must
// be used for all streams of a snapshot, in order, either to write or to read them. The zero value is an empty table.
type PackTable struct {
	packs     []*Pack
	positions map[packIdentity]int // only for writing
}

type packIdentity struct {
	number PackNumber
	hash   PackHash
}

// ForEachPiece is like Stream.ForEachPiece, but one call of pack may cover several blocks.
func (t *PackTable) ForEachPiece(s *Stream, chunk, pack func([]byte) error) (err error) {
	var b []byte
	blocks := make([]packRef, 0, maxPageRefs)
	flush := func() {
		if err == nil && len(blocks) > 0 {
			b = t.appendBlocks(b[:0], blocks)
			err = pack(b)
		}
		blocks = blocks[:0]
	}
	c := s.head()
	chunksUpTo := func(id ID) {
		for ; err == nil && c != nil && !id.Less(c.first); c = s.after(c) {
			b = c.appendBlock(b[:0])
			err = chunk(b)
		}
	}
	if s.packs != nil {
		s.packs.ascend(MinID, func(r packRef) bool {
			if !r.pack.shared || len(blocks) == maxPageRefs || c != nil && c.first.Less(r.first) {
				flush()
				chunksUpTo(r.first)
			}
			if r.pack.shared {
				blocks = blocks[:len(blocks)+1]
				blocks[len(blocks)-1] = r
			} else if err == nil {
				b = r.appendUnshared(b[:0])
				err = pack(b)
			}
			return err == nil
		})
	}
	flush()
	chunksUpTo(MaxID)
	return err
}

func (t *PackTable) appendBlocks(b []byte, refs []packRef) []byte {
	if t.positions == nil {
		t.positions = map[packIdentity]int{}
	}
	b = append(b, blocksVersion)
	base := uint64(0)
	for i := range refs {
		r := &refs[i]
		id := packIdentity{r.pack.number, r.pack.Hash()}
		if at, known := t.positions[id]; known {
			b = binary.AppendUvarint(b, uint64(at))
		} else {
			t.positions[id] = len(t.positions) + 1
			b = binary.AppendUvarint(r.pack.appendName(append(b, 0)), uint64(r.pack.size))
		}
		b = r.appendTo(b, base, 0)
		base = r.last.Ms
	}
	return b
}

// Restore is like Stream.AddPack, for the output of PackTable.ForEachPiece. It returns the packs that b is the first to use. If s is
// nil, it only returns those.
func (t *PackTable) Restore(s *Stream, b []byte) ([]*Pack, error) {
	if len(b) < 2 || b[0] != blocksVersion {
		r, err := decodePack(b)
		if err == nil && s != nil {
			err = s.restoreRef(&r)
		}
		return []*Pack{r.pack}, err
	}
	known, base := len(t.packs), uint64(0)
	for d := (decoder{buf: b, off: 1}); d.off < len(b); {
		var r packRef
		p := t.decodePack(&d)
		if p == nil || !r.decode(d.bytes(d.uvarint()), base, []*Pack{p}) || !r.valid() {
			return nil, fmt.Errorf("%w: malformed block reference before byte %d of %d", ErrCorrupt, d.off, len(b))
		}
		base = r.last.Ms
		if s == nil {
			continue
		}
		if err := s.restoreRef(&r); err != nil {
			return nil, err
		}
	}
	return t.packs[known:], nil
}

// decodePack reads the position or the description of a pack. It returns nil for an unknown position.
func (t *PackTable) decodePack(d *decoder) *Pack {
	switch at := d.uvarint(); {
	case at > uint64(len(t.packs)):
		return nil
	case at > 0:
		return t.packs[at-1]
	}
	p := d.packName()
	p.shared, p.size = true, int64(d.uvarint())
	t.packs = append(t.packs, p)
	return p
}
