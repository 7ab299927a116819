package collections

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// The set grows past minPrefetched, and then has holes. Some members are empty, or have a leaf of their own.
func TestPrefetchFindsTheLeafOfEachMember(t *testing.T) {
	var s Set
	members := [][]byte{{}}
	for i := range 3 * minPrefetched {
		members = append(members, append(make([]byte, i%500/499*2*leafBytes), strconv.Itoa(i)...))
	}
	for i, m := range members {
		s.value().Prefetch(members[i:])
		s.Add(m)
	}
	for i, m := range members[:2*minPrefetched] {
		s.value().Prefetch(members[i:])
		leaf := s.Large.rows.guess(hashed(m)).leaf
		found := leaf.children != nil
		for row := 0; !found && row < leaf.len(); row++ {
			found = string(leaf.row(row)) == string(m)
		}
		if !found {
			t.Fatalf("member %d is not in the guessed leaf", i)
		}
		s.Delete(m)
	}
}

// Many scores are equal, and the others are unevenly distributed, so that interpolation guesses badly.
func TestScoreChangesKeepOrderInPrefetchedSortedSet(t *testing.T) {
	const n = 2 * minPrefetched
	var s SortedSet
	scores := map[string]float64{}
	r := rand.New(rand.NewPCG(1, 1))
	for range 4 * n {
		member := []byte(strconv.Itoa(r.IntN(n)))
		score := []float64{0, math.Inf(-1), math.Inf(1), r.NormFloat64(), scores[string(member)] + 1e-9}[r.IntN(5)]
		s.Prefetch([][]byte{member, {}})
		s.Set(member, score)
		scores[string(member)] = score
	}
	want := slices.SortedFunc(maps.Keys(scores), func(a, b string) int {
		return cmp.Or(cmp.Compare(scores[a], scores[b]), cmp.Compare(a, b))
	})
	if s.Len() != len(want) {
		t.Fatalf("got %d members, want %d", s.Len(), len(want))
	}
	for i, name := range want {
		member, score := s.At(i)
		rank, _ := s.Rank([]byte(name))
		if string(member) != name || score != scores[name] || rank != i {
			t.Fatalf("index %d has %s with score %g, want %s with score %g, whose rank is %d", i, member, score, name, scores[name], rank)
		}
	}
}
