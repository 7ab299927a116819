package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// probeTimeout limits the wait for a node's view of the cluster, because the node may be frozen.
const probeTimeout = 2 * time.Second

// minForSpare is the minimum cluster size at which a spare node is added and removed.
const minForSpare = 3

// cluster holds the nodes of a run. Its methods are safe for concurrent use.
type cluster struct {
	moves   bool // partitions split, merge and move during the run
	t       *testing.T
	faulty  bool   // the nodes support disk fault injection
	program string // the binary that the nodes run initially
	net     *faultnet.Network
	members []*member
	spare   *member       // an extra node that joins and leaves; nil in small clusters
	timeout time.Duration // how long clients wait for a reply

	partitions int  // at the start; 0 for the value of -partitions
	hosts      bool // each node has its own network namespace
	spread     bool // the nodes have different partitions
}

// newCluster starts n nodes with data directories under dir. args are flags for all nodes.
func newCluster(t *testing.T, dir string, n int, args ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, net: faultnet.New(), timeout: opTimeout, program: node.Program(t)}
	c.begin(dir, n, args)
	return c
}

// newFaultyCluster is like newCluster with nodes that support disk fault injection. Their log segments are small, so that they notice
// a full disk quickly.
func newFaultyCluster(t *testing.T, dir string, n int) *cluster {
	t.Helper()
	c := &cluster{t: t, net: faultnet.New(), faulty: true, timeout: opTimeout}
	c.begin(dir, n, []string{"--log-segment-bytes", "2mb"})
	return c
}

func (c *cluster) begin(dir string, n int, args []string) {
	t := c.t
	t.Helper()
	t.Cleanup(c.close)
	c.partitions = cmp.Or(c.partitions, *parts)
	for i := range n {
		c.members = append(c.members, c.newMember(i, filepath.Join(dir, fmt.Sprint("node", i)), n > 1, args))
	}
	if n >= minForSpare {
		c.spare = c.newMember(n, filepath.Join(dir, fmt.Sprint("node", n)), true, args)
	}
	for i, m := range c.allNodes() {
		if i > 0 {
			m.join = c.others(m)
		}
	}
	for _, m := range c.members { // in order: the first node bootstraps the cluster, and the others join
		if err := m.start(); err != nil {
			t.Fatal(err)
		}
	}
	c.members[0].join = c.others(c.members[0]) // the first node needs these if it restarts with an empty data directory
	for i := 0; n > 1 && i < n; i++ {
		if err := c.awaitVoter(c.members[i]); err != nil {
			t.Fatal(err)
		}
	}
}

func (c *cluster) newMember(i int, dir string, clustered bool, args []string) *member {
	c.t.Helper()
	m := &member{number: i, dir: dir, addr: ports.Reserve(c.t), httpAddr: ports.Reserve(c.t), faulty: c.faulty, program: c.program}
	m.args = []string{"--addr", m.addr, "--http-addr", m.httpAddr, "--enable-debug-command", "local", "--log-segment-bytes", "4mb", "--snapshot-log-bytes", "8mb",
		"--partitions", strconv.Itoa(c.partitions)}
	m.args = append(m.args, args...)
	if !clustered {
		return m
	}
	if c.hosts {
		m.useHost()
		return m
	}
	m.clusterAddr = ports.Reserve(c.t)
	var err error
	if m.proxy, err = c.net.Listen(m.clusterAddr); err != nil {
		c.t.Fatal(err)
	}
	m.advertised = m.proxy.Addr()
	m.args = append(m.args, "--cluster-addr", m.clusterAddr, "--cluster-advertise", m.advertised, "--cluster-secret", "chaos")
	return m
}

// allNodes returns all nodes, with the spare node last.
func (c *cluster) allNodes() []*member {
	if c.spare == nil {
		return c.members
	}
	return append(slices.Clone(c.members), c.spare)
}

// others returns the addresses of all permanent nodes except the node but.
func (c *cluster) others(but *member) (addrs []string) {
	for _, m := range c.members {
		if m != but && m.advertised != "" {
			addrs = append(addrs, m.advertised)
		}
	}
	return addrs
}

