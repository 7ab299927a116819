package streams

import "math"

// trimPacked does what a trim does up to the stream's last pack. It takes whole packs by their counters, and looks only into
// the one in which the trim ends. more says that the trim goes on among the sealed chunks.
func (s *Stream) trimPacked(t Trim, limit uint64) (more bool) {
	if !t.Approx {
		limit = math.MaxUint64
	}
	before, packs := s.length, s.packs.sum.Packs
	takes := func(live uint32, bytes int64, last ID) bool {
		return before-s.length+uint64(live) <= limit && t.takesAll(s, uint64(live), bytes, last)
	}
	defer func() {
		if s.Packed().Packs < packs {
			s.expectHead()
		}
	}()
	for s.packs != nil {
		p := s.headPack()
		if p != nil && takes(p.live, p.bytes, p.last) {
			s.removePack(p)
			s.length -= uint64(p.live)
			continue
		}
		if p != nil && !t.wants(p.firstLive, s.length, s.EntryBytes()) {
			return false
		}
		w := s.walkIDs()
		c := w.first()
		if !takes(c.live, c.entryBytes(), c.last) {
			if !t.Approx {
				s.trimChunk(c, t, MaxID, func(ID) bool { return true })
			}
			return false
		}
		s.length -= uint64(c.live)
		s.change(c, func(c *chunk) { c.killEach(func(int) bool { return true }) })
	}
	return true
}

// takesAll reports whether the trim removes all of the first entries of a stream, which have these counters.
func (t Trim) takesAll(s *Stream, live uint64, bytes int64, last ID) bool {
	switch {
	case t.Kind == TrimMaxLen:
		return s.length-live >= t.MaxLen
	case t.Kind == TrimMaxBytes:
		return s.EntryBytes()-bytes >= t.MaxBytes
	}
	return last.Less(t.MinID)
}
