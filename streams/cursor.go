package streams

// A Cursor iterates over the entries of a range. It starts before the first entry, and Next advances it. It is a plain value: a copy
// continues from the same position. Modifying the stream invalidates its cursors, but slices that they returned stay valid.
type Cursor struct {
	walk
	chunk *chunk // nil if the cursor is exhausted
	off   int    // where the next entry starts; in reverse, where it ends
	index int    // position of the next entry in the chunk
	entry entry
}

// Range returns a cursor over the entries in [from, to], ascending.
func (s *Stream) Range(from, to ID) Cursor { return s.cursor(walk{from: from, to: to}) }

// RevRange returns a cursor over the entries in [from, to], descending.
func (s *Stream) RevRange(from, to ID) Cursor {
	return s.cursor(walk{from: from, to: to, reverse: true})
}

// RangeIDs is like Range, but optimized for callers that rarely need field names or values.
func (s *Stream) RangeIDs(from, to ID) Cursor {
	return s.cursor(walk{from: from, to: to, half: PackIDs})
}

func (s *Stream) cursor(w walk) Cursor {
	c := Cursor{walk: w}
	c.stream = s
	if s.packs != nil && s.packs.begin == PackIDs {
		c.half = PackIDs
	}
	if s.length > 0 && !c.to.Less(c.from) {
		c.enter(c.first())
		c.approach()
	}
	return c
}

// approach moves a new ascending cursor close to its first entry, from the nearer end of the chunk.
// Each entry on the way costs a cache miss, which dominates a lookup.
func (c *Cursor) approach() {
	in := c.chunk
	if c.reverse || in == nil || in.opened != nil || !in.first.Less(c.from) || in.last.Less(c.from) {
		return
	}
	before, after := c.from.Ms-in.first.Ms, in.last.Ms-c.from.Ms
	if before+after == 0 {
		before, after = c.from.Seq-in.first.Seq, in.last.Seq-c.from.Seq
	}
	if before <= after {
		return
	}
	for c.off, c.index = len(in.buf), int(in.count); c.off > 0; c.index-- {
		e := in.entryBefore(c.off)
		if e.id.Less(c.from) {
			return
		}
		c.off = e.start
	}
}

// enter positions the cursor before the first entry of a chunk. A nil chunk ends the iteration.
func (c *Cursor) enter(to *chunk) {
	c.chunk = to
	c.off, c.index = 0, 0
	if to != nil && c.reverse {
		c.off, c.index = len(to.buf), int(to.count)-1
	}
}

// Next advances to the next entry. It returns false if there is none.
func (c *Cursor) Next() bool {
	if c.reverse {
		return c.prev()
	}
	for c.chunk != nil {
		if c.off == len(c.chunk.buf) {
			c.nextChunk(nil)
			continue
		}
		c.entry = c.chunk.entryAt(c.off)
		c.off = c.entry.end
		c.index++
		if c.to.Less(c.entry.id) {
			break
		}
		if !c.entry.id.Less(c.from) && !c.chunk.isDead(c.index-1) {
			return true
		}
	}
	c.chunk = nil
	return false
}

// prev is Next for a descending cursor.
func (c *Cursor) prev() bool {
	for c.chunk != nil {
		if c.off == 0 {
			c.nextChunk(nil)
			continue
		}
		c.entry = c.chunk.entryBefore(c.off)
		c.off = c.entry.start
		c.index--
		if c.entry.id.Less(c.from) {
			break
		}
		if !c.to.Less(c.entry.id) && !c.chunk.isDead(c.index+1) {
			return true
		}
	}
	c.chunk = nil
	return false
}

// Count returns the number of remaining entries, capped at limit unless limit is negative. It decodes entries only in the first and
// the last chunk.
func (c Cursor) Count(limit int64) (n int64) {
	whole := func(p packRef) bool {
		n += int64(p.live)
		return limit < 0 || n < limit
	}
	for c.chunk != nil && (limit < 0 || n < limit) {
		begin, end := c.ends()
		switch {
		case c.off == begin && c.coversChunk():
			n += int64(c.chunk.live)
			c.nextChunk(whole)
		case c.off == end:
			c.nextChunk(whole)
		case c.Next():
			n++
		}
	}
	if limit >= 0 {
		n = min(n, limit)
	}
	return n
}

