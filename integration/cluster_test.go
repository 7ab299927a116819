package integration

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// trio is a cluster of three nodes. Their data directories and addresses persist across process restarts.
type trio struct {
	t     *testing.T
	nodes [3]*member
}

type member struct {
	*process // nil while it is down
	addr     string
	args     []string
	dir      string
}

// serveCluster starts a three-node cluster with the given flags. It returns once all nodes have joined and each leads its preferred
// partitions.
func serveCluster(t *testing.T, args ...string) *trio {
	t.Helper()
	return serveClusterFrom(t, filepath.Join(t.TempDir(), "0"), args...)
}

// serveClusterFrom is like serveCluster with a given data directory for the first node, which may hold data. The other nodes start
// empty.
func serveClusterFrom(t *testing.T, first string, args ...string) *trio {
	t.Helper()
	c := newTrio(t, first, args...)
	c.form()
	return c
}

// newTrio assigns the directories, addresses and flags of three nodes, and starts none.
func newTrio(t *testing.T, first string, args ...string) *trio {
	t.Helper()
	c := &trio{t: t}
	dir, join := t.TempDir(), ""
	for i := range c.nodes {
		clusterAddr := ports.Reserve(t)
		m := &member{addr: ports.Reserve(t), dir: first}
		if i > 0 {
			m.dir = filepath.Join(dir, strconv.Itoa(i))
		}
		m.args = append([]string{"--addr", m.addr, "--cluster-addr", clusterAddr, "--cluster-secret", "s"}, args...)
		if i == 0 {
			join = clusterAddr
		} else {
			m.args = append(m.args, "--join", join)
		}
		c.nodes[i] = m
	}
	return c
}

// form starts the nodes for the first time, and waits until the cluster is stable.
func (tr *trio) form() {
	tr.t.Helper()
	tr.start(0) // the first node bootstraps the cluster
	var wg sync.WaitGroup
	for i := 1; i < 3; i++ {
		wg.Go(func() { tr.start(i) })
	}
	wg.Wait()
	if tr.t.Failed() {
		tr.t.FailNow()
	}
	tr.awaitStable()
	for i, m := range tr.nodes {
		if log := m.log(); strings.Contains(log, `"level":"ERROR"`) {
			tr.t.Errorf("nothing has failed, and node %d logs errors:\n%s", i, log)
		}
	}
}

// start starts a node and waits until it is ready. It may be called from any goroutine.
func (tr *trio) start(i int) {
	tr.t.Helper()
	m := tr.nodes[i]
	p, err := node.Serve(node.Program(tr.t), m.dir, m.args...)
	if err != nil {
		tr.t.Errorf("node %d: %v", i, err)
		return
	}
	tr.t.Cleanup(p.Kill)
	m.process = &process{p, tr.t}
}

// stop stops all nodes concurrently with SIGTERM.
func (tr *trio) stop() {
	tr.t.Helper()
	var wg sync.WaitGroup
	for i, m := range tr.nodes {
		wg.Go(func() {
			if err := m.Stop(); err != nil {
				tr.t.Errorf("node %d: %v", i, err)
			}
		})
	}
	wg.Wait()
}

// leaders returns the leader of each partition according to the asked node, with -1 for an unknown leader.
func (tr *trio) leaders(asked int) (leaders []int, err error) {
	client := tr.nodes[asked].client()
	defer client.Close()
	rows, err := client.Do(tr.t.Context(), "MILLRACE", "NODES").Slice()
	for _, row := range rows {
		fields := row.(map[any]any)
		for len(leaders) < len(fields["lag"].([]any)) {
			leaders = append(leaders, -1)
		}
		for _, led := range fields["leads"].([]any) {
			leaders[led.(int64)] = slices.IndexFunc(tr.nodes[:], func(m *member) bool { return fields["client-addr"] == m.addr })
		}
	}
	return leaders, err
}

// leader returns the node that leads the first partition.
func (tr *trio) leader() int {
	tr.t.Helper()
	return tr.leaderOf("") // slot 0
}

// leaderOf returns the node that leads the partition of a key.
func (tr *trio) leaderOf(key string) (i int) {
	tr.t.Helper()
	waittest.Until(tr.t, "somebody leads", func() bool {
		for asked, m := range tr.nodes {
			if m.process == nil {
				continue
			}
			leaders, err := tr.leaders(asked)
			if err != nil || len(leaders) == 0 {
				continue
			}
			i = leaders[int(keyspace.Slot([]byte(key)))*len(leaders)/keyspace.Slots]
			if i >= 0 && tr.nodes[i].process != nil {
				return true
			}
		}
		return false
	})
	return i
}

// follower returns a node that does not lead the first partition.
func (tr *trio) follower() int {
	tr.t.Helper()
	return (tr.leader() + 1) % len(tr.nodes)
}

// awaitStable waits until every node reports that all nodes are up, are voters, and lead their preferred partitions. After that,
// leadership does not move on its own.
func (tr *trio) awaitStable() {
	tr.t.Helper()
	for i, m := range tr.nodes {
		client := m.client()
		waittest.NoError(tr.t, func() error {
			if state := whyUnstable(tr.t, client); state != "" {
				return fmt.Errorf("node %d sees no settled cluster: %s", i, state)
			}
			return nil
		})
		client.Close()
	}
}

// whyUnstable returns the reason why one node does not see the cluster as stable, or "" if it does.
func whyUnstable(t *testing.T, client *redis.Client) string {
	rows, err := client.Do(t.Context(), "MILLRACE", "NODES").Slice()
	if err != nil {
		return err.Error()
	}
	if len(rows) != 3 {
		return fmt.Sprint(rows)
	}
	for i, r := range rows { // sorted by node ID
		fields, ok := r.(map[any]any)
		if !ok {
			return fmt.Sprint(rows)
		}
		ok = fields["state"] == "up" && fields["voter"] == int64(1)
		for _, lag := range fields["lag"].([]any) {
			ok = ok && lag != nil
		}
		for _, led := range fields["leads"].([]any) {
			ok = ok && int(led.(int64))%3 == i
		}
		led := len(fields["leads"].([]any))
		parts := len(fields["lag"].([]any))
		ok = ok && led == (parts+2-i)/3
		if !ok {
			return fmt.Sprint(rows)
		}
	}
	return ""
}
