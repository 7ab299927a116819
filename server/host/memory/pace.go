package memory

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// By default Go lets garbage grow to the size of the live heap, so a node could use twice the memory of its data. The data has few
// pointers, so a GC cycle is cheap. The collector therefore runs as often as a small fraction of one CPU allows. Under heavy load it
// runs at the default frequency, or less often while the heap is small.

const (
	paceEvery = syncx.Tick
	// The garbage collector may use 1/collectorShare of one CPU.
	collectorShare = 25
	// Garbage may always grow to minGarbage bytes, and to minPercent of the live heap.
	minGarbage     = 8 << 20
	minPercent     = 10
	defaultPercent = 100
	// Garbage may grow at most to the size of the live heap, or to maxSmallGarbage bytes if that is larger.
	maxSmallGarbage = 32 << 20
	// quietRate is the allocation rate, in bytes per second, below which the process counts as idle.
	quietRate = 1 << 20
	// Go runs a cycle every periodicCycle, even in an idle process. Those cycles may use 1/idleShare of
	// one CPU, so that the idle cost does not grow with the number of keys.
	periodicCycle = 2 * time.Minute
	idleShare     = 2000
	collectorOff  = -1
)

// Pace adjusts the GC frequency of the process and releases memory to the OS after a burst, until ctx is done. It is meant for
// programs that only run a node. It does nothing if GOGC differs from Go's default.
func Pace(ctx context.Context) {
	last := sampleHeap()
	if last.percent != defaultPercent {
		return
	}
	defer debug.SetGCPercent(defaultPercent)
	var p pace
	var nextRelease time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-syncx.NextTick(paceEvery):
		}
		s := sampleHeap()
		p.update(last, s)
		last = s
		// A change briefly stops the world, so small changes are skipped.
		if n := p.percent(s); n != s.percent && (n == minPercent || n > s.percent*5/4 || n < s.percent*3/4) {
			debug.SetGCPercent(n)
		}
		if p.shouldRelease(s) && s.at.After(nextRelease) {
			debug.FreeOSMemory()
			nextRelease = time.Now().Add(max(time.Second, forceGCRatio*time.Since(s.at)))
		}
	}
}

// pace estimates the collector's workload from the samples so far.
type pace struct {
	rate  float64   // bytes allocated per second; rises immediately, decays within seconds
	cycle float64   // CPU seconds of the last cycle
	ended time.Time // when the last cycle was observed
}

func (p *pace) update(last, s heapSample) {
	p.rate = max(float64(s.allocated-last.allocated)/s.at.Sub(last.at).Seconds(), p.rate*3/4)
	if s.cycles > last.cycles {
		p.cycle = (s.collecting - last.collecting) / float64(s.cycles-last.cycles)
		p.ended = s.at
	}
}

// percent returns the allowed amount of garbage as a GOGC value. It never lowers the value to less than twice the garbage that exists: a
// cycle that starts at or near its heap goal blocks every goroutine that allocates until the whole heap is marked.
func (p *pace) percent(s heapSample) int {
	if p.postpones(s) {
		return collectorOff
	}
	if s.percent == collectorOff {
		s.percent = defaultPercent
	}
	live := float64(max(s.live, minGarbage))
	garbage := min(max(p.rate*p.cycle*collectorShare, minGarbage), max(live, maxSmallGarbage))
	runway := min(int(200*float64(s.garbage)/live), s.percent)
	return max(int(100*garbage/live), minPercent, runway)
}

// postpones reports whether to prevent Go's periodic cycle, which needs the collector to be off.
// Garbage turns it on again, long before the heap would reach its goal.
func (p *pace) postpones(s heapSample) bool {
	age := s.at.Sub(p.ended)
	return age > periodicCycle/2 && age.Seconds() < p.cycle*idleShare && s.garbage < s.live/16
}

// shouldRelease reports whether an idle process retains enough unused memory to justify a GC cycle. Without one, the garbage would
// remain for minutes.
func (p *pace) shouldRelease(s heapSample) bool {
	return p.rate < quietRate && s.held > s.live+max(minGarbage/4, s.live/16)
}

type heapSample struct {
	at         time.Time
	percent    int
	cycles     uint64
	allocated  uint64  // cumulative bytes
	collecting float64 // cumulative CPU seconds
	live       uint64  // live bytes as of the last cycle
	garbage    uint64  // bytes of objects beyond live
	held       uint64  // live, plus garbage and free pages not yet released to the OS
}

func sampleHeap() heapSample {
	m := []metrics.Sample{
		{Name: "/gc/gogc:percent"}, {Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/cpu/classes/gc/total:cpu-seconds"},
	}
	metrics.Read(m)
	value := func(i int) uint64 { return m[i].Value.Uint64() }
	return heapSample{
		at: time.Now(), percent: int(value(0)), cycles: value(1), allocated: value(2), live: value(3), held: value(4) + value(5),
		garbage: value(4) - min(value(4), value(3)), collecting: m[6].Value.Float64(),
	}
}
