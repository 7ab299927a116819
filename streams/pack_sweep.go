package streams

import "iter"

// TrimPart loads every pack that it visits. Where few entries must stay, a caller first removes the
// packs that have none of them, with TrimWholePacks, which loads nothing.

// A Span describes consecutive entries.
type Span struct {
	First, Last ID
	Entries     uint64
}

func (r *packRef) span() Span { return Span{r.firstLive, r.lastLive, uint64(r.live)} }

// isFree is false for a pack that is not shared, because its last live ID is unknown.
func (whole WholePacks) isFree(r *packRef) bool { return r.pack.shared && whole.Free(r.span()) }

// WholePacks selects the packs that TrimWholePacks removes.
type WholePacks struct {
	Free       func(Span) bool // reports whether no entry of a pack must stay
	MaxVisited int
}

// WholeTrim is the result of TrimWholePacks.
type WholeTrim struct {
	Removed []Span // in ID order
	End     ID     // the first ID of the pack at which the trim has stopped, or zero if there is none
	Bounded bool   // it has stopped at MaxVisited
}

// TrimWholePacks removes the free blocks of a part, of which Stream.Trim would remove every entry.
func TrimWholePacks(s *Stream, t Trim, p TrimRange, whole WholePacks) (result WholeTrim) {
	var free []packRef
	visited := 0
	for r, after := range packsOf(s, t, p) {
		beyond := p.isBeyond(t, r, after)
		if !beyond || visited == whole.MaxVisited {
			result.End, result.Bounded = r.first, beyond
			break
		}
		visited++
		if whole.isFree(r) {
			free = append(free, *r)
		}
	}
	if len(free) == 0 {
		return result
	}

	for i := range free {
		s.removePack(&free[i])
		s.length -= uint64(free[i].live)
		result.Removed = append(result.Removed, free[i].span())
	}
	s.reopen()
	s.findFirst()
	return result
}

// LoadForTrimPart loads the IDs that TrimPart may read after TrimWholePacks, and changes nothing.
func LoadForTrimPart(s *Stream, t Trim, p TrimRange, whole WholePacks) {
	visited, loaded := 0, 0
	for r, after := range packsOf(s, t, p) {
		if visited > whole.MaxVisited || loaded > p.MaxPacks || p.UpTo.Less(r.first) {
			return
		}
		visited++
		if p.isBeyond(t, r, after) && whole.isFree(r) {
			continue
		}

		s.loadPack(r.target(), PackIDs)
		loaded++

		counted := Part{s.length, s.EntryBytes()}
		if p.KeepsNewest {
			counted = Part{after.Entries + uint64(r.live), after.Bytes + r.bytes}
		}
		if !t.removes(r.firstLive, counted.Entries, counted.Bytes) {
			return
		}
	}
}

// packsOf yields the packs from the beginning of a part on, each with the entries that follow it.
func packsOf(s *Stream, t Trim, p TrimRange) iter.Seq2[*packRef, Part] {
	return func(yield func(*packRef, Part) bool) {
		if s.packs == nil || !p.mayTrim(s, t) {
			return
		}

		packed := Part{s.Packed().Entries, s.Packed().Bytes}
		unpacked := Part{s.length, s.EntryBytes()}.without(packed)
		isCounted := p.From.IsZero() // packed has the entries from the next pack on
		s.packs.ascend(p.From, func(r packRef) bool {
			if isCounted {
				packed = packed.without(Part{uint64(r.live), r.bytes})
			} else {
				packed, isCounted = packsAfter(s, r.last, wholePack), true
			}

			after := s.chunksAfter(r.last, unpacked)
			after.add(packed)
			return yield(&r, after)
		})
	}
}

// isBeyond reports whether a pack is in the part, and the entries after it suffice for the limit of a trim.
func (p TrimRange) isBeyond(t Trim, r *packRef, after Part) bool {
	last := r.last // the same on all replicas, unlike lastLive of a pack that is not shared
	if r.pack.shared {
		last = r.lastLive
	}
	return !p.UpTo.Less(last) && t.removes(last, after.Entries+1, after.Bytes+1)
}
