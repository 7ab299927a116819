package memory

import (
	"testing"
	"time"
)

func TestPaceFollowsWhatACycleCosts(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name             string
		live, held, rate uint64
		cycle            float64
		percent          int
		releases         bool
	}{
		{"an empty node", 0, mb, 0, 0, 100, false},
		{"a small heap", 16 * mb, 17 * mb, 0, 0.01, 50, false},
		{"a small heap under full load", 16 * mb, 17 * mb, 100 * mb, 0.1, 200, false},
		{"streams under load", 1000 * mb, 1100 * mb, 100 * mb, 0.02, 10, false},
		{"many keys under some load", 1000 * mb, 1200 * mb, 10 * mb, 1, 25, false},
		{"many keys under full load", 1000 * mb, 1900 * mb, 100 * mb, 1, 100, false},
		{"quiet after a burst", 1000 * mb, 1900 * mb, 0, 1, 10, true},
		{"quiet with little garbage", 1000 * mb, 1050 * mb, 0, 1, 10, false},
	} {
		var p pace
		before := heapSample{at: time.Unix(0, 0)}
		s := heapSample{at: time.Unix(1, 0), cycles: 2, collecting: 2 * c.cycle, allocated: c.rate, live: c.live, held: c.held}
		p.update(before, s)
		if p.percent(s) != c.percent || p.shouldRelease(s) != c.releases {
			t.Errorf("%s: %d %%, releases: %v; want %d %%, %v", c.name, p.percent(s), p.shouldRelease(s), c.percent, c.releases)
		}
	}
}

func TestLowerPaceLeavesTheCollectorARunway(t *testing.T) {
	const mb = 1 << 20
	for garbage, want := range map[uint64]int{10 * mb: 10, 150 * mb: 30, 900 * mb: 100} {
		var idle pace
		if got := idle.percent(heapSample{percent: 100, live: 1000 * mb, garbage: garbage}); got != want {
			t.Errorf("with %d MB of garbage: GOGC %d, want %d", garbage/mb, got, want)
		}
	}
}

func TestIdleProcessPostponesExpensiveCycles(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name    string
		cycle   float64
		age     time.Duration
		garbage uint64
		want    int
	}{
		{"an expensive cycle", 1, 2 * time.Minute, mb, collectorOff},
		{"a cheap cycle", 0.01, 2 * time.Minute, mb, 10},
		{"an overdue cycle", 1, time.Hour, mb, 10},
		{"a burst", 1, 2 * time.Minute, 150 * mb, 30},
	} {
		p := pace{cycle: c.cycle, ended: time.Unix(0, 0)}
		if got := p.percent(heapSample{at: p.ended.Add(c.age), percent: collectorOff, live: 1000 * mb, garbage: c.garbage}); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", c.name, got, c.want)
		}
	}
}
