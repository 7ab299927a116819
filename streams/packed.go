package streams

import "github.com/millrace-io/millrace/internal/state/trees"

// watchedPacks are the packs of a stream that has at least one.
type watchedPacks struct {
	packIndex
	watcher Watcher     // may be nil
	losses  LossWatcher // the watcher, if it knows of lost packs
	begin   Half        // what cursors load from a pack (IDs or full entries) until they are asked for names or values
}

func (w *watchedPacks) clone() *watchedPacks {
	if w == nil {
		return nil
	}
	c := &watchedPacks{packIndex: w.successor()}
	c.newest = c.newest.clipped()
	return c
}

// Packed holds the totals of a set of packs. Each block of a shared pack counts as a pack.
type Packed struct {
	Packs   int
	Entries uint64 // number of live entries
	Bytes   int64  // size of the live entries, as EntryBytes counts it
	Size    int64  // size of the packed entries, including those deleted after packing
	Blocks  int    // how many of the packs are blocks of shared packs
}

func (t *refTotals) packed() Packed {
	return Packed{Packs: int(t.refs), Entries: uint64(t.entries), Bytes: t.bytes, Size: t.size, Blocks: int(t.blocks)}
}

// Packed returns the totals of the stream's packs.
func (s *Stream) Packed() Packed {
	if s.packs == nil {
		return Packed{}
	}
	return s.packs.packed()
}

// HasPacks reports whether the stream has a pack.
func (s *Stream) HasPacks() bool { return s.packs != nil }

// LastPacked returns an upper bound on the IDs of packed entries, or 0-0 if there are no packs.
func (s *Stream) LastPacked() ID {
	if s.packs == nil {
		return ID{}
	}
	return s.packs.last
}

// Held describes the part of a pack that is still live in a stream. For a shared pack, it describes one block.
type Held struct {
	*Pack
	First, Last         ID // all live entries lie within these bounds
	FirstLive, LastLive ID // likewise; exact, except for LastLive in a pack that is not shared
	Entries             uint64
	Bytes               int64 // size of the live entries
	Occupied            int64 // the part of the pack's size that belongs to the stream
	Needed              int64 // approximately what would remain of Occupied if the entries were packed again
	Start               int64 // the position of the block in its pack; copies of a stream share blocks
}

// EachPack calls fn for each pack or block of the stream, oldest first, until fn returns false.
func (s *Stream) EachPack(fn func(Held) bool) {
	if s.packs != nil {
		s.packs.eachHeld(fn)
	}
}

// AppendPacks appends the packs of the stream, some of them repeatedly. It is much faster than EachPack.
func (s *Stream) AppendPacks(to []*Pack) []*Pack {
	if s.packs == nil {
		return to
	}
	return s.packs.appendPacks(to)
}

func (x *packIndex) appendPacks(to []*Pack) []*Pack {
	if x.older != nil {
		trees.Of(x.older).Scan(func(p pageItem) bool {
			to = append(to, p.packs...)
			return true
		})
	}
	return append(to, x.newest.packs...)
}

func (x *packIndex) eachHeld(fn func(Held) bool) {
	x.ascend(MinID, func(r packRef) bool { return fn(r.held()) })
}

func (r *packRef) held() Held {
	h := Held{
		Pack: r.pack, First: r.first, Last: r.last, FirstLive: r.firstLive, LastLive: r.lastLive,
		Entries: uint64(r.live), Bytes: r.bytes, Occupied: r.size, Needed: r.size, Start: r.offset,
	}
	if len(r.removed) > 0 {
		h.Needed = r.bytes
	}
	return h
}

// Target returns the pack or the block that must be loaded to read the entries.
func (h Held) Target() *Pack {
	r := packRef{pack: h.Pack, offset: h.Start, size: h.Occupied}
	return r.target()
}

func (s *Stream) addPack(r *packRef) {
	if s.packs == nil {
		s.packs = new(watchedPacks)
	}
	s.packs.insert(r)
}

// removePack removes a reference. If that may have been the end of the stream, the caller must call reopen.
func (s *Stream) removePack(r *packRef) {
	if s.packs.refs == 1 {
		s.packs = nil
		return
	}
	s.packs.remove(r)
}

// headPack returns the pack at the head of the stream, or false if the stream begins with an unpacked chunk.
func headPack(s *Stream) (packRef, bool) {
	if s.packs == nil {
		return packRef{}, false
	}
	r, _ := s.packs.floor(MinID)
	return r, onlyPackedUpTo(s, r.first)
}

// onlyPackedUpTo reports whether no unpacked chunk begins at or below id.
func onlyPackedUpTo(s *Stream, id ID) bool {
	c := s.head()
	return c == nil || id.Less(c.first)
}

// packAt returns the pack in which an entry with this ID belongs, or false if it belongs in an unpacked chunk.
func packAt(s *Stream, id ID) (packRef, bool) {
	if s.packs == nil {
		return packRef{}, false
	}
	c := s.floor(id)
	r, ok := s.packs.floor(id)
	if c == nil && !ok {
		return headPack(s)
	}
	return r, ok && (c == nil || c.first.Less(r.first))
}

// PackedAfter returns bounds on the ID of the entry after id, without reading from disk. ok is false if that entry may not be in a pack.
func PackedAfter(s *Stream, id ID) (low, high ID, ok bool) {
	if !id.Less(s.LastPacked()) {
		return low, high, false
	}
	from, _ := id.Next()
	r, ok := s.packs.ceiling(from)
	switch c := s.floor(r.first); {
	case !ok || r.lastLive.Less(from) || c != nil && id.Less(c.last):
		return low, high, false
	case id.Less(r.firstLive):
		return r.firstLive, r.firstLive, true
	}
	return from, r.lastLive, true
}
