package memory

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// By default Go lets garbage grow to the size of all that is in use, so a node could take twice the memory of its data. Data
// has few pointers, and a cycle of the collector over it costs little. So the collector runs as often as a small part of a
// processor allows. Under heavy load it runs as seldom as by default, or more seldom while the heap is small.

const (
	paceEvery = 100 * time.Millisecond
	// collectorShare: the collector may take one part in so many of a processor.
	collectorShare = 25
	// Garbage may always grow to minGarbage bytes, and to minPercent of what is in use.
	minGarbage     = 8 << 20
	minPercent     = 10
	defaultPercent = 100
	// Garbage may grow to the size of what is in use, or to maxSmallGarbage bytes if that is more.
	maxSmallGarbage = 32 << 20
	// quietRate is the bytes allocated in a second below which a process counts as quiet.
	quietRate = 1 << 20
)

// Pace sets how often the garbage collector of the process runs, and gives memory back to the system after a burst, until ctx
// ends. It is for a program that is nothing but a node. It does nothing if GOGC has another value than Go's default.
func Pace(ctx context.Context) {
	last := sampleHeap()
	if last.percent != defaultPercent {
		return
	}
	defer debug.SetGCPercent(defaultPercent)
	tick := time.NewTicker(paceEvery)
	defer tick.Stop()
	var p pace
	var nextRelease time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s := sampleHeap()
		p.follow(last, s)
		last = s
		// A change stops all goroutines for a moment, so small ones are left out.
		if n := p.percent(s); n != s.percent && (n == minPercent || n > s.percent*5/4 || n < s.percent*3/4) {
			debug.SetGCPercent(n)
		}
		if p.releases(s) && s.at.After(nextRelease) {
			debug.FreeOSMemory()
			nextRelease = time.Now().Add(max(time.Second, reviewShare*time.Since(s.at)))
		}
	}
}

// pace is what the samples so far say of the collector's work.
type pace struct {
	rate  float64 // bytes allocated in a second. It rises at once, and falls within seconds
	cycle float64 // seconds of processor time that the last cycle took
}

func (p *pace) follow(last, s heapSample) {
	p.rate = max(float64(s.allocated-last.allocated)/s.at.Sub(last.at).Seconds(), p.rate*3/4)
	if s.cycles > last.cycles {
		p.cycle = (s.collecting - last.collecting) / float64(s.cycles-last.cycles)
	}
}

// percent returns how much garbage there may be, as GOGC says it.
func (p *pace) percent(s heapSample) int {
	live := float64(max(s.live, minGarbage))
	garbage := min(max(p.rate*p.cycle*collectorShare, minGarbage), max(live, maxSmallGarbage))
	return int(max(100*garbage/live, minPercent))
}

// releases reports whether a quiet process holds so much memory in vain that a cycle is worth it. Without one the garbage
// would stay for minutes.
func (p *pace) releases(s heapSample) bool {
	return p.rate < quietRate && s.held > s.live+max(minGarbage/4, s.live/16)
}

type heapSample struct {
	at         time.Time
	percent    int
	cycles     uint64
	allocated  uint64  // bytes since the start
	collecting float64 // seconds of processor time since the start
	live       uint64  // what the last cycle found in use
	held       uint64  // that, with garbage and with free pages that the system has not got back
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
		collecting: m[6].Value.Float64(),
	}
}
