package streams

import "math"

// TrimEntries is Trim entry by entry. It calls take for each entry that the trim would
// remove, oldest first, and keeps the entry when take returns false. It stops at entries
// above upTo. Approx matters only for its limit, which counts whole chunks: a chunk that
// would exceed the limit is left alone. take must not touch the stream. The cost grows with
// the number of entries visited.
func (s *Stream) TrimEntries(t Trim, lim Limits, upTo ID, take func(ID) bool) (removed uint64) {
	if t.Kind == TrimNone || upTo.Less(s.firstID) || !t.wants(s.firstID, s.length, s.EntryBytes()) {
		return 0
	}
	limit := uint64(math.MaxUint64)
	if t.Approx {
		limit = t.limit(lim)
	}
	w := s.walkIDs()
	for c := w.first(); c != nil && uint64(c.live) <= limit-removed; {
		next := w.next(c, nil) // before c may be dropped
		n, more := s.trimChunk(c, t, upTo, take)
		removed += n
		if !more {
			break
		}
		c = next
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// trimChunk trims chunk c and reports whether to go on with the next one.
func (s *Stream) trimChunk(c *chunk, t Trim, upTo ID, take func(ID) bool) (removed uint64, more bool) {
	going := make([]bool, c.count)
	more = true
	bytes := s.EntryBytes()
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if c.isDead(i) {
			continue
		}
		if upTo.Less(e.id) || !t.wants(e.id, s.length-removed, bytes) {
			more = false
			break
		}
		if take(e.id) {
			going[i] = true
			removed++
			bytes -= int64(c.sizeOf(e))
		}
	}
	if removed > 0 {
		s.change(c, func(c *chunk) { c.killEach(func(i int) bool { return going[i] }) })
		s.length -= removed
	}
	return removed, more
}

// wants reports whether the trim would remove the entry with that ID from a stream with the
// given length and bytes.
func (t Trim) wants(id ID, length uint64, bytes int64) bool {
	switch t.Kind {
	case TrimMaxLen:
		return length > t.MaxLen
	case TrimMaxBytes:
		return bytes > t.MaxBytes
	}
	return id.Less(t.MinID)
}

// killEach marks the live entries as dead for whose places goes returns true.
func (c *chunk) killEach(goes func(i int) bool) {
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if !c.isDead(i) && goes(i) {
			c.kill(e, i)
		}
	}
}
