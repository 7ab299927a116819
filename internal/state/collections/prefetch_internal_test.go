package collections

import (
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
		leaf, _ := s.Large.rows.guess(hashed(m))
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
