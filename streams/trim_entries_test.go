package streams_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/streams"
)

// TrimEntries leaves the same entries as the same trim of a plain list, and a clone made before the trim keeps all entries.
func TestTrimEntriesAgainstList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, lim := streams.New(), streams.Limits{MaxEntries: 3}
		var list []streams.ID
		for i := range rapid.IntRange(0, 20).Draw(t, "entries") {
			id := streams.ID{Ms: uint64(i + 1)}
			s.Append(id, [][]byte{[]byte("f"), []byte("v")}, lim)
			if rapid.IntRange(0, 4).Draw(t, "deleted") == 0 {
				s.Delete(id)
			} else {
				list = append(list, id)
			}
		}
		keep := rapid.Uint32().Draw(t, "kept")
		shouldRemove := func(id streams.ID) bool { return keep&(1<<id.Ms) == 0 }
		trim := streams.Trim{Kind: streams.TrimMaxLen, MaxLen: uint64(rapid.IntRange(0, 20).Draw(t, "length"))}
		if rapid.Bool().Draw(t, "by ID") {
			trim = streams.Trim{Kind: streams.TrimMinID, MinID: streams.ID{Ms: uint64(rapid.IntRange(0, 22).Draw(t, "from"))}}
		}
		upTo := streams.ID{Ms: uint64(rapid.IntRange(0, 22).Draw(t, "up to"))}
		before, all := s.Clone(), slices.Clone(list)

		length := uint64(len(list))
		list = slices.DeleteFunc(list, func(id streams.ID) bool {
			wanted := id.Less(trim.MinID)
			if trim.Kind == streams.TrimMaxLen {
				wanted = length > trim.MaxLen
			}
			if !wanted || upTo.Less(id) || !shouldRemove(id) {
				return false
			}
			length--
			return true
		})
		removed := s.TrimEntries(trim, lim, upTo, shouldRemove)
		if int(removed) != len(all)-len(list) {
			t.Fatalf("%d removed, want %d", removed, len(all)-len(list))
		}
		for stream, want := range map[*streams.Stream][]streams.ID{s: list, before: all} {
			if got := liveIDs(stream); !slices.Equal(got, want) {
				t.Fatalf("%v left, want %v", got, want)
			}
			streams.CheckInvariants(t, stream)
			if len(want) > 0 && stream.FirstID() != want[0] || len(want) == 0 && !stream.FirstID().IsZero() {
				t.Fatalf("first ID %v of %v", stream.FirstID(), want)
			}
		}
	})
}

func liveIDs(s *streams.Stream) (ids []streams.ID) {
	for cur := s.Range(streams.MinID, streams.MaxID); cur.Next(); {
		ids = append(ids, cur.ID())
	}
	return ids
}

// With KeepFrom or KeepsNewest, a trim removes what the plain one does, except the entries that must stay.
func TestTrimAroundKeptEntries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, lim := streams.New(), streams.Limits{MaxEntries: 3}
		for i := range rapid.IntRange(0, 20).Draw(t, "entries") {
			s.Append(streams.ID{Ms: uint64(i + 1)}, [][]byte{[]byte("f"), make([]byte, i%4)}, lim)
			if rapid.IntRange(0, 4).Draw(t, "deleted") == 0 {
				s.Delete(s.LastID())
			}
		}
		store := newFakeStore()
		for range rapid.IntRange(0, 2).Draw(t, "ranges of blocks") {
			b, id := store.builder(1), rapid.Uint64Range(0, 21)
			b.Add(s, streams.ID{Ms: id.Draw(t, "from")}, streams.ID{Ms: id.Draw(t, "to")})
			store.store(b.Packs(), true)
		}
		limit := rapid.Uint64Range(0, 22).Draw(t, "limit")
		trim := rapid.SampledFrom([]streams.Trim{
			{Kind: streams.TrimMaxLen, MaxLen: limit}, {Kind: streams.TrimMinID, MinID: streams.ID{Ms: limit}},
			{Kind: streams.TrimMaxBytes, MaxBytes: int64(8 * limit)},
		}).Draw(t, "trim")
		plain := s.Clone()
		plain.Trim(trim, lim)
		check := func(got *streams.Stream, stays func(streams.ID) bool) {
			want := slices.DeleteFunc(liveIDs(s), func(id streams.ID) bool { return !plain.Has(id) && !stays(id) })
			if !slices.Equal(liveIDs(got), want) {
				t.Fatalf("%v left, want %v", liveIDs(got), want)
			}
			streams.CheckInvariants(t, got)
		}

		inParts, keep := s.Clone(), rapid.Uint32().Draw(t, "kept")
		isKept := func(id streams.ID) bool { return keep&(1<<id.Ms) != 0 }
		part := streams.TrimRange{UpTo: streams.MaxID, MaxVisited: 2, KeepsNewest: true}
		for more := true; more; more = !part.From.IsZero() {
			_, part.From = streams.TrimPart(inParts, trim, lim, part, func(id streams.ID) bool { return !isKept(id) })
		}
		check(inParts, isKept)

		wholeFirst, all := s.Clone(), streams.TrimRange{UpTo: streams.MaxID, MaxVisited: 100, MaxPacks: 1, KeepsNewest: true}
		free := func(span streams.Span) bool {
			return !slices.ContainsFunc(liveIDs(s), func(id streams.ID) bool { return isKept(id) && !id.Less(span.First) && !span.Last.Less(id) })
		}
		for more := true; more; more = !all.From.IsZero() {
			streams.TrimWholePacks(wholeFirst, trim, all, streams.WholePacks{Free: free, MaxVisited: 2})
			streams.CheckInvariants(t, wholeFirst)
			_, all.From = streams.TrimPart(wholeFirst, trim, lim, all, func(id streams.ID) bool { return !isKept(id) })
		}
		check(wholeFirst, isKept)

		var wantLast streams.ID
		if gone := len(liveIDs(s)) - len(liveIDs(plain)); gone > 0 {
			wantLast = liveIDs(s)[gone-1]
		}
		if _, last := streams.TrimHead(s.Clone(), trim, lim); last.Less(wantLast) || (last != wantLast && s.Has(last)) {
			t.Fatalf("the trim has ended at %v, want %v", last, wantLast)
		}

		bounded := s.Clone()
		trim.KeepFrom = streams.ID{Ms: rapid.Uint64Range(1, 22).Draw(t, "first kept")}
		bounded.Trim(trim, lim)
		check(bounded, func(id streams.ID) bool { return !id.Less(trim.KeepFrom) })
	})
}
