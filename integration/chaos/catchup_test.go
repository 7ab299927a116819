package chaos

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var (
	behind      = flag.Int("behind", 24, "how many megabytes of log a follower has to catch up with")
	behindState = flag.Int("behind-state", 16, "how many megabytes of state they leave, and a snapshot has")
)

const (
	behindValue = 64 << 10
	behindPipe  = 8
	// behindSnapshots is the nodes' snapshot-log-bytes. logSlack is the amount by which their log may exceed it: the log also holds
	// the writes made during a snapshot, and partly filled segments.
	behindSnapshots = 8 << 20
	logSlack        = 64 << 20
	// maxCatchUpLatency is the maximum write latency, with -strict, while another node catches up.
	maxCatchUpLatency = time.Second
)

// A follower that was down catches up over a 20 MB/s link: from the log, or from a snapshot if the other nodes have truncated the log
// that it needs. The leader does not change, and write latency is unaffected.
func TestFollowerCatchesUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "its latencies are checked only with -strict; TestChaos also kills and restarts nodes")
	if *nodes < 3 {
		t.Skip("needs three nodes: run with -args -nodes 3")
	}
	parallelUnlessStrict(t)
	const never = 64 << 30
	for _, row := range []struct {
		name      string
		snapshots int
	}{{"by log", never}, {"by snapshot", behindSnapshots}} {
		t.Run(row.name, func(t *testing.T) {
			parallelUnlessStrict(t)
			c := newCluster(t, keptOnFailure(t), *nodes, "--snapshot-log-bytes", fmt.Sprint(row.snapshots))
			c.timeout = patience
			rng := rand.New(rand.NewPCG(1, 1))
			leader := c.awaitLeader(rng)
			away := (leader + 1) % len(c.members)
			c.members[away].kill()
			c.fill(leader, *behind<<20)
			if row.snapshots < never {
				c.checkLog(leader)
			}
			term := c.term(leader)
			for i := range c.members {
				c.set(i, away, faultnet.Faults{Rate: linkRate})
				c.set(away, i, faultnet.Faults{Rate: linkRate})
			}
			began := time.Now()
			slowest, err := c.writeWhile(leader, func() error { return errors.Join(c.members[away].start(), c.awaitVoter(c.members[away])) })
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("caught up with %d MB in %v, slowest write %v", *behind, time.Since(began), slowest)
			if *strict && slowest > maxCatchUpLatency {
				t.Errorf("a write took %v", slowest)
			}
			if now, then := c.leader(rng), c.term(leader); *strict && (now != leader || then != term) {
				t.Errorf("node %d led term %d before, now node %d does term %d", leader, term, now, then)
			}
			c.net.Heal()
			c.catchUp(leader, away)
			r := newRound(t, c, 0)
			if digests, same := r.awaitConverged(); !same {
				t.Errorf("the replicas differ: %v", digests)
			}
		})
	}
}

// checkLog checks the size of a node's log.
func (c *cluster) checkLog(node int) {
	c.t.Helper()
	files, err := filepath.Glob(filepath.Join(c.members[node].dir, "log", "*.seg"))
	if err != nil {
		c.t.Fatal(err)
	}
	bytes := int64(0)
	for _, f := range files {
		if info, err := os.Stat(f); err == nil { // Stat fails if the file was just deleted
			bytes += info.Size()
		}
	}
	limit := int64(max(2*behindSnapshots, *behindState<<20) + logSlack)
	c.t.Logf("%d MB of log are kept, in %d files", bytes>>20, len(files))
	if bytes > limit {
		c.t.Errorf("%d MB of log are kept in %d files, want %d at most", bytes>>20, len(files), limit>>20)
	}
}

// catchUp waits until a node has the latest write. It does not compare the nodes' states, because that would add load.
func (c *cluster) catchUp(leader, node int) {
	c.t.Helper()
	newest, there := c.client(leader), c.client(node)
	defer newest.Close()
	defer there.Close()
	if err := there.ReadOnly(c.t.Context()).Err(); err != nil {
		c.t.Fatal(err)
	}
	began := time.Now()
	for {
		want, err := newest.Get(c.t.Context(), "meanwhile").Result()
		got, failed := there.Get(c.t.Context(), "meanwhile").Result()
		switch {
		case err == nil && failed == nil && got == want:
			c.t.Logf("caught up with the writes since then in another %v", time.Since(began))
			return
		case time.Since(began) > patience:
			c.t.Fatalf("node %d has %q after %v, node %d %q (%v)", node, got, patience, leader, want, errors.Join(err, failed))
		case c.tick() != nil:
			c.t.Fatal("the test is over")
		}
	}
}

// term returns the highest term in which a node leads a partition.
func (c *cluster) term(node int) int {
	c.t.Helper()
	client := c.client(node)
	defer client.Close()
	info, err := client.Info(c.t.Context(), "cluster").Result()
	if err != nil {
		c.t.Fatal(err)
	}
	_, rest, _ := strings.Cut(info, "cluster_my_epoch:")
	line, _, _ := strings.Cut(rest, "\r\n")
	term, err := strconv.Atoi(line)
	if err != nil {
		c.t.Fatalf("no term in %q", info)
	}
	return term
}

// fill writes the given number of incompressible bytes, overwriting the same keys, so that the log grows and the state does not.
func (c *cluster) fill(through, bytes int) {
	c.t.Helper()
	client := c.client(through)
	defer client.Close()
	random := rand.NewChaCha8([32]byte{})
	keys := *behindState << 20 / behindValue
	p := client.Pipeline()
	for i := range bytes / behindValue {
		value := make([]byte, behindValue)
		_, _ = random.Read(value)
		p.Set(c.t.Context(), fmt.Sprint("filled:", i%keys), value, 0)
		if i%behindPipe == behindPipe-1 {
			if _, err := p.Exec(c.t.Context()); err != nil {
				c.t.Fatal(err)
			}
		}
	}
	if _, err := p.Exec(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// writeWhile writes through a node until do returns, and returns the maximum write latency. Every write must succeed.
func (c *cluster) writeWhile(node int, do func() error) (slowest time.Duration, err error) {
	done := make(chan error, 1) // receives the result of do
	go func() { done <- do() }()
	client := c.client(node)
	defer client.Close()
	for i := 0; ; i++ {
		select {
		case failed := <-done:
			return slowest, errors.Join(err, failed)
		default:
		}
		began := time.Now()
		if failed := client.Set(c.t.Context(), "meanwhile", i, 0).Err(); failed != nil {
			err = fmt.Errorf("write while a node catches up: %w", failed)
			_ = c.tick() // do also returns when the test ends
		}
		slowest = max(slowest, time.Since(began))
	}
}
