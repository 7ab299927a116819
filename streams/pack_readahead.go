package streams

import "slices"

const (
	// prefetchDepth is the number of packs prefetched ahead of a sequential walk, and ahead of trims.
	prefetchDepth = 2
	// replayDepth is the number of packs that a replay prefetches when it enters one, including that one.
	replayDepth = 5
	// In place of one pack, blocks are prefetched up to bytesPerPack. Each read counts as at least bytesPerRead.
	bytesPerPack = 256 << 10
	bytesPerRead = 32 << 10
)

// readAhead prefetches consecutive references, with one read for adjacent blocks.
type readAhead struct {
	half   Half
	left   int64 // bytes that may still be requested
	pack   *Pack
	bounds []int64 // of the blocks of pack that were not requested yet
}

// add reports whether the reference is still within the limit.
func (a *readAhead) add(r packRef) bool {
	switch {
	case r.pack == a.pack && r.offset == a.bounds[len(a.bounds)-1]:
		a.bounds = append(a.bounds, r.offset+r.size)
		return true
	case r.pack == a.pack && r.offset+r.size == a.bounds[0]:
		a.bounds = slices.Insert(a.bounds, 0, r.offset)
		return true
	}
	a.flush()
	switch {
	case a.left <= 0:
		return false
	case r.pack.shared:
		a.pack, a.bounds = r.pack, append(slices.Grow(a.bounds[:0], 20), r.offset, r.offset+r.size)
	default:
		r.pack.prefetch(a.half)
		a.left -= bytesPerPack
	}
	return true
}

func (a *readAhead) flush() {
	if a.pack == nil {
		return
	}
	if at, ok := a.pack.Place().(SharedPlace); ok {
		at.ExpectBlocks(a.pack, a.half, a.bounds)
	}
	a.left -= max(a.bounds[len(a.bounds)-1]-a.bounds[0], bytesPerRead)
	a.pack = nil
}

// replays reports whether the walk is one of a consumer's successive reads. Such a walk prefetches
// for the next ones too, but only when it enters a pack: finding the blocks costs more than reading
// a few cached entries.
func (w *walk) replays() bool { return w.borrows && w.half == PackEntries }

// prefetchFrom prefetches n packs in the direction of the walk, starting at an ID.
func (w *walk) prefetchFrom(id ID, n int) {
	a := readAhead{half: w.half, left: int64(n) * bytesPerPack}
	add := func(r packRef) bool { return !w.to.Less(r.first) && !r.last.Less(w.from) && a.add(r) }
	if w.reverse {
		w.stream.packs.descend(id, add)
	} else {
		w.stream.packs.ascend(id, add)
	}
	a.flush()
}

// prefetchTrim prefetches the IDs that the next trims will need, after one has ended at an ID. A small
// stream is trimmed too rarely for that.
func prefetchTrim(s *Stream, from ID) {
	if s.Packed().Size >= bytesPerPack {
		s.Expect(from, PackIDs, prefetchDepth)
	}
}

// Expect prefetches the IDs or the full entries of n packs in the background, starting at the ID from.
func (s *Stream) Expect(from ID, half Half, n int) {
	if s.packs != nil {
		w := walk{stream: s, to: MaxID, half: half}
		w.prefetchFrom(from, n)
	}
}