// Exceeds reports whether the remaining entries are certain to be larger than bytes in total. A non-negative limit caps the number of
// entries considered. Exceeds counts only whole chunks, so it is cheap, but may omit the entries of the first and the last chunk.
func (c Cursor) Exceeds(bytes int, limit int64) bool {
	over := false
	consume := func(live uint32, size int64) (more bool) {
		if limit >= 0 {
			limit -= int64(live)
			if limit < 0 {
				return false
			}
		}
		bytes -= int(size)
		over = bytes < 0
		return !over
	}
	whole := func(p packRef) bool { return consume(p.live, p.bytes) }
	for first := true; c.chunk != nil; first = false {
		size := int64(0)
		if begin, _ := c.ends(); c.off == begin && c.coversChunk() {
			size = c.chunk.entryBytes()
		} else if !first {
			break
		}
		if !consume(c.chunk.live, size) {
			break
		}
		c.nextChunk(whole)
	}
	return over
}

// ends returns the offsets in the chunk's buffer at which the iteration begins and ends.
func (c *Cursor) ends() (begin, end int) {
	if c.reverse {
		return len(c.chunk.buf), 0
	}
	return 0, len(c.chunk.buf)
}

// coversChunk reports whether the whole chunk lies within the range.
func (c *Cursor) coversChunk() bool { return !c.chunk.first.Less(c.from) && !c.to.Less(c.chunk.last) }

// nextChunk advances to the next chunk; see walk.next.
func (c *Cursor) nextChunk(whole func(packRef) bool) { c.enter(c.next(c.chunk, whole)) }

// needEntries loads the full entries of the current pack if the cursor has only their IDs. The cursor keeps its position.
func (c *Cursor) needEntries() {
	if !c.chunk.onlyIDs() {
		return
	}
	full := c.stream.withEntries(c.chunk)
	c.chunk, c.half = &full, PackEntries
	c.entry, _, _ = full.find(c.entry.id)
	c.off = c.entry.end
	if c.reverse {
		c.off = c.entry.start
	}
}

// PackedSize returns the size of the current entry in its pack, or 0 if the entry is not packed.
func (c *Cursor) PackedSize() int {
	if !c.atEntry() || c.chunk.opened == nil {
		return 0
	}
	return c.chunk.sizeOf(c.entry)
}

// ChunkEnd returns the highest ID that the current entry's chunk has held, or 0-0 without an entry.
func (c *Cursor) ChunkEnd() ID {
	if !c.atEntry() {
		return ID{}
	}
	return c.chunk.last
}

// InBlockBefore reports whether the current entry is in a block of a shared pack that ends below id. Advancing to id may then load more
// blocks than a new cursor would.
func (c *Cursor) InBlockBefore(id ID) bool {
	if !c.atEntry() || c.chunk.opened == nil {
		return false
	}
	o := c.chunk.opened
	return o.pack.whole != nil && o.chunks[len(o.chunks)-1].last.Less(id)
}

// FramedSize returns the size of the current entry's names and values when encoded as a RESP array of bulk strings. For a packed entry
// it needs only the pack's IDs.
func (c *Cursor) FramedSize() int {
	if c.atEntry() && c.chunk.onlyIDs() {
		_, framed := c.chunk.sizes(c.entry)
		return framed
	}
	var few [16][]byte
	return framedSize(c.AppendFields(few[:0]))
}

// ID returns the ID of the current entry.
func (c *Cursor) ID() ID { return c.entry.id }

// AppendFields appends the current entry's names and values, alternating, to dst. The slices alias the stream's immutable memory: they
// stay valid indefinitely (but see Scan and Borrow), and the caller must not modify them.
func (c *Cursor) AppendFields(dst [][]byte) [][]byte {
	if !c.atEntry() {
		return dst
	}
	c.needEntries()
	return c.chunk.appendFields(dst, c.entry)
}

// atEntry reports whether there is a current entry. There is none before the first call of Next, or after Next has returned false.
func (c *Cursor) atEntry() bool { return c.chunk != nil && c.entry.end > 0 }
