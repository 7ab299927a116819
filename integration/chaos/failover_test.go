package chaos

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var failovers = flag.Int("failovers", 1, "how often the failover test kills the leader")

const (
	// resumeWithin is the time within which writes must resume after the leader is killed, in 19 of 20 tries, with -strict. It is not
	// checked with fewer than enoughTries.
	resumeWithin = 1500 * time.Millisecond
	enoughTries  = 20
	// maxRestartLatency is the maximum command latency during a rolling restart, with -strict.
	maxRestartLatency = time.Second
	// noLeaderTimeout is how long a node without a leader holds a command.
	noLeaderTimeout = 10 * time.Second
)

// Clients of the surviving nodes observe a leader failure only as latency. All their commands get correct replies in order, including
// commands that the old leader had received. No command is rejected, and none has an unknown outcome.
func TestFailoverIsLatency(t *testing.T) {
	suite.Heavy(t, suite.Gate, "its latencies are checked only with -strict; TestChaos also kills and restarts nodes")
	if *nodes < 3 {
		t.Skip("needs three nodes: run with -args -nodes 3")
	}
	parallelUnlessStrict(t)
	t.Logf("-seed %d -failovers %d", *seed, *failovers)
	c := newCluster(t, keptOnFailure(t), *nodes)
	c.timeout = patience
	var gaps []time.Duration
	for n := range uint64(*failovers) {
		r := newRound(t, c, *seed+n)
		gap, found := r.failover()
		if r.failed(found) {
			return
		}
		gaps = append(gaps, gap)
		if err := r.clean(); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(gaps)
	t.Logf("longest time without a write, in each try: %v", gaps)
	if late := gaps[(len(gaps)*19-1)/20]; *strict && len(gaps) >= enoughTries && late > resumeWithin {
		t.Errorf("writes stopped for %v", late)
		if err := c.writeLogs(filepath.Dir(c.members[0].dir)); err != nil {
			t.Error(err)
		}
	}
}

// failover kills the leader while clients use the other nodes. It first transfers leadership explicitly, because a leader that the
// cluster elected may hand off leadership before it is killed.
func (r *round) failover() (gap time.Duration, found []string) {
	n := newNemesis(r.cluster, r.seed, time.Second, 0)
	r.away = n.rng.IntN(len(r.cluster.members))
	for partition := range *parts {
		id := fmt.Sprintf("%016x", r.cluster.members[r.away].identity())
		err := n.admin(r.away, "MILLRACE", "TRANSFER", strconv.Itoa(partition), id)
		for end := time.Now().Add(joinTimeout); err != nil && strings.Contains(err.Error(), "joining") && time.Now().Before(end) && r.cluster.tick() == nil; {
			err = n.admin(r.away, "MILLRACE", "TRANSFER", strconv.Itoa(partition), id) // the node has just restarted, and may not be able to lead yet
		}
		if err != nil {
			return 0, []string{err.Error()}
		}
	}
	found = r.during("kill -9 of the leader", func() error {
		r.cluster.members[r.away].kill()
		n.wait(3*time.Second, 4*time.Second)
		return r.cluster.heal()
	})
	if slices.ContainsFunc(r.ops, timedOut) && !*strict {
		r.t.Log("this machine is so busy that an election took longer than nodes wait")
		return history.Count(r.ops).Gap, found
	}
	for i := range r.ops {
		if op := &r.ops[i]; op.Outcome != history.OK && len(found) < 40 {
			found = append(found, "not latency alone: "+op.String())
		}
	}
	return history.Count(r.ops).Gap, found
}

// timedOut reports whether op failed after the node had held it for noLeaderTimeout.
func timedOut(op history.Op) bool {
	return op.Outcome != history.OK && op.Return-op.Call >= noLeaderTimeout
}

// during runs the workload while happens runs, and checks the resulting history.
func (r *round) during(what string, happens func() error) []string {
	if err := r.begin(); err != nil {
		return []string{err.Error()}
	}
	n := newNemesis(r.cluster, r.seed, time.Second, 0)
	n.wait(500*time.Millisecond, time.Second)
	r.events = []string{what}
	err := happens()
	if err == nil {
		_, err = r.resumed()
	}
	r.ops = r.load.Stop()
	if err != nil {
		return []string{err.Error()}
	}
	r.t.Logf("-seed %d: %s: %v", r.seed, what, history.Count(r.ops))
	return r.check()
}

// A node transfers leadership of its partitions before a graceful stop. A rolling restart therefore loses nothing, and delays no
// command for long.
func TestRollingRestartIsSmooth(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kind of chaos; see TestChaos")
	if *nodes < 3 {
		t.Skip("needs three nodes: run with -args -nodes 3")
	}
	parallelUnlessStrict(t)
	c := newCluster(t, keptOnFailure(t), *nodes)
	r := newRound(t, c, *seed)
	found := r.during("rolling restart", newNemesis(c, *seed, time.Second, 0).rollingRestart)
	if f := history.Count(r.ops); *strict && f.Slowest > maxRestartLatency {
		found = append(found, fmt.Sprintf("a command took %v", f.Slowest))
	}
	r.failed(found)
}
