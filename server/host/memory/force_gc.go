package memory

import (
	"runtime"
	"time"
)

const (
	// A GC is forced only when the last cycle is older than forceGCAfter, and older than forceGCRatio times the duration of the last
	// forced GC.
	forceGCAfter = 200 * time.Millisecond
	forceGCRatio = 50
	// minReleased is the least size of released buffers that is worth a cycle.
	minReleased = 2 << 20
)

// maybeForceGC runs the garbage collector if writes are being rejected and the last GC cycle is old. The collector normally runs only
// after enough allocation, and rejected writes allocate nothing. The node would thus reject writes for minutes because of untracked
// memory that has since been freed, such as values that were deleted while a snapshot referenced them.
//
// It also frees deleted data and released buffers on an idle node, where Pace postpones the periodic cycle.
func (f *Footprint) maybeForceGC() {
	f.mu.Lock()
	age := time.Since(f.seen)
	peak := f.maxCounted
	f.mu.Unlock()
	shrunk := age > periodicCycle && peak-f.Counted() > max(minGarbage, peak/16)
	released := f.released.Load() > max(minReleased, peak/16)
	if !f.refused.Load() && !shrunk && !released || age < max(forceGCAfter, forceGCRatio*f.lastForcedGC) {
		return
	}
	began := time.Now()
	f.released.Store(0)
	runtime.GC()
	f.lastForcedGC = time.Since(began)
	f.measure()
}

// Released reports that memory which the node does not track has become garbage. It counts as used until the next GC cycle.
func (f *Footprint) Released(bytes int64) { f.released.Add(bytes) }
