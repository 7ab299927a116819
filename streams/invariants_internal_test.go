package streams

import "slices"

// CheckInvariants fails the test if a stream violates the invariants in doc.go.
func CheckInvariants(t interface {
	Helper()
	Fatalf(format string, args ...any)
}, s *Stream) {
	t.Helper()
	var live uint64
	var bytes chunkSizes
	var prev *chunk
	chunks := 0
	var packed Packed
	parts := naivePartsAfter(s)
	w, back := walk{stream: s, to: MaxID}, walk{stream: s, to: MaxID, reverse: true}
	for c := w.first(); c != nil; c = w.next(c, nil) {
		chunks++
		checked := *c
		checked.deadBytes = 0
		if err := checked.checkEntries(); err != nil {
			t.Fatalf("chunk %v: %v", c.first, err)
		}
		switch {
		case c.live == 0 || c.live > c.count || c.count > c.total:
			t.Fatalf("invariant 2, 7: chunk %v: live %d, count %d, total %d", c.first, c.live, c.count, c.total)
		case checked.deadBytes != c.deadBytes:
			t.Fatalf("chunk %v: %d bytes dead of %d, counted %d", c.first, checked.deadBytes, len(c.buf), c.deadBytes)
		case prev != nil && !prev.last.Less(c.first):
			t.Fatalf("invariant 1: chunk %v after %v", c.first, prev.last)
		case s.lastID.Less(c.last):
			t.Fatalf("invariant 9: chunk %v ends with %v, last ID %v", c.first, c.last, s.lastID)
		case c.epoch > s.epoch && c.opened == nil:
			t.Fatalf("invariant 4: chunk %v of epoch %d in a stream of %d", c.first, c.epoch, s.epoch)
		case !sameChunk(back.next(c, nil), prev):
			t.Fatalf("before(%v) is not the chunk before it", c.first)
		}
		if got, want := s.PartAfter(c.first), parts[c.first]; got != want {
			t.Fatalf("after %v: %+v, want %+v", c.first, got, want)
		}
		if c.opened != nil {
			packed.Entries, packed.Bytes = packed.Entries+uint64(c.live), packed.Bytes+c.entryBytes()
		} else if c != &s.tail {
			bytes.add(c)
		}
		live += uint64(c.live)
		prev = c
	}
	if live != s.length || chunks != s.Chunks() || bytes != s.sealedSize {
		t.Fatalf("invariant 8: %d entries, %d chunks, %+v, counted %d, %d, %+v",
			s.length, s.Chunks(), s.sealedSize, live, chunks, bytes)
	}
	var last ID
	s.EachPack(func(h Held) bool {
		packed.Packs, packed.Size = packed.Packs+1, packed.Size+h.Occupied
		if h.shared {
			packed.Blocks++
		}
		last = h.Last
		return true
	})
	if packed != s.Packed() || last != s.LastPacked() || s.HasPacks() != (packed.Packs > 0) {
		t.Fatalf("invariant 10: %+v in packs, counted %+v", s.Packed(), packed)
	}
	if prev != nil && prev != &s.tail && (prev.opened == nil || prev.opened.pack.whole == nil) {
		t.Fatalf("invariant 2: no tail")
	}
}

func sameChunk(a, b *chunk) bool { return a == b || a != nil && b != nil && a.first == b.first }

// naivePartsAfter returns the part after the first ID of each chunk. It counts every entry, from the last chunk to the first.
func naivePartsAfter(s *Stream) map[ID]Part {
	var chunks []*chunk
	w := walk{stream: s, to: MaxID}
	for c := w.first(); c != nil; c = w.next(c, nil) {
		chunks = append(chunks, c)
	}
	parts := map[ID]Part{}
	var later Part // total of the chunks visited so far
	for _, c := range slices.Backward(chunks) {
		after := later
		for i, off := 0, 0; off < len(c.buf); i++ {
			e := c.entryAt(off)
			off = e.end
			if c.isDead(i) {
				continue
			}
			one := Part{1, int64(e.end - e.start)}
			later.add(one)
			if c.first.Less(e.id) {
				after.add(one)
			}
		}
		parts[c.first] = after
	}
	return parts
}
