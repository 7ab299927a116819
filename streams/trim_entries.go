package streams

import "math"

// TrimEntries is like Trim, but decides entry by entry. It calls shouldRemove for each entry that the trim would remove, oldest first,
// and keeps the entry if shouldRemove returns false. It stops at the first entry above upTo. Approx only enables the limit, which
// applies to whole chunks: a chunk that would exceed the limit is not trimmed. shouldRemove must not access the stream. The cost is
// linear in the number of entries visited.
func (s *Stream) TrimEntries(t Trim, lim Limits, upTo ID, shouldRemove func(ID) bool) (removed uint64) {
	removed, _ = TrimPart(s, t, lim, TrimRange{UpTo: upTo, MaxVisited: math.MaxUint64}, shouldRemove)
	return removed
}

// TrimRange limits TrimPart to a range of IDs. It begins with the whole chunk of From, and ends with the chunk
// in which it has visited MaxVisited entries.
type TrimRange struct {
	From, UpTo ID
	MaxVisited uint64
	// MaxPacks, unless it is 0, also ends the part once it has visited that many packs. Such a part
	// loads at most one more, and none after UpTo.
	MaxPacks int
	// KeepsNewest makes MaxLen and MaxBytes count only the entries from each one on. The trim then
	// removes no entry that Stream.Trim would keep, however many older ones stay.
	KeepsNewest bool
}

// TrimPart is like Stream.TrimEntries for a part of the stream. If it has ended at a maximum, rest is
// the From of the next part, and otherwise MinID.
func TrimPart(s *Stream, t Trim, lim Limits, p TrimRange, shouldRemove func(ID) bool) (removed uint64, rest ID) {
	if !p.mayTrim(s, t) {
		return 0, MinID
	}
	limit := uint64(math.MaxUint64)
	if t.Approx {
		limit = t.limit(lim)
	}
	var older *Part
	if p.KeepsNewest {
		older = new(s.partBefore(p.From))
	}
	w, visited := s.walkIDs(), uint64(0)
	w.from = p.From
	if p.MaxPacks > 0 {
		w.to = p.UpTo
	}

	var packs packCount
	for c := w.first(); c != nil && uint64(c.live) <= limit-removed; {
		packs.visit(c)
		if visited >= p.MaxVisited || (p.MaxPacks > 0 && packs.visited > p.MaxPacks) {
			rest = c.first
			break
		}
		visited += uint64(c.live)
		next := w.next(c, nil) // advance first, because c may be dropped
		n, more := s.trimChunk(c, t, p.UpTo, older, shouldRemove)
		removed += n
		if !more {
			break
		}
		c = next
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed, rest
}

// mayTrim reports whether the part can have an entry beyond the limit of a trim.
func (p TrimRange) mayTrim(s *Stream, t Trim) bool {
	return t.Kind != TrimNone && !p.UpTo.Less(s.firstID) && t.removes(s.firstID, s.length, s.EntryBytes())
}

// packCount counts the packs of consecutive chunks.
type packCount struct {
	visited int
	last    *Pack
}

func (n *packCount) visit(c *chunk) {
	if c.opened != nil && (n.last == nil || !n.last.Is(c.opened.pack)) {
		n.visited++
		n.last = c.opened.pack
	}
}

// partBefore counts the entries below id.
func (s *Stream) partBefore(id ID) Part {
	if !s.firstID.Less(id) {
		return Part{}
	}
	before, _ := id.Prev()
	return Part{s.length, s.EntryBytes()}.without(s.PartAfter(before))
}

// trimChunk trims chunk c and reports whether the trim continues with the next chunk. Unless older is nil,
// it holds the entries before c, which do not count toward the limit, and gains those that c keeps.
func (s *Stream) trimChunk(c *chunk, t Trim, upTo ID, older *Part, shouldRemove func(ID) bool) (removed uint64, more bool) {
	toRemove := make([]bool, c.count)
	more = true
	counted := Part{s.length, s.EntryBytes()}
	if older != nil { // a chunk that was rebuilt since the previous part may be counted twice
		counted = Part{counted.Entries - min(counted.Entries, older.Entries), counted.Bytes - older.Bytes}
	}
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if c.isDead(i) {
			continue
		}
		if upTo.Less(e.id) || !t.removes(e.id, counted.Entries, counted.Bytes) {
			more = false
			break
		}
		one := Part{1, int64(c.sizeOf(e))}
		switch {
		case shouldRemove(e.id):
			toRemove[i] = true
			removed++
			counted = counted.without(one)
		case older != nil:
			older.add(one)
			counted = counted.without(one)
		}
	}
	if removed > 0 {
		s.modify(c, func(c *chunk) { c.markDeletedIf(func(i int) bool { return toRemove[i] }) })
		s.length -= removed
	}
	return removed, more
}

// Exceeds reports whether a stream's first entry is beyond the limit of a trim.
func Exceeds(s *Stream, t Trim) bool {
	return s.length > 0 && t.removes(s.firstID, s.length, s.EntryBytes())
}

// removes reports whether the trim would remove the entry with this ID from a stream of the given length and size.
func (t Trim) removes(id ID, length uint64, bytes int64) bool {
	switch {
	case t.keeps(id):
		return false
	case t.Kind == TrimMaxLen:
		return length > t.MaxLen
	case t.Kind == TrimMaxBytes:
		return bytes > t.MaxBytes
	}
	return id.Less(t.MinID)
}

// markDeletedIf sets a tombstone on each live entry for whose position match returns true.
func (c *chunk) markDeletedIf(match func(i int) bool) {
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if !c.isDead(i) && match(i) {
			c.markDeleted(e, i)
		}
	}
}
