package memory

import (
	"math"
	"testing"
	"time"
)

const mib = 1 << 20

// counting is a Footprint whose state size is set by the test.
type counting struct {
	*Footprint
	state int64
}

func newTestFootprint() *counting {
	f := &counting{}
	f.Footprint = New(func() int64 { return f.state })
	return f
}

func (c *counting) holds(bytes int64) {
	c.state = bytes
	c.Counted()
}

func (c *counting) after(s processSample) int64 {
	c.recordSampleLocked(s, c.Counted())
	return c.Used()
}

func TestUsedIsWhatTheCollectorFoundAndTheGrowthSince(t *testing.T) {
	f := newTestFootprint()
	f.holds(100 * mib)
	if got := f.after(processSample{cycles: 1, live: 110 * mib, nonHeap: 10 * mib, objects: 150 * mib}); got != 126*mib {
		t.Errorf("after a cycle: %d, want 120 MiB and a twentieth", got)
	}
	f.holds(140 * mib)
	if got := f.Used(); got != 168*mib {
		t.Errorf("grown by 40 MiB: %d, want 160 MiB and a twentieth", got)
	}
	// No GC cycle ran in between, so the live size is still that of the smaller state.
	if got := f.after(processSample{cycles: 1, live: 110 * mib, nonHeap: 10 * mib, objects: 190 * mib}); got != 168*mib {
		t.Errorf("measured again: %d", got)
	}
	f.holds(20 * mib)
	if got := f.Used(); got != 42*mib {
		t.Errorf("shrunk to 20 MiB: %d, want 40 MiB and a twentieth", got)
	}
}

// A cycle that runs while the state shrinks may or may not count the freed memory. Either way, the freed memory is available
// immediately.
func TestFreedMemoryIsFreeWhenACycleSeesItLate(t *testing.T) {
	const before = 126 * mib // 100 MiB of state, 10 unaccounted, 10 outside the heap, plus 5% headroom
	rows := []struct {
		name string
		live uint64 // result of a cycle that is observed after 40 MiB were freed
		want int64
	}{
		{"found in use", 110 * mib, 84 * mib},
		{"half of it", 90 * mib, 84 * mib},
		{"not found", 70 * mib, 84 * mib},
		{"and more that is used", 112 * mib, 86*mib + mib/10},
		{"and some that is not", 68 * mib, 82*mib - mib/10},
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			f := newTestFootprint()
			for cycle := range uint64(cyclesKept) {
				f.holds(100 * mib)
				if got := f.after(processSample{cycles: cycle + 1, live: 110 * mib, nonHeap: 10 * mib}); got != before {
					t.Fatalf("before: %d", got)
				}
			}
			f.holds(60 * mib)
			if got := f.Used(); got != before-42*mib {
				t.Errorf("freed: %d", got)
			}
			f.after(processSample{cycles: cyclesKept, live: 110 * mib, nonHeap: 10 * mib})
			for cycle := range uint64(cyclesKept) { // the same result each time, since the minimum of several cycles is used
				f.top.Store(100 * mib)
				f.after(processSample{cycles: cyclesKept + 1 + cycle, live: row.live, nonHeap: 10 * mib})
			}
			if got := f.Used(); max(got-row.want, row.want-got) > 1 {
				t.Errorf("seen: %d, want %d", got, row.want)
			}
		})
	}
}

// The state may have peaked between two samples, and a GC cycle may have seen the peak.
func TestMemoryFreedBetweenTwoSamplesIsNotUsed(t *testing.T) {
	f := newTestFootprint()
	f.holds(10 * mib)
	f.after(processSample{cycles: 1, live: 10 * mib})
	f.holds(90 * mib)
	f.holds(20 * mib)
	if got := f.after(processSample{cycles: 2, live: 90 * mib}); got != 21*mib {
		t.Errorf("got %d, want 20 MiB and a twentieth", got)
	}
}

// Memory that is live in one cycle but not in the following ones was temporary memory of in-flight writes.
func TestGarbageOfOneCycleIsNotUsed(t *testing.T) {
	f := newTestFootprint()
	f.holds(100 * mib)
	for i, live := range []uint64{110, 130, 150, 110, 110} {
		if got := f.after(processSample{cycles: uint64(i) + 1, live: live * mib}); got != 115*mib+mib/2 {
			t.Errorf("cycle %d: %d, want 110 MiB and a twentieth", i+1, got)
		}
	}
	for range cyclesKept {
		f.after(processSample{cycles: f.last.cycles + 1, live: 120 * mib})
	}
	if got := f.Used(); got != 126*mib {
		t.Errorf("found by all of the last cycles: %d, want 120 MiB and a twentieth", got)
	}
}

