package assembly

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The keys a, b and c are in one of three partitions each.

func TestPowerLossDuringFlushChangesAllPartitionsOrNone(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "each restart replays a long script, which is slow with -race; TestSwapsDisturbNoOtherClient has broadcasts")
	t.Parallel()
	mem, rng := newDisk(), rand.New(rand.NewPCG(1, 1))
	var mu sync.Mutex // guards the variables below
	var images []*vfs.Mem
	var flushing bool
	setFlushing := func(on bool) {
		mu.Lock()
		defer mu.Unlock()
		flushing = on
	}
	p := start(t, vfs.WithFaults(mem, func(op vfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if flushing && op.Kind.Changes() {
			images = append(images, mem.Crash(rng))
		}
		return nil
	}), servertest.ByHand, servertest.InPartitions(3))
	c := dial(t, p)
	c.Expect(t, "SET a 1\nSET b 1\nSET c 1")
	setFlushing(true)
	// A busy partition cannot share its write with the others.
	must.OK(t, dial(t, p).Send([]string{"EVAL", "redis.call('incr', KEYS[1]) for i = 1, 2e7 do end", "1", "a"}))
	time.Sleep(20 * time.Millisecond)
	c.Must(t, "FLUSHDB")
	setFlushing(false)

	seen := map[any]bool{}
	for _, image := range append(images, mem.CrashKeepNothing()) {
		p := start(t, image, servertest.ByHand, servertest.InPartitions(3))
		c := dial(t, p)
		seen[c.Must(t, "EXISTS a b c")] = true
		c.Expect(t, "SET a 2\nSET b 2\nSET c 2\nFUNCTION FLUSH\nEXISTS a b c => ^3$")
		_ = p.stop(t)
	}
	if len(seen) != 2 || !seen[int64(0)] || !seen[int64(3)] {
		t.Errorf("after %d crashes, database 0 has had these numbers of keys: %v", len(images), seen)
	}
}

func TestSwapsDisturbNoOtherClient(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(3))
	var done atomic.Bool
	var writers sync.WaitGroup
	for _, key := range []string{"a", "b", "c"} {
		c := dial(t, p)
		writers.Go(func() {
			for n := int64(1); !done.Load(); n += 2 {
				if got := fmt.Sprint(c.Exchange(t, "INCR "+key, "INCR "+key)); got != fmt.Sprint([]int64{n, n + 1}) {
					t.Errorf("increments %d and %d of %s return %s", n, n+1, key, got)
					return
				}
			}
		})
	}
	c := dial(t, p)
	c.Must(t, "SELECT 1")
	for range 30 {
		if got := fmt.Sprint(c.Exchange(t, "SET a 1", "FLUSHDB", "SET b 1", "SWAPDB 1 2", "SET c 1", "SWAPDB 1 2", "MGET a b c")); got != "[OK OK OK OK OK OK [<nil> 1 <nil>]]" {
			t.Errorf("a pipeline returns %s", got)
		}
	}
	done.Store(true)
	writers.Wait()
}