// heal removes all faults: afterwards the network is fully connected and all nodes are up. Nodes that were down start concurrently,
// because a single node may not become ready without a quorum.
func (c *cluster) heal() error {
	c.net.Heal()
	var wg sync.WaitGroup
	errs := make([]error, len(c.members))
	for i, m := range c.members {
		wg.Go(func() { errs[i] = m.revive() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// leader returns the index of the node that the cluster reports as the leader of a random partition. If there is no leader, it returns
// a random node.
func (c *cluster) leader(rng *rand.Rand) int {
	node, _ := c.leaderOrAny(rng)
	return node
}

// awaitLeader is like leader, but waits until there is a leader.
func (c *cluster) awaitLeader(rng *rand.Rand) (node int) {
	c.t.Helper()
	waittest.Until(c.t, "a node leads", func() (leads bool) {
		node, leads = c.leaderOrAny(rng)
		return leads
	})
	return node
}

func (c *cluster) leaderOrAny(rng *rand.Rand) (node int, leads bool) {
	random := rng.IntN(len(c.members))
	if len(c.members) == 1 {
		return 0, true
	}
	partition := any(int64(rng.IntN(c.partitions)))
	for i := range c.members {
		client := c.clientFor((random+i)%len(c.members), probeTimeout)
		reply, err := client.Do(c.t.Context(), "MILLRACE", "NODES").Slice()
		client.Close()
		if err != nil {
			continue
		}
		for _, one := range reply {
			n, ok := one.(map[any]any)
			if leads, _ := n["leads"].([]any); !ok || !slices.Contains(leads, partition) {
				continue
			}
			if at := slices.IndexFunc(c.members, func(m *member) bool { return n["client-addr"] == m.addr }); at >= 0 {
				return c.members[at].number, true
			}
		}
	}
	return random, false
}

// client returns a single-connection client for one node. It never retries a command.
func (c *cluster) client(i int) *redis.Client { return c.clientFor(i, c.timeout) }

// adminClient returns a client with a long timeout, for admin commands that reply only on completion.
func (c *cluster) adminClient(i int) *redis.Client { return c.clientFor(i, joinTimeout) }

func (c *cluster) clientFor(i int, reply time.Duration) *redis.Client {
	return redis.NewClient(c.options(i, reply))
}

func (c *cluster) options(i int, reply time.Duration) *redis.Options {
	return &redis.Options{
		Addr: c.members[i].addr, MaxRetries: -1, PoolSize: 1, DialerRetries: 1, DialTimeout: time.Second,
		ReadTimeout: reply, WriteTimeout: c.timeout, ContextTimeoutEnabled: true,
	}
}

// pause sleeps for a random duration between from and to, or until stop is closed.
func (c *cluster) pause(rng *rand.Rand, stop <-chan struct{}, from, to time.Duration) {
	timer := time.NewTimer(from + time.Duration(rng.Int64N(int64(max(1, to-from)))))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-stop:
	case <-c.t.Context().Done():
	}
}

// tick sleeps for one poll interval. It returns an error if the test has ended.
func (c *cluster) tick() error {
	timer := time.NewTimer(50 * time.Millisecond)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.t.Context().Done():
		return c.t.Context().Err()
	}
}

// stopAll stops all nodes gracefully and concurrently.
func (c *cluster) stopAll() error {
	var wg sync.WaitGroup
	errs := make([]error, len(c.members))
	for i, m := range c.members {
		wg.Go(func() { errs[i] = m.stop() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// close terminates all nodes and the network.
func (c *cluster) close() {
	for _, m := range c.allNodes() {
		m.kill()
	}
	c.net.Close()
}

// writeLogs writes the tail of each node's log to dir.
func (c *cluster) writeLogs(dir string) error {
	var errs []error
	for _, m := range c.allNodes() {
		errs = append(errs, os.WriteFile(filepath.Join(dir, fmt.Sprintf("node%d.log", m.number)), []byte(m.log()), 0o600))
	}
	return errors.Join(errs...)
}
