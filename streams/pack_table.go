package streams

import (
	"encoding/binary"
	"fmt"
)

const blocksVersion = 2

// A PackTable numbers the shared packs of one snapshot, which describes each of them only where it is first used. The same table must
// be used for all streams of a snapshot, in order, either to write or to read them. The zero value is an empty table.
type PackTable struct {
	packs []*Pack
	// For writing. A pack has several Pack values if partitions have restored it separately.
	positions  map[*Pack]int
	identities map[packIdentity]int
	buf        []byte
}

type packIdentity struct {
	number PackNumber
	hash   PackHash
}

// ForEachPiece is like Stream.ForEachChunk, for a snapshot that references packs. It calls pack with references to packs and chunk with
// each unpacked chunk, and loads no pack. One call of pack may cover several blocks.
func (t *PackTable) ForEachPiece(s *Stream, chunk, pack func([]byte) error) (err error) {
	blocks, base := 0, uint64(0) // of the record in t.buf
	flush := func() {
		if err == nil && blocks > 0 {
			err = pack(t.buf)
		}
		blocks, base = 0, 0
	}
	c := s.head()
	chunksUpTo := func(id ID) {
		for ; err == nil && c != nil && !id.Less(c.first); c = s.after(c) {
			t.buf = c.appendBlock(t.buf[:0])
			err = chunk(t.buf)
		}
	}
	if s.packs != nil {
		s.packs.ascend(MinID, func(r packRef) bool {
			if blocks == 0 || !r.pack.shared || blocks == maxPageRefs || c != nil && c.first.Less(r.first) {
				flush()
				chunksUpTo(r.first)
				t.buf = append(t.buf[:0], blocksVersion)
			}
			if r.pack.shared {
				t.buf = r.appendTo(t.appendPack(t.buf, r.pack), base, 0)
				blocks, base = blocks+1, r.last.Ms
			} else if err == nil {
				err = pack(r.appendUnshared(t.buf[:0]))
			}
			return err == nil
		})
	}
	flush()
	chunksUpTo(MaxID)
	return err
}

// appendPack appends the position of a pack, or its description if it is new.
func (t *PackTable) appendPack(b []byte, p *Pack) []byte {
	if at := t.positions[p]; at > 0 {
		return binary.AppendUvarint(b, uint64(at))
	}
	if t.positions == nil {
		t.positions, t.identities = map[*Pack]int{}, map[packIdentity]int{}
	}
	id := packIdentity{p.number, p.Hash()}
	b = binary.AppendUvarint(b, uint64(t.identities[id]))
	if t.identities[id] == 0 {
		t.identities[id] = len(t.identities) + 1
		b = binary.AppendUvarint(p.appendName(b), uint64(p.size))
	}
	t.positions[p] = t.identities[id]
	return b
}

// Restore is like Stream.AddChunk, for the references of ForEachPiece. It returns the packs that b is the first to use, which cannot be
// read until Shelve sets their storage location. If s is nil, it only returns those.
func (t *PackTable) Restore(s *Stream, b []byte) ([]*Pack, error) {
	if len(b) < 2 || b[0] != blocksVersion {
		r, err := decodePack(b)
		if err == nil && s != nil {
			err = restoreRef(s, &r)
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
		if err := restoreRef(s, &r); err != nil {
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
