//go:build gate

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Producers and consumer group workers, each connected to one node, keep running during a rolling restart of all three nodes. No entry
// is lost or delivered twice, and clients of a running node get no errors.
func TestClusterRollingRestart(t *testing.T) {
	suite.Heavy(t, suite.Gate, "restarts the nodes of a cluster for 10 s or more; see TestChaos")
	t.Parallel()
	for _, partitions := range []string{"1", "4"} {
		t.Run("partitions="+partitions, node.Variant(partitions == "4", func(t *testing.T) {
			c := node.NewCluster(t, "--partitions", partitions)
			w := startClusterWork(c)
			for i := range c.Nodes {
				w.more(20)
				w.stopping.Store(int32(i) + 1)
				c.Nodes[i].MustStop()
				c.Start(i)
				c.AwaitStable()
				w.stopping.Store(0)
			}
			w.more(20)
			w.finish()
			c.Stop()
		}))
	}
}

// clusterWork runs the producers and workers of three streams, one of each per node.
type clusterWork struct {
	c        *node.Cluster
	ctx      context.Context // shared by all clients
	stopping atomic.Int32    // 1-based index of the node being stopped, or 0 for none
	acked    atomic.Int64    // entries whose XACK was acknowledged
	longest  atomic.Int64    // duration of the longest successful command, in ns
	stop     atomic.Bool     // stops the producers
	stopped  atomic.Bool     // all producers have stopped, so no more entries will be added
	wg       sync.WaitGroup  // waits for the workers

	producers sync.WaitGroup

	mu        sync.Mutex
	added     map[string]bool // acknowledged
	doubtful  map[string]bool // sent, but the connection broke before the reply
	delivered map[string]int
}

func startClusterWork(c *node.Cluster) *clusterWork {
	ctx, cancel := context.WithTimeout(c.T.Context(), waittest.Patience)
	c.T.Cleanup(cancel)
	w := &clusterWork{c: c, ctx: ctx, added: map[string]bool{}, doubtful: map[string]bool{}, delivered: map[string]int{}}
	for i := range c.Nodes {
		if _, err := c.Nodes[0].Client().XGroupCreateMkStream(ctx, stream(i), "crew", "0").Result(); err != nil {
			c.T.Fatal(err)
		}
	}
	for i := range c.Nodes {
		w.producers.Go(func() { w.produce(i) })
		w.wg.Go(func() { w.consume(i) })
	}
	return w
}

func stream(i int) string { return fmt.Sprint("jobs", i%3) }

// link is a connection to one node. If it breaks, it reconnects to the next node.
type link struct {
	w      *clusterWork
	node   int
	client goredis.Client
}

func (w *clusterWork) dial(node int) *link {
	l := &link{w: w, node: node}
	l.connect()
	return l
}

func (l *link) connect() {
	l.client = redis.NewClient(&redis.Options{Addr: l.w.c.Nodes[l.node].Addr, MaxRetries: -1, PoolSize: 1, DialerRetries: 1, ReadTimeout: waittest.Patience})
}

// do runs a command. broken reports that the connection broke and the link has moved to another node. Only a connection to the node
// being stopped may break.
func (l *link) do(args ...any) (reply any, broken bool) {
	began := time.Now()
	reply, err := l.client.Do(l.w.ctx, args...).Result()
	var refused redis.Error
	switch {
	case err == nil || errors.Is(err, redis.Nil):
		if took := int64(time.Since(began)); !slices.Contains(args, any("BLOCK")) {
			for old := l.w.longest.Load(); took > old && !l.w.longest.CompareAndSwap(old, took); old = l.w.longest.Load() {
			}
		}
		return reply, false
	case errors.As(err, &refused):
		l.w.c.T.Errorf("node %d answers %v with %v", l.node, args, err)
	case int(l.w.stopping.Load()) != l.node+1 && l.w.ctx.Err() == nil:
		l.w.c.T.Errorf("the connection to node %d broke, which is not being stopped: %v: %v", l.node, args, err)
	}
	l.client.Close()
	l.node = (l.node + 1) % 3
	l.connect()
	return nil, true
}

// produce adds entries to all streams, without retries. With -heavy it runs at full speed. Otherwise it adds twenty per second, to
// leave CPU for the restarts.
func (w *clusterWork) produce(i int) {
	l := w.dial(i)
	defer func() { l.client.Close() }()
	pace := time.NewTicker(50 * time.Millisecond)
	defer pace.Stop()
	for n := 0; !w.stop.Load() && w.ctx.Err() == nil && !w.c.T.Failed(); n++ {
		if !*node.Heavy {
			<-pace.C
		}
		value := fmt.Sprintf("%d-%d", i, n)
		_, broken := l.do("XADD", stream(n), "*", "n", value)
		w.mu.Lock()
		if broken {
			w.doubtful[value] = true
		} else {
			w.added[value] = true
		}
		w.mu.Unlock()
	}
}

// consume reads and acknowledges the entries of one stream until none are left.
func (w *clusterWork) consume(i int) {
	l := w.dial((i + 1) % 3)
	defer func() { l.client.Close() }()
	for from := ">"; w.ctx.Err() == nil && !w.c.T.Failed(); {
		ending := w.stopped.Load() && from == ">"
		reply, broken := l.do("XREADGROUP", "GROUP", "crew", fmt.Sprint("worker", i), "COUNT", 5, "BLOCK", 200, "STREAMS", stream(i), from)
		if broken {
			from = "0" // reread the entries whose reply was lost
			continue
		}
		entries := entriesOf(reply)
		if len(entries) == 0 && ending {
			return
		}
		if from == "0" && len(entries) == 0 {
			from = ">"
		}
		for id, value := range entries {
			w.work(l, stream(i), id, value)
		}
	}
}

func (w *clusterWork) work(l *link, stream, id, value string) {
	for first := true; ; first = false {
		reply, broken := l.do("XACK", stream, "crew", id)
		if broken && w.ctx.Err() == nil && !w.c.T.Failed() {
			continue
		}
		if first && reply != int64(1) {
			w.c.T.Errorf("%s of %s was delivered, and not pending at its first XACK: %v", id, stream, reply)
		}
		break
	}
	w.acked.Add(1)
	w.mu.Lock()
	w.delivered[value]++
	w.mu.Unlock()
}

// more waits until n more entries are acknowledged.
func (w *clusterWork) more(n int64) {
	w.c.T.Helper()
	want := w.acked.Load() + n
	waittest.Until(w.c.T, fmt.Sprint(n, " more entries are done"), func() bool { return w.acked.Load() >= want || w.c.T.Failed() })
	if w.c.T.Failed() {
		w.c.T.FailNow()
	}
}

// finish lets the workers read the remaining entries, and verifies the results.
func (w *clusterWork) finish() {
	t := w.c.T
	t.Helper()
	w.stop.Store(true)
	w.producers.Wait()
	w.stopped.Store(true)
	w.wg.Wait()
	t.Logf("%d added, %d in doubt, the longest command took %v", len(w.added), len(w.doubtful), time.Duration(w.longest.Load()))
	for value, n := range w.delivered {
		if n != 1 || !w.added[value] && !w.doubtful[value] {
			t.Errorf("%s was delivered %d times; added %v, in doubt %v", value, n, w.added[value], w.doubtful[value])
		}
	}
	var lost []string
	for value := range maps.Keys(w.added) {
		if w.delivered[value] == 0 {
			lost = append(lost, value)
		}
	}
	if len(lost) > 0 {
		t.Errorf("acknowledged, never delivered: %s", strings.Join(lost, " "))
	}
}
