package pending

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

var seed = flag.Uint64("seed", 1, "seed of the random tests; 0: a new one")

func newRandom(t *testing.T) *rand.Rand {
	s := *seed
	if s == 0 {
		s = uint64(time.Now().UnixNano())
	}
	t.Logf("-seed %d", s)
	return rand.New(rand.NewPCG(s, 1))
}

// Both strategies find the same entries as a full scan of the PEL.
func TestSelectFindsWhatAScanFinds(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	r := newRandom(t)
	const now = 1_000_000
	for range 60 {
		g := groups.New(streams.MinID, -1)
		owners := []groups.ConsumerID{g.CreateConsumer([]byte("a"), 0), g.CreateConsumer([]byte("b"), 0)}
		var all []groups.Pending
		rare := 1 + r.IntN(500) // one in rare entries is idle
		for i := range r.IntN(5 * maxProbed) {
			p := groups.Pending{ID: streams.ID{Ms: uint64(i) + 1}, Owner: owners[r.IntN(2)], Time: now - int64(r.IntN(100)), Count: 1}
			if r.IntN(rare) == 0 {
				p.Time -= 1000
			}
			g.Put(p)
			all = append(all, p)
		}
		w := Filter{
			MinIdle: int64(r.IntN(3)) * 500,
			Start:   streams.ID{Ms: uint64(r.IntN(2000))},
			End:     streams.ID{Ms: uint64(r.IntN(6 * maxProbed))},
		}
		limit := int64(1 + r.IntN(200))
		if r.IntN(2) == 0 {
			w.Owner = owners[1]
		}
		var want, got []groups.Pending
		for _, p := range all {
			if int64(len(want)) < limit && !p.ID.Less(w.Start) && !w.End.Less(p.ID) &&
				(w.MinIdle <= 0 || now-p.Time >= w.MinIdle) && (w.Owner == groups.NoOwner || p.Owner == w.Owner) {
				want = append(want, p)
			}
		}
		w.Select(g, now, limit, func(p groups.Pending) bool { got = append(got, p); return true })
		if !slices.Equal(got, want) {
			t.Fatalf("%d pending, one in %d idle, %+v, limit %d: got %d, want %d\n%v\n%v", len(all), rare, w, limit, len(got), len(want), got, want)
		}
	}
}

// A few idle entries among very many are found without visiting all.
func TestSelectVisitsFewEntries(t *testing.T) {
	const pending, idle, now = 50_000, 5, 1_000_000
	g := groups.New(streams.MinID, -1)
	owner := g.CreateConsumer([]byte("a"), 0)
	for i := range pending {
		p := groups.Pending{ID: streams.ID{Ms: uint64(i) + 1}, Owner: owner, Time: now, Count: 1}
		if i >= pending-idle {
			p.Time -= 1000
		}
		g.Put(p)
	}
	w := Filter{MinIdle: 1000, End: streams.MaxID}
	s := selection{Filter: w, g: g, now: now, left: 100}
	from, done := s.scan(w.Start, maxProbed)
	if done || from.Ms != maxProbed+1 {
		t.Fatalf("the probe ended at %v, done %v", from, done)
	}
	w.Start = from
	found, ok := w.Idle(g, now, idle)
	if !ok || len(found) != idle {
		t.Fatalf("found %d in the order of times, %v", len(found), ok)
	}
	if _, ok := w.Idle(g, now, idle-1); ok {
		t.Fatal("did not give up at its limit")
	}
}
