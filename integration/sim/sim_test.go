package sim

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var (
	seed       = flag.Uint64("seed", 0, "the only seed to run; 0: see -seeds")
	seeds      = flag.Int("seeds", 0, "how many new seeds are run; 0: a few that are always the same")
	again      = flag.Int("again", 1, "how often the one seed is run")
	faultCount = flag.Int("faults", 4, "how many faults a cluster sees")
)

// fixedSeeds are the default seeds. A test uses the first one or the first few.
var fixedSeeds = []uint64{1, 20, 3, 4, 5, 6}

// bothShapes is the number of fixed seeds needed to cover both cluster shapes: one partition, and three partitions with clock jumps.
const bothShapes = 2

func TestFixedSeedsGiveBothShapes(t *testing.T) {
	one, three := newWorld(t, fixedSeeds[0]), newWorld(t, fixedSeeds[bothShapes-1])
	if one.parts != 1 || one.jumps || three.parts != 3 || !three.jumps {
		t.Errorf("%d and %d partitions; clocks jump: %v and %v", one.parts, three.parts, one.jumps, three.jumps)
	}
}

// Three-node clusters keep their guarantees under load and faults.
func TestSim(t *testing.T) {
	shapes := bothShapes
	if suite.Race {
		shapes = 1 // TestPartitionsChangeUnderFaults has several partitions
	}
	eachSeed(t, shapes, func(t *testing.T, seed uint64) { simulate(t, seed, faults) })
}

// eachSeed runs a test in parallel with the seeds selected by the flags, or by default with the first few fixed seeds.
func eachSeed(t *testing.T, few int, run func(t *testing.T, seed uint64)) {
	all := fixedSeeds[:few]
	switch {
	case *seed != 0:
		all = slices.Repeat([]uint64{*seed}, *again)
	case *seeds > 0:
		first := uint64(time.Now().UnixNano())
		t.Logf("-seed %d, and the %d after it", first, *seeds-1)
		all = nil
		for i := range uint64(*seeds) {
			all = append(all, first+i)
		}
	}
	parent := t
	for _, s := range all {
		t.Run(fmt.Sprintf("seed=%d", s), func(t *testing.T) {
			t.Parallel()
			// Package testing applies -failfast only to subtests that have not reached t.Parallel.
			if parent.Failed() && flag.Lookup("test.failfast").Value.String() == "true" {
				t.Skip("another seed failed")
			}
			run(t, s)
		})
	}
}

// simulate runs one seed with the given faults.
func simulate(t *testing.T, seed uint64, of []fault) {
	simulateWith(t, seed, func(w *world) []string {
		return w.play(func() error { return w.injectFaults(of, *faultCount) })
	})
}

// simulateWith creates the world for a seed and passes it to live, which returns the violations.
func simulateWith(t *testing.T, seed uint64, live func(*world) []string) {
	var progress watchdog
	done := make(chan struct{})
	defer close(done)
	go func() {
		if progress.hangs(done) {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("%s hangs with -seed %d", t.Name(), seed))
		}
	}()
	began := time.Now()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, seed)
		progress.trace.Store(w.trace)
		found := live(w)
		if w.bucket != nil {
			close(w.bucket.over)
		}
		if w.trace.contains("code=partition-replica-differs") || w.trace.contains("code=partition-no-majority-state") ||
			w.trace.contains("code=standby-diverged") {
			found = append(found, "the replicas found that they differ")
		}
		lived := time.Since(w.trace.began)
		if len(found) == 0 && !t.Failed() {
			t.Logf("-seed %d: %v in %v; %v", seed, history.Count(w.ops), lived, w.trace.faults)
			return
		}
		dir, err := w.save(found)
		t.Errorf("-seed %d, trace in %s (%v)\nfaults: %s\n%s", seed, dir, err, strings.Join(w.trace.faults, "; "), strings.Join(found, "\n"))
	})
	t.Logf("took %v", time.Since(began))
}