func TestUsedBeforeTheFirstCycleIsWhatWasAllocated(t *testing.T) {
	f := newTestFootprint()
	if got := f.after(processSample{objects: 20 * mib, nonHeap: 20 * mib}); got != 42*mib {
		t.Errorf("got %d", got)
	}
}

// A cycle during startup sees state that is not yet accounted for. That state must not count twice once clients connect, even before
// the next cycle.
func TestStateFoundDuringTheStartCountsOnce(t *testing.T) {
	f := newTestFootprint()
	found := processSample{cycles: 1, live: 900 * mib, nonHeap: 10 * mib}
	f.process = func() processSample { return found }
	f.after(found)
	f.holds(900 * mib)
	f.Started()
	f.measure()
	if got := f.Used(); got != 955*mib+mib/2 {
		t.Errorf("got %d MiB, want 910 and a twentieth", got/mib)
	}
}

func TestExceedsCountsTheMemoryAskedFor(t *testing.T) {
	f := newTestFootprint()
	if f.Exceeds(math.MaxInt64) {
		t.Error("exceeds maxmemory though none is set")
	}
	f.maxMemory.Store(105)
	f.holds(100)
	if f.Exceeds(0) || !f.Exceeds(1) {
		t.Errorf("at the limit: exceeds(0) %t, exceeds(1) %t", f.Exceeds(0), f.Exceeds(1))
	}
}

// The collector can stay below its limit only if the limit leaves headroom. So the limit follows the memory in use and the heap
// fragmentation.
func TestHeapLimitLeavesHeadroomForTheCollector(t *testing.T) {
	const max = 200 * mib
	sample := func(cycle uint64, live, unused uint64) processSample {
		return processSample{cycles: cycle, live: live, unused: unused, nonHeap: 20 * mib, files: 10 * mib}
	}
	rows := []struct {
		name    string
		max     int64
		samples []processSample
		want    int64
	}{
		{"no maxmemory", 0, []processSample{sample(1, 100*mib, 0)}, math.MaxInt64},
		{"below it", max, []processSample{sample(1, 100*mib, 50*mib)}, 200 * mib},
		{"more in use", max, []processSample{sample(1, 380*mib, 0)}, 431 * mib},
		{"holes", max, []processSample{sample(1, 100*mib, 90*mib), sample(1, 100*mib, 80*mib), sample(2, 180*mib, 200*mib)}, 294 * mib},
		{"holes that were filled", max, []processSample{sample(1, 100*mib, 90*mib), sample(1, 100*mib, 0), sample(2, 180*mib, 200*mib)}, 210 * mib},
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			f := newTestFootprint()
			f.maxMemory.Store(row.max)
			for _, s := range row.samples {
				f.holds(int64(s.live)) // no other memory is live
				f.after(s)
			}
			if got := f.heapLimitLocked(); got/mib != row.want/mib {
				t.Errorf("got %d MiB, want %d", got/mib, row.want/mib)
			}
		})
	}
}

// A stale GC result does not cause writes to be rejected for long.
func TestRefusalBringsACycleAbout(t *testing.T) {
	f := newTestFootprint()
	defer processHeap.request(f.Footprint, unlimited)
	f.measure()
	f.maybeForceGC()
	if f.lastForcedGC != 0 {
		t.Error("reviewed though nothing was refused")
	}
	f.maxMemory.Store(1)
	if !f.Exceeds(1) {
		t.Fatal("nothing exceeds a limit of 1")
	}
	f.seen = time.Now().Add(time.Hour)
	f.maybeForceGC()
	if f.lastForcedGC != 0 {
		t.Error("reviewed though the last cycle was just now")
	}
	f.seen = time.Now().Add(-forceGCAfter)
	before := f.last.cycles
	f.maybeForceGC()
	if f.lastForcedGC == 0 || f.last.cycles == before {
		t.Errorf("no cycle: %d before, %d now", before, f.last.cycles)
	}
	if f.refused.Load() {
		t.Error("the refusal outlasts the new cycle")
	}
	f.Exceeds(1)
	f.seen, f.lastForcedGC = time.Now().Add(-time.Minute), time.Hour
	f.maybeForceGC()
	if f.lastForcedGC != time.Hour {
		t.Error("reviewed though a review takes an hour")
	}
}
