package streams

import (
	"encoding/binary"
	"slices"
)

// A packRef is a stream's reference to a pack, or to a block of a shared pack, with a record of the entries removed since. Its IDs and
// counters cover only the chunks that still have a live entry. It is a decoded copy: packIndex.update stores a change.
type packRef struct {
	pack                *Pack
	offset, size        int64 // of the block; 0 and the pack's size if the pack is not shared
	first, last         ID    // first ID of the first chunk, last ID of the last chunk
	firstLive, lastLive ID    // lastLive is exact only for a block
	live, chunks        uint32
	bytes               int64  // size of the live entries
	removed             []byte // immutable bitmap of the removed entries, in words of 8 bytes; may be shorter than the pack
}

// refTo returns a reference to a run of chunks. The caller sets the location.
func refTo(run []*chunk) packRef {
	head, end := run[0], run[len(run)-1]
	r := packRef{first: head.first, firstLive: head.firstLive(), last: end.last, lastLive: end.lastLive(), chunks: uint32(len(run))}
	for _, c := range run {
		r.live += c.live
		r.bytes += c.entryBytes()
	}
	return r
}

// The flags of an encoded packRef. The lower bits of their byte select one of the page's packs.
const (
	refSingle = 1 << 7 // one entry, whose ID is first and last
	refEdited = 1 << 6 // the live IDs and the bitmap are present
	refPack   = refEdited - 1
)

// appendTo appends the encoding of the reference; see doc.go. The first ID is relative to base.
func (r *packRef) appendTo(out []byte, base uint64, pack int) []byte {
	flags := byte(pack)
	if r.first == r.last {
		flags |= refSingle
	}
	if r.firstLive != r.first || r.lastLive != r.last || len(r.removed) > 0 {
		flags |= refEdited
	}
	b := append(appendRelativeID(make([]byte, 0, 128), r.first, base), flags)
	for _, n := range [...]int64{r.offset, r.size, r.size - r.bytes} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	if flags&refSingle == 0 {
		b = appendRelativeID(b, r.last, r.first.Ms)
		b = binary.AppendUvarint(b, uint64(r.live))
		b = binary.AppendUvarint(b, uint64(r.chunks))
	}
	if flags&refEdited != 0 {
		b = appendRelativeID(b, r.firstLive, r.first.Ms)
		b = appendRelativeID(b, r.lastLive, r.first.Ms)
		b = append(b, r.removed...)
	}
	return append(binary.AppendUvarint(out, uint64(len(b))), b...)
}

func appendRelativeID(b []byte, id ID, base uint64) []byte {
	return appendID(b, ID{id.Ms - base, id.Seq})
}

func (d *decoder) relativeID(base uint64) ID {
	id := d.id()
	id.Ms += base
	return id
}

// decode is the inverse of appendTo, without the length prefix. It returns false if b is malformed.
func (r *packRef) decode(b []byte, base uint64, packs []*Pack) bool {
	d := decoder{buf: b}
	r.first = d.relativeID(base)
	flags := d.byte()
	r.offset, r.size = int64(d.uvarint()), int64(d.uvarint())
	r.bytes = r.size - int64(d.uvarint())
	r.last, r.live, r.chunks = r.first, 1, 1
	if flags&refSingle == 0 {
		r.last, r.live, r.chunks = d.relativeID(r.first.Ms), uint32(d.uvarint()), uint32(d.uvarint())
	}
	r.firstLive, r.lastLive = r.first, r.last
	if flags&refEdited != 0 {
		r.firstLive, r.lastLive = d.relativeID(r.first.Ms), d.relativeID(r.first.Ms)
	}
	if d.failed || int(flags&refPack) >= len(packs) {
		return false
	}
	r.pack, r.removed = packs[flags&refPack], b[d.off:]
	return true
}

// target returns the pack or the block that must be loaded to read the entries.
func (r *packRef) target() *Pack {
	if r.pack.shared {
		return r.pack.Block(r.offset, r.size)
	}
	return r.pack
}

// chunk returns chunk i of the pack with the removed entries marked as deleted, or nil if no live entry remains.
func (r *packRef) chunk(o *Opened, i int) *chunk {
	c, start := &o.chunks[i], o.starts[i]
	if !r.anyRemoved(start, int(c.count)) {
		return c
	}
	own := *c
	own.dead = slices.Clone(c.dead)
	own.markDeletedIf(func(j int) bool { return r.anyRemoved(start+j, 1) })
	if own.live == 0 {
		return nil
	}
	return &own
}

// anyRemoved reports whether any entry at the positions [start, start+n) was removed.
func (r *packRef) anyRemoved(start, n int) bool {
	for i := start; i < min(start+n, 8*len(r.removed)); i++ {
		if r.removed[i/8]&(1<<(i%8)) != 0 {
			return true
		}
	}
	return false
}

// chunkFrom returns the first chunk of the pack that ends at or above id, which must not be above r.last.
func (r *packRef) chunkFrom(o *Opened, id ID) *chunk {
	if id.Less(r.first) {
		id = r.first
	}
	for i := o.chunkFrom(id); i < len(o.chunks); i++ {
		if c := r.chunk(o, i); c != nil {
			return c
		}
	}
	panic(r.mismatch())
}

// chunkUpTo returns the last chunk of the pack that begins at or below id, which must not be below r.first.
func (r *packRef) chunkUpTo(o *Opened, id ID) *chunk {
	if r.last.Less(id) {
		id = r.last
	}
	i, found := slices.BinarySearchFunc(o.chunks, id, func(c chunk, id ID) int { return c.first.Compare(id) })
	if !found {
		i--
	}
	for ; i >= 0; i-- {
		if c := r.chunk(o, i); c != nil {
			return c
		}
	}
	panic(r.mismatch())
}

func (r *packRef) mismatch() *PackError { return &PackError{r.pack.number, ErrCorrupt} }

// modifyPacked calls fn to delete entries of a packed chunk. A pack is immutable, so the deletions are recorded in its reference.
func modifyPacked(s *Stream, c *chunk, fn func(*chunk)) {
	after := *c
	after.dead = slices.Clone(c.dead)
	fn(&after)
	old, _ := s.packs.floor(c.first)
	if after.live == 0 && old.chunks == 1 {
		s.removePack(&old)
		s.reopen()
		prefetchTrim(s, old.first)
		return
	}
	r := old
	r.markRemoved(c, &after)
	head, end := &after, &after
	if after.live == 0 {
		r.chunks--
		head, end = r.chunkFrom(c.opened, r.first), r.chunkUpTo(c.opened, r.last)
	}
	if c.first == r.first {
		r.first, r.firstLive = head.first, head.firstLive()
	}
	if c.last == r.last {
		r.last, r.lastLive = end.last, end.lastLive()
	}
	s.packs.update(&old, &r)
}

// markRemoved records the deletions between two versions of a chunk.
func (r *packRef) markRemoved(before, after *chunk) {
	r.removed = slices.Clone(r.removed)
	for j := range int(before.count) {
		if after.isDead(j) && !before.isDead(j) {
			r.setRemoved(before.opened.starts[before.index] + j)
		}
	}
	r.live -= before.live - after.live
	r.bytes -= before.entryBytes() - after.entryBytes()
}

// setRemoved sets a bit in the bitmap, which must not be shared yet.
func (r *packRef) setRemoved(position int) {
	for len(r.removed) <= position/8 {
		r.removed = binary.LittleEndian.AppendUint64(r.removed, 0)
	}
	r.removed[position/8] |= 1 << (position % 8)
}
