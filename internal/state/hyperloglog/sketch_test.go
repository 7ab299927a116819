package hyperloglog_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/state/hyperloglog"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func add(t *testing.T, s []byte, element []byte) []byte {
	t.Helper()
	had := hyperloglog.Has(s, [][]byte{element})
	s, did, err := hyperloglog.Add(s, element)
	if err != nil || did == had {
		t.Fatalf("%q: changed %t, had it before %t, %v", element, did, had, err)
	}
	if !hyperloglog.Has(s, [][]byte{element}) {
		t.Fatalf("%q is missing", element)
	}
	hyperloglog.Expire(s)
	return s
}

func estimate(t *testing.T, s []byte) uint64 {
	t.Helper()
	n, err := hyperloglog.Count(s)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// A sparse sketch has the same registers as a dense one, and the estimate is close to the true count at each size.
func TestSparseIsDense(t *testing.T) {
	small, large := hyperloglog.New(), hyperloglog.New()
	large, err := hyperloglog.Densify(large)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20_000 {
		e := fmt.Appendf(nil, "element %d", i)
		small, large = add(t, small, e), add(t, large, e)
		if i%97 > 0 && i > 300 {
			continue
		}
		n := estimate(t, small)
		if m := estimate(t, large); m != n {
			t.Fatalf("after %d elements: sparse %d, dense %d", i+1, n, m)
		}
		if off := math.Abs(float64(n)/float64(i+1) - 1); off > 0.05 {
			t.Errorf("after %d elements: %d", i+1, n)
		}
		if as, err := hyperloglog.Densify(small); err != nil || !slices.Equal(as, large) {
			t.Fatalf("after %d elements the registers differ: %v", i+1, err)
		}
	}
	if len(small) != len(large) {
		t.Error("20,000 elements are sparse")
	}
}

// Merging sketches gives the sketch of all elements together.
func TestUnionHasAllElements(t *testing.T) {
	for _, counts := range [][]int{{0, 0}, {10, 20}, {10, 5000}, {3000, 3000, 1}} {
		var union hyperloglog.Union
		all := hyperloglog.New()
		for i, count := range counts {
			part := hyperloglog.New()
			for n := range count {
				e := fmt.Appendf(nil, "%d", n*(i+1))
				part, all = add(t, part, e), add(t, all, e)
			}
			if err := union.Merge(part); err != nil {
				t.Fatal(err)
			}
		}
		hyperloglog.Expire(all)
		merged, err := union.Into(hyperloglog.New())
		if err != nil {
			t.Fatal(err)
		}
		want := estimate(t, all)
		if one, other := union.Count(), estimate(t, merged); one != want || other != want {
			t.Errorf("%v: the union has %d, the merged sketch %d, one sketch of all elements %d", counts, one, other, want)
		}
	}
}

// A string stored by another program may have a sketch header followed by arbitrary bytes.
func TestDamagedSketch(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rng := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		s := hyperloglog.New()
		for range rng.IntN(30) {
			s = add(t, s, binary.LittleEndian.AppendUint64(nil, rng.Uint64()))
		}
		for range 1 + rng.IntN(3) {
			s[16+rng.IntN(len(s)-16)] = byte(rng.Uint32())
		}
		s = s[:len(s)-rng.IntN(3)]
		if !hyperloglog.Is(s) {
			continue
		}
		hyperloglog.Expire(s)
		_, count := hyperloglog.Count(s)
		_, densify := hyperloglog.Densify(s)
		if (count == nil) != (densify == nil) {
			t.Fatalf("%q: count %v, densify %v", s, count, densify)
		}
		for range 20 {
			var err error
			s, _, err = hyperloglog.Add(s, binary.LittleEndian.AppendUint64(nil, rng.Uint64()))
			if err != nil && !errors.Is(err, hyperloglog.ErrCorrupt) {
				t.Fatal(err)
			}
		}
	}
}

func BenchmarkCount(b *testing.B) {
	s := hyperloglog.New()
	for i := range 100_000 {
		s, _, _ = hyperloglog.Add(s, fmt.Append(nil, i))
	}
	hyperloglog.Expire(s)
	for b.Loop() {
		if _, err := hyperloglog.Count(s); err != nil {
			b.Fatal(err)
		}
	}
}
