package memory

import (
	"bytes"
	"context"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	// The process's memory is sampled every sampleInterval while maxmemory is set, unless the dataset has been unchanged and below the
	// limit for idleAfter. Otherwise it is sampled every idleSampleInterval. Between samples, growth is estimated from the dataset's size.
	idleAfter          = 5 * time.Second
	sampleInterval     = 20 * time.Millisecond
	idleSampleInterval = syncx.Tick

	// The garbage collector gets a headroom of 1/gcHeadroom of the memory in use. The headroom counts as used memory.
	gcHeadroom = 20

	// cyclesKept is the number of recent GC cycles used to estimate the live memory that the node's own accounting misses.
	cyclesKept = 3
)

// Footprint tracks the memory usage of the process. It combines two measurements, since each is incomplete. The garbage collector
// knows all live memory, but only as of its last cycle. The node's own accounting of the dataset is always current, but covers only
// the values and not their overhead. Used memory is therefore the live memory of the last GC cycle, plus the growth of the dataset and
// the queued requests since then.
//
// Footprint also keeps Go's heap near maxmemory (heapLimit).
//
// Its methods may be called from any goroutine.
type Footprint struct {
	counts  func() int64         // returns the tracked size of the dataset, queued requests and unread replies
	process func() processSample // sampleProcess, except in tests

	// top is the highest value that f.counts has returned since the last sample.
	top atomic.Int64

	maxMemory atomic.Int64
	// base is the part of the used memory that f.counts does not track.
	base atomic.Int64
	peak atomic.Int64
	// startup is the memory that the node used before its first client.
	startup atomic.Int64
	ready   atomic.Bool   // startup is complete, but its garbage has not been collected yet
	retuned chan struct{} // signaled when maxMemory or ready changes; never closed

	refused   atomic.Bool                 // a write was rejected since the last GC cycle
	throttle  atomic.Pointer[func() bool] // see SetThrottle
	refusedAt atomic.Pointer[time.Time]
	released  atomic.Int64 // untracked bytes that became garbage since the last forced GC

	lastForcedGC time.Duration // duration of the last forced GC; owned by Run

	// mu guards the fields below.
	mu   sync.Mutex
	last processSample
	// found holds, for each recent GC cycle, the live memory that f.counts does not track, newest last. unaccounted is the minimum of
	// found.
	found       []int64
	unaccounted int64
	maxCounted  int64     // highest result of f.counts since the earliest possible start of the next GC cycle
	unused      uint64    // minimum free space in in-use heap spans during this cycle
	waste       uint64    // the previous GC cycle's value of unused: fragmentation that new values do not fill
	seen        time.Time // when the last cycle was observed
	limit       int64     // the heap limit that was last requested
	tuning      bool      // whether Run is running; only then does the node request a limit
}

// New returns a Footprint for a node whose accounted memory is returned by counts.
func New(counts func() int64) *Footprint {
	return &Footprint{counts: counts, process: sampleProcess, retuned: make(chan struct{}, 1), unused: math.MaxUint64, limit: unlimited}
}

// Counted returns the tracked size of the dataset, queued requests and unread replies. It must be called after every change in the
// dataset's size, so that the peak between samples (f.top) is accurate.
func (f *Footprint) Counted() int64 {
	n := f.counts()
	for {
		if top := f.top.Load(); n <= top || f.top.CompareAndSwap(top, n) {
			return n
		}
	}
}

// Run samples the process until ctx is done.
func (f *Footprint) Run(ctx context.Context) {
	f.setTuning(true)
	defer f.setTuning(false)
	counted, active := f.Counted(), time.Now()
	for {
		if f.ready.Load() {
			f.finishStartup()
		}
		f.measure()
		f.maybeForceGC()
		if now := f.Counted(); now != counted || f.Used() > f.Max() {
			counted, active = now, time.Now()
		}
		interval := idleSampleInterval
		if f.Max() > 0 && time.Since(active) < idleAfter {
			interval = sampleInterval
		}
		select {
		case <-ctx.Done():
			return
		case <-f.retuned:
		case <-syncx.NextTick(interval):
		}
	}
}

// SetMax sets maxmemory.
func (f *Footprint) SetMax(n int64) {
	f.maxMemory.Store(n)
	f.wake()
}

