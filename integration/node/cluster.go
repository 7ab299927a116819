package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Cluster is a cluster of three nodes. Their data directories and addresses persist across process restarts.
type Cluster struct {
	T        *testing.T
	Nodes    [3]*Member
	Password string // the nodes' requirepass, if they have one
}

// Member is a node of a Cluster.
type Member struct {
	*Server // nil while it is down
	Addr    string
	Args    []string
	Dir     string
}

// NewCluster starts a three-node cluster with the given flags. It returns once all nodes have joined and each leads its preferred
// partitions.
func NewCluster(t *testing.T, args ...string) *Cluster {
	t.Helper()
	return NewClusterFrom(t, filepath.Join(t.TempDir(), "0"), args...)
}

// NewClusterFrom is like NewCluster with a given data directory for the first node, which may hold data. The other nodes start
// empty.
func NewClusterFrom(t *testing.T, first string, args ...string) *Cluster {
	t.Helper()
	c := PlanCluster(t, first, args...)
	c.Form()
	return c
}

// PlanCluster assigns the directories, addresses and flags of three nodes, and starts none.
func PlanCluster(t *testing.T, first string, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	dir, join := t.TempDir(), ""
	for i := range c.Nodes {
		clusterAddr := ports.Reserve(t)
		m := &Member{Addr: ports.Reserve(t), Dir: first}
		if i > 0 {
			m.Dir = filepath.Join(dir, strconv.Itoa(i))
		}
		m.Args = append([]string{"--addr", m.Addr, "--cluster-addr", clusterAddr, "--cluster-secret", "s"}, args...)
		if i == 0 {
			join = clusterAddr
		} else {
			m.Args = append(m.Args, "--join", join)
		}
		c.Nodes[i] = m
	}
	return c
}

// whyUnstable returns the reason why one node does not see the cluster as stable, or "" if it does.
func whyUnstable(t *testing.T, client goredis.Client) string {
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

// Addrs returns the client addresses of the nodes.
func (tr *Cluster) Addrs() (addrs []string) {
	for _, m := range tr.Nodes {
		addrs = append(addrs, m.Addr)
	}
	return addrs
}

// Form starts the nodes for the first time, and waits until the cluster is stable.
func (tr *Cluster) Form() {
	tr.T.Helper()
	tr.Start(0) // the first node bootstraps the cluster
	var wg sync.WaitGroup
	for i := 1; i < 3; i++ {
		wg.Go(func() { tr.Start(i) })
	}
	wg.Wait()
	if tr.T.Failed() {
		tr.T.FailNow()
	}
	tr.AwaitStable()
	for i, m := range tr.Nodes {
		if log := m.Log(); strings.Contains(log, `"level":"ERROR"`) {
			tr.T.Errorf("nothing has failed, and node %d logs errors:\n%s", i, log)
		}
	}
}

// Start starts a node and waits until it is ready. It may be called from any goroutine.
func (tr *Cluster) Start(i int) {
	tr.T.Helper()
	m := tr.Nodes[i]
	p, err := Serve(Program(tr.T), m.Dir, m.Args...)
	if err != nil {
		tr.T.Errorf("node %d: %v", i, err)
		return
	}
	tr.T.Cleanup(p.Kill)
	m.Server = &Server{p, tr.T}
}

// Stop stops all nodes concurrently with SIGTERM.
func (tr *Cluster) Stop() {
	tr.T.Helper()
	var wg sync.WaitGroup
	for i, m := range tr.Nodes {
		wg.Go(func() {
			if err := m.Stop(); err != nil {
				tr.T.Errorf("node %d: %v", i, err)
			}
		})
	}
	wg.Wait()
}

// Leaders returns the leader of each partition according to the asked node, with -1 for an unknown leader.
func (tr *Cluster) Leaders(asked int) (leaders []int, err error) {
	client := tr.Nodes[asked].ClientAs("", tr.Password)
	defer client.Close()
	rows, err := client.Do(tr.T.Context(), "MILLRACE", "NODES").Slice()
	for _, row := range rows {
		fields := row.(map[any]any)
		for len(leaders) < len(fields["lag"].([]any)) {
			leaders = append(leaders, -1)
		}
		for _, led := range fields["leads"].([]any) {
			leaders[led.(int64)] = slices.IndexFunc(tr.Nodes[:], func(m *Member) bool { return fields["client-addr"] == m.Addr })
		}
	}
	return leaders, err
}

// Leader returns the node that leads the first partition.
func (tr *Cluster) Leader() int {
	tr.T.Helper()
	return tr.LeaderOf("") // slot 0
}

// LeaderOf returns the node that leads the partition of a key.
func (tr *Cluster) LeaderOf(key string) (i int) {
	tr.T.Helper()
	waittest.Until(tr.T, "somebody leads", func() bool {
		for asked, m := range tr.Nodes {
			if m.Server == nil {
				continue
			}
			leaders, err := tr.Leaders(asked)
			if err != nil || len(leaders) == 0 {
				continue
			}
			i = leaders[int(keyspace.Slot([]byte(key)))*len(leaders)/keyspace.Slots]
			if i >= 0 && tr.Nodes[i].Server != nil {
				return true
			}
		}
		return false
	})
	return i
}

// Follower returns a node that does not lead the first partition.
func (tr *Cluster) Follower() int {
	tr.T.Helper()
	return (tr.Leader() + 1) % len(tr.Nodes)
}

// AwaitStable waits until every node reports that all nodes are up, are voters, and lead their preferred partitions. After that,
// no automatic leadership transfer occurs.
func (tr *Cluster) AwaitStable() {
	tr.T.Helper()
	for i, m := range tr.Nodes {
		client := m.ClientAs("", tr.Password)
		waittest.NoError(tr.T, func() error {
			if state := whyUnstable(tr.T, client); state != "" {
				return fmt.Errorf("node %d sees no settled cluster: %s", i, state)
			}
			return nil
		})
		client.Close()
	}
}
