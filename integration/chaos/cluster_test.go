package chaos

import (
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
	"github.com/millrace-io/millrace/internal/ports"
	"github.com/millrace-io/millrace/internal/waittest"
)

// lookIn is how long the test waits for a node's view of the cluster, as the node may be frozen.
const lookIn = 2 * time.Second

// minForSpare is the smallest cluster to which a further node is added and removed again.
const minForSpare = 3

// cluster has the nodes of a run. Its methods may be called from any goroutine.
type cluster struct {
	moves   bool // its partitions split, merge and move
	t       *testing.T
	hurt    bool   // the nodes' disks fail when the test orders it
	program string // the program that its nodes run at first
	net     *faultnet.Network
	members []*member
	spare   *member       // a further node that joins and leaves; nil in small clusters
	timeout time.Duration // how long clients wait for a reply
}

// newCluster starts n nodes with their folders under dir. args are settings for all of them.
func newCluster(t *testing.T, dir string, n int, args ...string) *cluster {
	t.Helper()
	return newClusterOf(t, node.Program(t), dir, n, args...)
}

// newClusterOf is newCluster with another program.
func newClusterOf(t *testing.T, program, dir string, n int, args ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, net: faultnet.New(), timeout: opTimeout, program: program}
	c.begin(dir, n, args)
	return c
}

// newHurtCluster is newCluster with nodes whose disks fail when the test orders it. Their log
// segments are small, so that they soon notice a full disk.
func newHurtCluster(t *testing.T, dir string, n int) *cluster {
	t.Helper()
	c := &cluster{t: t, net: faultnet.New(), hurt: true, timeout: opTimeout}
	c.begin(dir, n, []string{"--log-segment-bytes", "2mb"})
	return c
}

func (c *cluster) begin(dir string, n int, args []string) {
	t := c.t
	t.Helper()
	t.Cleanup(c.close)
	for i := range n {
		c.members = append(c.members, c.newMember(i, filepath.Join(dir, fmt.Sprint("node", i)), n > 1, args))
	}
	if n >= minForSpare {
		c.spare = c.newMember(n, filepath.Join(dir, fmt.Sprint("node", n)), true, args)
	}
	for i, m := range c.everybody() {
		if i > 0 {
			m.join = c.others(m)
		}
	}
	for _, m := range c.members { // one after the other: the first begins the cluster, the others join it
		if err := m.start(); err != nil {
			t.Fatal(err)
		}
	}
	c.members[0].join = c.others(c.members[0]) // the first node needs them when it comes back without its folder
	for i := 0; n > 1 && i < n; i++ {
		if err := c.votes(c.members[i]); err != nil {
			t.Fatal(err)
		}
	}
}

func (c *cluster) newMember(i int, dir string, clustered bool, args []string) *member {
	c.t.Helper()
	m := &member{number: i, dir: dir, addr: lastingAddr(c.t), httpAddr: lastingAddr(c.t), hurt: c.hurt, program: c.program}
	m.args = []string{"--addr", m.addr, "--http-addr", m.httpAddr, "--enable-debug-command", "local", "--log-segment-bytes", "4mb", "--snapshot-log-bytes", "8mb",
		"--partitions", strconv.Itoa(*parts)}
	m.args = append(m.args, args...)
	if !clustered {
		return m
	}
	m.clusterAddr = lastingAddr(c.t)
	var err error
	if m.proxy, err = c.net.Listen(m.clusterAddr); err != nil {
		c.t.Fatal(err)
	}
	m.args = append(m.args, "--cluster-addr", m.clusterAddr, "--cluster-advertise", m.proxy.Addr(), "--cluster-secret", "chaos")
	return m
}

// everybody returns all nodes, the spare one last.
func (c *cluster) everybody() []*member {
	if c.spare == nil {
		return c.members
	}
	return append(slices.Clone(c.members), c.spare)
}

// others returns the addresses of all permanent nodes except but.
func (c *cluster) others(but *member) (addrs []string) {
	for _, m := range c.members {
		if m != but && m.proxy != nil {
			addrs = append(addrs, m.proxy.Addr())
		}
	}
	return addrs
}

// lastingAddr returns an address that stays free while its node is down.
func lastingAddr(t *testing.T) string {
	t.Helper()
	addr, err := ports.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// heal ends all faults: after it the network is whole and all nodes are up. The nodes that were
// down start together, as one of them alone may not get ready.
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

// leader returns the number of the node that leads a random partition, according to the nodes.
// If none leads, it returns a random node.
func (c *cluster) leader(rng *rand.Rand) int {
	node, _ := c.leaderOrAny(rng)
	return node
}

// awaitLeader is leader for a test that needs a real one.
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
	partition := any(int64(rng.IntN(*parts)))
	for i := range c.members {
		client := c.clientFor((random+i)%len(c.members), lookIn)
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

// client returns a client of one node, with one connection. It never sends a command twice.
func (c *cluster) client(i int) *redis.Client { return c.clientFor(i, c.timeout) }

// patient returns a client for orders that are answered only when they are done.
func (c *cluster) patient(i int) *redis.Client { return c.clientFor(i, joinIn) }

func (c *cluster) clientFor(i int, reply time.Duration) *redis.Client {
	return redis.NewClient(c.options(i, reply))
}

func (c *cluster) options(i int, reply time.Duration) *redis.Options {
	return &redis.Options{
		Addr: c.members[i].addr, MaxRetries: -1, PoolSize: 1, DialerRetries: 1, DialTimeout: time.Second,
		ReadTimeout: reply, WriteTimeout: c.timeout, ContextTimeoutEnabled: true,
	}
}

// pause lets some time pass, unless it is stopped.
func (c *cluster) pause(rng *rand.Rand, stop <-chan struct{}, from, to time.Duration) {
	timer := time.NewTimer(from + time.Duration(rng.Int64N(int64(max(1, to-from)))))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-stop:
	case <-c.t.Context().Done():
	}
}

// tick waits a moment before the next check. The error says that the test has ended.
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

// retire stops all nodes gracefully, at the same time.
func (c *cluster) retire() error {
	var wg sync.WaitGroup
	errs := make([]error, len(c.members))
	for i, m := range c.members {
		wg.Go(func() { errs[i] = m.stop() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// close ends all nodes and the network.
func (c *cluster) close() {
	for _, m := range c.everybody() {
		m.kill()
	}
	c.net.Close()
}

// writeLogs writes what the nodes logged last into a folder.
func (c *cluster) writeLogs(dir string) error {
	var errs []error
	for _, m := range c.everybody() {
		errs = append(errs, os.WriteFile(filepath.Join(dir, fmt.Sprintf("node%d.log", m.number)), []byte(m.log()), 0o600))
	}
	return errors.Join(errs...)
}
