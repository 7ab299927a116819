package streams

import "iter"

// EstimateRange yields the approximate sizes of the chunks and packs in [from, to], and whether
// each is a pack. It reads no pack, so one that is only partly in the range counts as one entry.
// The result is the same for equal streams.
func EstimateRange(s *Stream, from, to ID, reverse bool) iter.Seq2[Part, bool] {
	return func(yield func(Part, bool) bool) {
		low, high := from, to
		for more := true; more && !high.Less(low); {
			var e extent
			if reverse {
				e = extentUpTo(s, high)
				high, more = e.first.Prev()
			} else {
				e = extentFrom(s, low)
				low, more = e.last.Next()
			}
			if e.Entries == 0 || e.last.Less(from) || to.Less(e.first) {
				return
			}
			if e.first.Less(from) || to.Less(e.last) {
				e.Part = Part{1, e.Bytes / int64(e.Entries)}
			}
			if !yield(e.Part, e.packed) {
				return
			}
		}
	}
}

// An extent summarizes a chunk or a pack. The zero value stands for none.
type extent struct {
	Part
	first, last ID
	packed      bool
}

func (c *chunk) extent() extent {
	if c == nil {
		return extent{}
	}
	return extent{Part: c.all(), first: c.first, last: c.last}
}

func (r *packRef) extent() extent {
	return extent{Part: Part{uint64(r.live), r.bytes}, first: r.first, last: r.last, packed: true}
}

// extentFrom returns the first extent that ends at or above id.
func extentFrom(s *Stream, id ID) extent {
	c := s.floor(id)
	if c == nil {
		c = s.head()
	} else if c.last.Less(id) {
		c = s.after(c)
	}
	if s.packs != nil {
		if r, ok := s.packs.ceiling(id); ok && (c == nil || r.first.Less(c.first)) {
			return r.extent()
		}
	}
	return c.extent()
}

// extentUpTo returns the last extent that begins at or below id.
func extentUpTo(s *Stream, id ID) extent {
	c := s.floor(id)
	if s.packs != nil {
		if r, ok := s.packs.floor(id); ok && (c == nil || c.first.Less(r.first)) {
			return r.extent()
		}
	}
	return c.extent()
}