// Max returns maxmemory; 0 means no limit.
func (f *Footprint) Max() int64 { return f.maxMemory.Load() }

// Used returns the memory in use, including the headroom for the garbage collector.
func (f *Footprint) Used() int64 { return max(f.base.Load()+withHeadroom(f.Counted()), 0) }

// Exceeds reports whether using more additional bytes would exceed maxmemory, and waiting would not help (see SetThrottle).
func (f *Footprint) Exceeds(more int64) bool {
	limit := f.maxMemory.Load()
	if limit == 0 || f.Used()+more <= limit {
		return false
	}
	f.refused.Store(true)
	if f.throttles(more) {
		return false
	}
	now := time.Now()
	f.refusedAt.Store(&now)
	return true
}

// SetThrottle sets a function that is called while the node is above maxmemory by at most a quarter. It returns true if it delays
// writes until memory has been freed, so that they need not be rejected.
func (f *Footprint) SetThrottle(throttle func() bool) { f.throttle.Store(&throttle) }

func (f *Footprint) throttles(more int64) bool {
	throttle, limit := f.throttle.Load(), f.Max()
	return throttle != nil && more < limit/gcHeadroom && f.Used()-limit <= limit/4 && (*throttle)()
}

// refusedFor is how long Refuses keeps reporting true after the last rejected command.
const refusedFor = 10 * time.Second

// Refuses reports whether commands are being rejected for lack of memory, or were rejected recently.
func (f *Footprint) Refuses() bool {
	if limit := f.maxMemory.Load(); limit == 0 {
		return false
	} else if f.Used() > limit && !f.throttles(0) {
		return true
	}
	last := f.refusedAt.Load()
	return last != nil && time.Since(*last) < refusedFor
}

func withHeadroom(n int64) int64 { return n + n/gcHeadroom }

// measure samples the process and tunes the garbage collector accordingly.
func (f *Footprint) measure() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ready.Load() {
		return // finishStartup must run first
	}
	s := f.process()
	counted := f.Counted()
	f.recordSampleLocked(s, counted)
	f.peak.Store(max(f.peak.Load(), f.Used()))
	f.tuneLocked()
}

// recordSampleLocked updates the estimate of used memory from a new sample. counted, the result of Counted, must be read after the
// sample was taken: if the dataset grew in between, used memory is slightly underestimated until the next GC cycle.
func (f *Footprint) recordSampleLocked(s processSample, counted int64) {
	// If this sample shows the end of a GC cycle, the next cycle may already have begun, but not before the previous sample. So the
	// peak since that sample also counts toward the next cycle.
	top := max(f.top.Swap(counted), counted)
	f.maxCounted = max(f.maxCounted, top)
	switch {
	case s.cycles == 0: // before the first cycle only the allocated memory is known
		f.unaccounted = int64(s.objects) - f.maxCounted
	case s.cycles != f.last.cycles:
		f.recordCycleLocked(s.live, counted)
		f.seen = time.Now()
		f.refused.Store(false)
		f.maxCounted = top
		f.waste, f.unused = f.unused, s.unused
		if f.last.cycles == 0 {
			f.waste = 0
		}
	}
	f.unused = min(f.unused, s.unused)
	f.last = s
	f.base.Store(withHeadroom(f.unaccounted + int64(s.nonHeap)))
}

// recordCycleLocked records the live memory of a GC cycle and updates unaccounted. An overestimate would be permanent: the node would
// reject writes, and without writes there is no further cycle. There are two causes of overestimates, each with a remedy:
//
//   - A cycle is observed some time after it ends, and it began earlier still. Memory that the state freed in between may or may not
//     be included in live. So unaccounted changes only if its old value is impossible.
//   - A cycle treats everything that was allocated while it ran as live. Much of that is garbage by the end, such as the temporary
//     memory of writes. So the minimum over the recent cycles is used.
func (f *Footprint) recordCycleLocked(live uint64, counted int64) {
	unaccounted := min(max(f.unaccounted, int64(live)-f.maxCounted), int64(live)-counted)
	if len(f.found) == cyclesKept {
		f.found = slices.Delete(f.found, 0, 1)
	}
	f.found = append(f.found, unaccounted)
	f.unaccounted = slices.Min(f.found)
}

