package memory

import (
	"context"
	"math"
	"runtime/debug"
	"testing"
	"testing/synctest"
)

// Nodes in one process start and stop in any order. They share Go's memory limit.
func TestHeapLimitOfSeveralNodes(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	debug.SetMemoryLimit(900 * mib)
	h := &heapLimit{requested: make(map[*Footprint]int64)}
	a, b := newTestFootprint().Footprint, newTestFootprint().Footprint
	for i, step := range []struct {
		by   *Footprint
		asks int64
		want int64
	}{
		{a, 800 * mib, 800 * mib},
		{b, 850 * mib, 800 * mib},
		{b, 700 * mib, 700 * mib},
		{b, 5000 * mib, 800 * mib},
		{a, unlimited, 900 * mib},
		{a, 600 * mib, 600 * mib},
		{b, unlimited, 600 * mib},
		{a, unlimited, 900 * mib},
		{b, unlimited, 900 * mib},
	} {
		h.request(step.by, step.asks)
		if got := debug.SetMemoryLimit(-1); got != step.want {
			t.Errorf("step %d: the limit is %d MiB, want %d", i, got/mib, step.want/mib)
		}
	}
}

// After the last node has stopped, Go's original limit is restored, regardless of maxmemory.
func TestHeapLimitEndsWithItsNode(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	if before != math.MaxInt64 {
		t.Fatalf("another test left a limit of %d MiB", before/mib)
	}
	defer debug.SetMemoryLimit(before)
	synctest.Test(t, func(t *testing.T) {
		var ends []func()
		for range 2 {
			f := newTestFootprint()
			f.maxMemory.Store(mib)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				f.Run(ctx)
			}()
			synctest.Wait()
			if debug.SetMemoryLimit(-1) == math.MaxInt64 {
				t.Error("maxmemory sets no limit")
			}
			ends = append(ends, func() {
				cancel()
				<-done
				f.Stats() // as the console does during shutdown
			})
		}
		for _, end := range ends { // stops the older node first
			end()
		}
	})
	if got := debug.SetMemoryLimit(-1); got != before {
		t.Errorf("the nodes have ended, but left a limit of %d MiB", got/mib)
	}
}
