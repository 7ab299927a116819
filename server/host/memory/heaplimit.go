package memory

import (
	"math"
	"runtime/debug"
	"sync"
)

// The process may exceed maxmemory by 1/collectorSlack before the garbage collector runs continuously.
const collectorSlack = 20

// unlimited is the value that disables Go's memory limit.
const unlimited = math.MaxInt64

// heapLimit manages Go's memory limit. A process has one limit but may host several nodes, so the lowest requested limit applies. The
// limit never exceeds the one that the embedding program had set, which is restored when no node requests a limit.
type heapLimit struct {
	mu        sync.Mutex
	requested map[*Footprint]int64
	outer     int64 // the limit before the first request
}

// processHeap is the heap limit of this process.
var processHeap = heapLimit{requested: make(map[*Footprint]int64)}

// request sets the limit that a node wants. A limit of unlimited withdraws the node's request.
func (h *heapLimit) request(f *Footprint, limit int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if limit == unlimited && h.requested[f] == 0 {
		return
	}
	if len(h.requested) == 0 {
		h.outer = debug.SetMemoryLimit(-1)
	}
	h.requested[f] = limit
	if limit == unlimited {
		delete(h.requested, f)
	}
	least := h.outer
	for _, n := range h.requested {
		least = min(least, n)
	}
	debug.SetMemoryLimit(least)
}

// setTuning enables or disables this node's adjustment of Go's memory limit, and withdraws its current request. Disabling is needed
// because INFO and the console can sample memory during shutdown, and a limit requested by such a late sample would never be
// withdrawn.
func (f *Footprint) setTuning(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tuning, f.limit = on, unlimited
	processHeap.request(f, unlimited)
}

// tuneLocked keeps the Go heap near maxmemory. It raises the limit when more than maxmemory is in use (after maxmemory was lowered, or
// during a 512 MB request), and when the heap is fragmented. Otherwise the collector could not get below the limit, and would use half
// of the CPUs.
func (f *Footprint) tuneLocked() {
	if !f.tuning {
		return
	}
	limit := f.heapLimitLocked()
	// Changing the limit briefly stops the world, so changes of less than 1% are skipped.
	if d := limit - f.limit; d == 0 || limit != unlimited && max(d, -d) < f.limit/100 {
		return
	}
	processHeap.request(f, limit)
	f.limit = limit
}

func (f *Footprint) heapLimitLocked() int64 {
	m := f.maxMemory.Load()
	if m == 0 {
		return unlimited
	}
	need := max(m, f.Used()+f.transientLocked()+int64(f.waste))
	return need + need/collectorSlack - int64(f.last.files) // Go's limit does not count file-backed pages
}