// transientLocked returns by how much the untracked live memory in the last GC cycle exceeds the estimate in f.unaccounted. The excess
// may or may not be garbage by now.
func (f *Footprint) transientLocked() int64 {
	if len(f.found) == 0 {
		return 0
	}
	return f.found[len(f.found)-1] - f.unaccounted
}

// Started records that the node is ready. It discards the measurements of earlier GC cycles, so that they do not cause writes to be
// rejected: they include startup garbage, and data that was not yet tracked.
func (f *Footprint) Started() {
	f.mu.Lock()
	f.last, f.found, f.unaccounted = f.process(), nil, 0
	f.base.Store(withHeadroom(int64(f.last.nonHeap)))
	f.ready.Store(true)
	f.mu.Unlock()
	f.wake()
}

// finishStartup collects the startup garbage, which the collector may have counted as live during log replay. It then records the
// memory in use, excluding the dataset, as the baseline of a node without clients.
func (f *Footprint) finishStartup() {
	if f.maxMemory.Load() > 0 {
		debug.FreeOSMemory()
	}
	f.ready.Store(false)
	f.measure()
	f.startup.Store(max(f.Used()-withHeadroom(f.Counted()), 0))
}

func (f *Footprint) wake() {
	select {
	case f.retuned <- struct{}{}:
	default:
	}
}

// Stats takes a sample and returns the memory statistics for INFO and other reports. The caller fills in the fields about the dataset
// and the machine.
func (f *Footprint) Stats() stats.Memory {
	f.measure()
	f.mu.Lock()
	s := f.last
	f.mu.Unlock()
	return stats.Memory{
		Used: f.Used(), Peak: f.peak.Load(), Startup: f.startup.Load(), Limit: f.maxMemory.Load(),
		Resident: int64(s.resident), Allocated: int64(s.objects), Mapped: int64(s.mapped),
	}
}

// processSample holds the memory statistics that the operating system and the Go runtime report for the process.
type processSample struct {
	cycles   uint64 // completed GC cycles
	live     uint64 // live bytes as of the last cycle
	objects  uint64 // heap objects, including garbage
	unused   uint64 // free space in heap spans that hold objects
	mapped   uint64 // mapped by the runtime, excluding memory released to the OS
	nonHeap  uint64 // outside the heap: stacks, the runtime's own memory, and files
	resident uint64
	files    uint64 // resident pages of files, such as the binary
}

// sampleProcess takes a sample without stopping the world.
func sampleProcess() processSample {
	m := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/total:bytes"},
	}
	metrics.Read(m)
	value := func(i int) uint64 { return m[i].Value.Uint64() }
	s := processSample{cycles: value(0), live: value(1), objects: value(2), unused: value(3)}
	s.mapped = value(6) - min(value(6), value(5))
	heap := s.objects + s.unused + value(4)
	s.resident, s.files = residentBytes()
	s.nonHeap = s.mapped - min(s.mapped, heap)
	if s.resident > 0 {
		// The runtime maps more memory for itself than it has touched. Untouched pages are not resident.
		untouched := s.mapped - min(s.mapped, s.resident-min(s.resident, s.files))
		s.nonHeap -= min(s.nonHeap, untouched)
	}
	s.nonHeap += s.files
	return s
}

// statm stays open, because opening it costs more than the rest of a sample. Each read at offset 0 returns current values.
var statm = sync.OnceValues(func() (*os.File, error) { return os.Open("/proc/self/statm") })

// residentBytes returns the resident memory of the process, and the part that is file-backed, such as the binary. Both are 0 if the
// system does not report them.
func residentBytes() (resident, files uint64) {
	file, err := statm()
	if err != nil {
		return 0, 0
	}
	var text [128]byte
	n, _ := file.ReadAt(text[:], 0) // a short read is io.EOF; after a real error there are no fields
	fields := bytes.Fields(text[:n])
	if len(fields) < 3 {
		return 0, 0
	}
	page := uint64(os.Getpagesize())
	resident, _ = strconv.ParseUint(string(fields[1]), 10, 64)
	files, _ = strconv.ParseUint(string(fields[2]), 10, 64)
	return resident * page, files * page
}
