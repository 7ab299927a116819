package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// This test runs producers and consumer group workers against a process, kills the process with kill -9 under load, and restarts it.
// It then compares the server's state with the replies that the clients recorded.

const (
	killStreams   = 3
	killProducers = 4 // per stream
	killWorkers   = 3 // per stream
	killPipeline  = 50
	killGroup     = "crew"
)

func TestKillLosesNothingAcknowledged(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestChaos kills nodes under the detector")
	t.Parallel()
	killAgainAndAgain(t)
}

// Each stream is in its own partition.
func TestKillOfSeveralPartitionsLosesNothingAcknowledged(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	killAgainAndAgain(t, "--partitions", "4")
}

func killAgainAndAgain(t *testing.T, more ...string) {
	seed := node.StartSeed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	dir := t.TempDir()
	args := append([]string{"--snapshot-log-bytes", "16mb", "--log-segment-bytes", "4mb", "--enable-debug-command", "yes"}, more...)

	p := node.NewServer(t, dir, args...)
	var models []*model
	for i := range killStreams {
		m := newModel(fmt.Sprint("stream", i))
		models = append(models, m)
		if err := p.Client().XGroupCreateMkStream(t.Context(), m.key, killGroup, "0").Err(); err != nil {
			t.Fatal(err)
		}
	}
	cut, samples := 0, new(workload.Coldness)
	for cycle := range *node.Cycles {
		run := startLoad(t, p, models, seed+uint64(cycle))
		writes := 1000 + rng.IntN(30_000)
		run.until(t, writes*9/10)
		node.MustDo(t, p.Client(), "DEBUG", "PACK", "ALL") // whatever the speed of keepPacking
		run.until(t, writes)
		p.Kill()
		run.wait()
		for _, m := range models {
			cut += len(m.sent)
		}
		p = node.NewServer(t, dir, args...)
		c := p.Client()
		samples.Add(c.Do(t.Context(), "MILLRACE", "STREAMS").Val())
		for _, m := range models {
			m.verify(t, c)
		}
		c.Close()
		if t.Failed() {
			t.Fatalf("cycle %d of %d, log of the server:\n%s", cycle+1, *node.Cycles, p.Log())
		}
	}
	c := p.Client()
	for _, m := range models {
		m.drain(t, c)
	}
	p.MustStop()
	t.Logf("%d kills cut off the replies to %d XADDs", *node.Cycles, cut)
	t.Log(samples)
	must.OK(t, samples.Check())
	if cut == 0 {
		t.Error("each kill met an idle server: the test proves little")
	}
}

// load holds the clients of one kill cycle.
type load struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	models []*model
}

func startLoad(t *testing.T, p *node.Server, models []*model, seed uint64) *load {
	l := &load{models: models}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	n := uint64(0)
	start := func(f func(context.Context, goredis.Client, *rand.Rand)) {
		n++
		rng := rand.New(rand.NewPCG(seed, n))
		c := p.Client()
		l.wg.Go(func() {
			defer c.Close()
			f(l.ctx, c, rng)
		})
	}
	start(keepPacking)
	for _, m := range models {
		for range killProducers {
			start(m.produce)
		}
		for w := range killWorkers {
			start(func(ctx context.Context, c goredis.Client, rng *rand.Rand) {
				m.work(ctx, c, rng, fmt.Sprint("worker", w))
			})
		}
	}
	return l
}

// keepPacking moves all entries to disk until the server is killed.
func keepPacking(ctx context.Context, c goredis.Client, _ *rand.Rand) {
	for c.Do(ctx, "DEBUG", "PACK", "ALL").Err() == nil {
	}
}

// until waits until n writes were acknowledged.
func (l *load) until(t *testing.T, n int) {
	t.Helper()
	waittest.Until(t, fmt.Sprint(n, " writes acknowledged"), func() bool {
		sum := 0
		for _, m := range l.models {
			sum += m.acknowledged()
		}
		return sum >= n
	})
}

// wait waits for all clients to exit after their connections were closed.
func (l *load) wait() {
	l.cancel()
	l.wg.Wait()
}
