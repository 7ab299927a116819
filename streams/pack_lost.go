package streams

// LossWatcher is a Watcher that may know which packs are unreadable, so that callers can avoid them.
type LossWatcher interface {
	// HasLosses is called by Stream.Watch. Lost is called only if it has returned true.
	HasLosses() bool
	Lost(p *Pack, half Half) bool
}

// HasLosses reports whether the stream has packs, and its watcher knows of unreadable ones.
func (s *Stream) HasLosses() bool { return s.packs != nil && s.packs.losses != nil }

// Lost reports whether the stream's watcher knows that a lookup of this ID would need an unreadable
// half of a pack. A lookup of the entries may begin with the IDs. Lost reads nothing, so it cannot
// tell whether the entry exists.
func (s *Stream) Lost(id ID, half Half) bool { return s.HasLosses() && s.packs.isLost(id, half) }

func (w *watchedPacks) isLost(id ID, half Half) bool {
	r, ok := w.floor(id)
	if !ok || r.last.Less(id) {
		return false
	}
	p := r.target()
	return w.losses.Lost(p, PackIDs) || half == PackEntries && w.losses.Lost(p, PackEntries)
}

// PacksBetween returns the packs and blocks that have a part of the range [from, to].
func (s *Stream) PacksBetween(from, to ID) (all []Held) {
	if s.packs != nil {
		s.packs.ascend(from, func(r packRef) bool {
			if !to.Less(r.first) {
				all = append(all, r.held())
			}
			return r.last.Less(to)
		})
	}
	return all
}

// Adjacent reports whether no chunk in memory lies between two packs or blocks of the stream.
func (s *Stream) Adjacent(a, b Held) bool { return s.floor(a.First) == s.floor(b.First) }

// DropPack removes the pack that begins at first without reading it, as if its entries had been deleted. It is meant for lost packs.
func (s *Stream) DropPack(first ID) {
	r, _ := s.packs.floor(first)
	s.removePack(&r)
	s.reopen()
	s.length -= uint64(r.live)
	if s.maxDeletedID.Less(r.last) {
		s.maxDeletedID = r.last
	}
	s.findFirst()
}
