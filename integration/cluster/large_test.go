//go:build gate

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// keysPerNode is enough keys to reach every partition.
const keysPerNode = 20

// largeCluster has two partitions for each node.
type largeCluster struct {
	t       *testing.T
	nodes   []*node.Server
	clients []goredis.Client
}

// newLargeCluster starts n nodes from one list, with a niceness, and waits until their partitions are placed.
func newLargeCluster(t *testing.T, n, niceness int) *largeCluster {
	t.Helper()
	program, nice, list := node.Program(t), suite.Tool(t, "nice"), make([]string, n)
	for i := range list {
		list[i] = ports.Reserve(t)
	}
	c, began := &largeCluster{t: t}, time.Now()
	for _, addr := range list {
		serve := node.Command(program, t.TempDir(), "--cluster-addr", addr, "--cluster-secret", "s",
			"--join", strings.Join(list, ","), "--partitions", strconv.Itoa(2*n))
		p, err := node.Launch(exec.Command(nice, append([]string{"-n", strconv.Itoa(niceness)}, serve.Args...)...))
		c.nodes = append(c.nodes, node.Own(t, p, err))
	}
	for _, p := range c.nodes {
		must.OK(t, p.WaitReady(waittest.Patience))
		c.clients = append(c.clients, p.Client())
	}
	waittest.NoError(t, c.isPlaced)
	t.Logf("%d nodes were placed after %v", n, time.Since(began).Round(100*time.Millisecond))
	return c
}

func (c *largeCluster) isPlaced() error {
	text, err := c.clients[0].Do(c.t.Context(), "MILLRACE", "OVERVIEW").Text()
	if err != nil {
		return err
	}
	var overview struct {
		Leaders []struct {
			Slots        string
			Voters       []string
			Gives, Moves any
		}
	}
	must.OK(c.t, json.Unmarshal([]byte(text), &overview))
	for i, p := range overview.Leaders {
		if p.Gives != nil || p.Moves != nil || p.Slots != "" && len(p.Voters) != 3 {
			return fmt.Errorf("partition %d is not placed: %+v", i, p)
		}
	}
	return nil
}

// awaitService waits until every node has written to every partition.
func (c *largeCluster) awaitService() {
	c.t.Helper()
	waittest.NoError(c.t, func() error {
		return errors.Join(syncx.Map(c.clients, func(client goredis.Client) error {
			writes := client.Pipeline()
			for key := range keysPerNode * len(c.nodes) {
				writes.Incr(c.t.Context(), fmt.Sprint("probe:", key))
			}
			_, err := writes.Exec(c.t.Context())
			return err
		})...)
	})
}

// write adds entries through each node until ctx ends, and returns the acknowledged IDs by stream.
func (c *largeCluster) write(ctx context.Context) map[string][]string {
	const writersPerNode = 8
	var mu sync.Mutex
	var writers sync.WaitGroup
	acknowledged := map[string][]string{}
	for i := range writersPerNode * len(c.nodes) {
		writers.Go(func() {
			for n := i; syncx.Sleep(ctx, time.Millisecond); n++ {
				key := fmt.Sprint("s:", n%(keysPerNode*len(c.nodes)))
				if id, err := c.clients[i%len(c.nodes)].Do(ctx, "XADD", key, "*", "f", "v").Text(); err == nil {
					mu.Lock()
					acknowledged[key] = append(acknowledged[key], id)
					mu.Unlock()
				}
			}
		})
	}
	writers.Wait()
	return acknowledged
}

func (c *largeCluster) mustHave(acknowledged map[string][]string) {
	c.t.Helper()
	total := 0
	for key, ids := range acknowledged {
		entries, err := c.clients[0].XRange(c.t.Context(), key, "-", "+").Result()
		must.OK(c.t, err)
		stored := map[string]bool{}
		for _, e := range entries {
			stored[e.ID] = true
		}
		for _, id := range ids {
			if !stored[id] {
				c.t.Fatalf("entry %s of %s is lost", id, key)
			}
		}
		total += len(ids)
	}
	if total == 0 {
		c.t.Fatal("no entry was acknowledged")
	}
	c.t.Logf("all %d acknowledged entries are stored", total)
}

func TestTwentyOneNodesStart(t *testing.T) {
	node.Trial(t)
	c := newLargeCluster(t, 21, 0)
	c.awaitService()
	if log := c.nodes[0].Log(); strings.Count(log, `"step":"promote"`) > 4*2*len(c.nodes) {
		t.Errorf("the partitions have started on all nodes:\n%s", log)
	}
}

// busyLoops leaves a process of the lowest priority less than a thousandth of a core.
func busyLoops(t *testing.T, d time.Duration) {
	const perCore = 40
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var loops sync.WaitGroup
	for range perCore * runtime.NumCPU() {
		loops.Go(func() { _ = exec.CommandContext(ctx, "sh", "-c", "while :; do :; done").Run() }) // it is killed
	}
	loops.Wait()
}

// throttle stops all nodes together, for longer than a link may be silent, as an overcommitted host does.
func (c *largeCluster) throttle(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
		for _, p := range c.nodes {
			must.OK(c.t, p.Freeze())
		}
		time.Sleep(4 * time.Second)
		for _, p := range c.nodes {
			must.OK(c.t, p.Thaw())
		}
	}
}

func TestStarvedNodesRecover(t *testing.T) {
	node.Trial(t)
	for name, starve := range map[string]func(*largeCluster, time.Duration){
		"by other processes": func(c *largeCluster, d time.Duration) { busyLoops(c.t, d) },
		"by their host":      (*largeCluster).throttle,
	} {
		t.Run(name, func(t *testing.T) {
			c := newLargeCluster(t, 9, 19)
			c.awaitService()
			writing, stop := context.WithCancel(t.Context())
			defer stop()
			written := make(chan map[string][]string, 1)
			go func() { written <- c.write(writing) }()
			starve(c, time.Minute)
			ended := time.Now()
			c.awaitService()
			t.Logf("all nodes had served all partitions %v after the end", time.Since(ended).Round(100*time.Millisecond))
			time.Sleep(10 * time.Second) // an interruption is judged after its end
			stop()
			c.mustHave(<-written)
			for i, p := range c.nodes {
				if n := strings.Count(p.Log(), "on probation"); n > 0 {
					t.Errorf("node %d has started %d probations:\n%s", i, n, p.Log())
				}
			}
		})
	}
}
