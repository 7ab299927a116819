package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// packers is the number of clients of KeepCold. A faulty node can block one for long.
const packers = 2

// Coldness sums up samples of how many stream entries are cold. It is safe for concurrent use.
type Coldness struct{ cold, all atomic.Uint64 }

// Add adds a reply of MILLRACE STREAMS, and ignores anything else.
func (c *Coldness) Add(reply any) {
	var list overview.Streams
	if text, _ := reply.(string); json.Unmarshal([]byte(text), &list) != nil {
		return
	}
	for i := range list.Streams {
		c.cold.Add(list.Streams[i].OnDisk.Entries)
		c.all.Add(list.Streams[i].Length)
	}
}

// Check returns an error unless most entries were cold.
func (c *Coldness) Check() error {
	if c.cold.Load() <= c.all.Load()/2 {
		return fmt.Errorf("the test did not run on cold data: %v", c)
	}
	return nil
}

func (c *Coldness) String() string {
	return fmt.Sprintf("%d of %d sampled entries were cold", c.cold.Load(), c.all.Load())
}

// KeepCold makes random nodes move their entries to disk at about the given interval, until stop is
// called. The workloads are too small to exceed any stream-memory.
func KeepCold(seed uint64, every time.Duration, connect func(*rand.Rand) (Conn, error)) (stop func() *Coldness) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	samples := new(Coldness)
	for i := range uint64(packers) {
		running.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 7+i))
			for syncx.Sleep(ctx, samples.pause(rng, every)) {
				if c, err := connect(rng); err == nil {
					samples.Add(pack(c, rng))
					_ = c.Close()
				}
			}
		})
	}
	return func() *Coldness {
		cancel()
		running.Wait()
		return samples
	}
}

// pause is short until most entries are cold, because some clusters are down for most of their run.
func (c *Coldness) pause(rng *rand.Rand, every time.Duration) time.Duration {
	if c.Check() != nil {
		return every / 10
	}
	return time.Duration(rng.Int64N(int64(2 * packers * every)))
}

// pack returns a sample, or nil. Its commands may fail under faults, like any other.
func pack(c Conn, rng *rand.Rand) any {
	args := []string{"DEBUG", "PACK", "ALL"}
	if rng.IntN(4) == 0 {
		args = args[:2] // the last chunks stay in memory
	}
	replies, err := c.Do(args, []string{"MILLRACE", "STREAMS"})
	if err != nil {
		return nil
	}
	return replies[1]
}
