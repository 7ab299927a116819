package clients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Redis Cluster clients keep using all their features while a leader is killed and restarted. No acknowledged write is lost, and all
// errors are caused by the kill.
func TestClusterRedirectUnderKill(t *testing.T) {
	redirectUnderKill(t, func(addrs []string) (clusterLibrary, error) {
		// A dead leader cannot send MOVED, so go-redis keeps dialling it until the next slot map reload, by default once a minute.
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ClusterStateReloadInterval: time.Second})
		return goRedisCluster{&goRedis{c: c}, c}, c.Ping(context.Background()).Err()
	})
}

func redirectUnderKill(t *testing.T, connect func(addrs []string) (clusterLibrary, error)) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	// The election timeout is long, so that a leader delayed by a busy machine does not trigger an election.
	c := node.NewCluster(t, "--partitions", "3", "--routing", "redirect", "--election-timeout", "3s")
	lib, err := connect(c.Addrs())
	if err != nil {
		t.Fatal(err)
	}
	defer lib.close()
	w := startRedirectWork(c, lib)
	w.more("before the kill", 20)
	lost := c.LeaderOf("jobs0")
	w.quiet.Store(false)
	c.Nodes[lost].Kill()
	w.more("without the node", 20)
	w.awaitNoErrors("without the node")
	w.more("without the node, and without errors", 20)
	w.quiet.Store(false)
	c.Start(lost)
	c.AwaitStable()
	w.awaitNoErrors("with the node")
	w.more("with the node again", 20)
	w.finish()
	c.Stop()
}

// CLUSTER SLOTS omits a node that is down, and other commands show it as failed. A node that leads a partition is shown as a master,
// and any other node as a replica.
func TestClusterRedirectShowsNodesThatAreDown(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t, "--routing", "redirect") // one partition: one master, two replicas
	leader := c.Leader()
	lost, asked := (leader+1)%3, (leader+2)%3
	client := c.Nodes[asked].Client()
	if got := fmt.Sprint(node.MustDo(t, client, "ROLE")); !strings.HasPrefix(got, "[slave 127.0.0.1 ") || !strings.Contains(got, " connected ") {
		t.Errorf("ROLE of a node that leads nothing: %s", got)
	}
	if got := fmt.Sprint(node.MustDo(t, c.Nodes[leader].Client(), "ROLE")); !strings.HasPrefix(got, "[master ") || strings.Count(got, "127.0.0.1") != 2 {
		t.Errorf("ROLE of the leader: %s", got)
	}
	info := node.MustDo(t, client, "INFO", "replication", "cluster").(string)
	for _, line := range []string{"role:slave", "master_link_status:up", "cluster_enabled:1", "cluster_state:ok", "cluster_known_nodes:3"} {
		if !strings.Contains(info, "\r\n"+line+"\r\n") {
			t.Errorf("INFO has no line %s: %s", line, info)
		}
	}
	down := c.Nodes[lost].Addr
	inSlots := func() bool {
		return strings.Contains(fmt.Sprint(node.MustDo(t, client, "CLUSTER", "SLOTS")), port(down))
	}
	if !inSlots() {
		t.Error("a replica that is up is not in CLUSTER SLOTS")
	}
	c.Nodes[lost].Kill()
	waittest.Until(t, "a dead replica leaves CLUSTER SLOTS", func() bool { return !inSlots() })
	if nodes := node.MustDo(t, client, "CLUSTER", "NODES").(string); !strings.Contains(nodes, "slave,fail ") {
		t.Errorf("CLUSTER NODES: %s", nodes)
	}
	if shards := fmt.Sprint(node.MustDo(t, client, "CLUSTER", "SHARDS")); !strings.Contains(shards, "health:fail") {
		t.Errorf("CLUSTER SHARDS: %s", shards)
	}
	c.Start(lost)
	waittest.Until(t, "it is back in CLUSTER SLOTS", inSlots)
	c.Stop()
}

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// With proxy routing, no node presents itself as a Redis Cluster node, and a command may have keys in several slots.
func TestClusterProxyLooksLikeOneServer(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "3")
	for _, m := range c.Nodes {
		if err := m.Client().MGet(t.Context(), "foo", "bar", "b").Err(); err != nil {
			t.Errorf("MGET: %v", err)
		}
		const disabled = "ERR This instance has cluster support disabled"
		for _, sub := range []string{"SLOTS", "SHARDS", "NODES", "INFO"} {
			if err := m.Client().Do(t.Context(), "CLUSTER", sub).Err(); err == nil || err.Error() != disabled {
				t.Errorf("CLUSTER %s: %v", sub, err)
			}
		}
		if role := fmt.Sprint(node.MustDo(t, m.Client(), "ROLE")); !strings.HasPrefix(role, "[master ") {
			t.Errorf("ROLE: %s", role)
		}
	}
	c.Stop()
}

// redis-cli and redis-benchmark follow redirections, also after a leader was killed.
func TestClusterRedirectTools(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	suite.Tool(t, "redis-cli")
	c := node.NewCluster(t, "--partitions", "6", "--routing", "redirect")
	rc := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
	defer rc.Close()
	for i := range 20 {
		if err := rc.Set(t.Context(), fmt.Sprint("k", i), "before", 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	redisToolsCluster(t, c.Nodes[0].Addr)
	got := node.RedisTool(t, c.Nodes[1].Server, "", "redis-cli", "--cluster", "check", c.Nodes[1].Addr)
	if !strings.Contains(got, "[OK] All nodes agree about slots configuration.") || !strings.Contains(got, "[OK] All 16384 slots covered.") {
		t.Errorf("redis-cli --cluster check: %s", got)
	}
	lost := c.Leader()
	c.Nodes[lost].Kill()
	for _, asked := range []int{(lost + 1) % 3, (lost + 2) % 3} { // a redirected client contacts both nodes
		waittest.Until(t, "all slots have a leader that is up", func() bool {
			leaders, err := c.Leaders(asked)
			return err == nil && len(leaders) == 6 && !slices.Contains(leaders, lost) && !slices.Contains(leaders, -1)
		})
	}
	redisToolsCluster(t, c.Nodes[(lost+1)%3].Addr)
	c.Start(lost)
	c.AwaitStable()
	redisToolsCluster(t, c.Nodes[lost].Addr)
	c.Stop()
}

// redisToolsCluster reads keys of all partitions from one node.
func redisToolsCluster(t *testing.T, addr string) {
	t.Helper()
	var input strings.Builder
	for i := range 20 {
		fmt.Fprintf(&input, "GET k%d\n", i)
	}
	p := &node.Server{Process: &node.Process{Addr: addr}, T: t}
	var got string
	waittest.Until(t, "redis-cli -c gets through", func() bool { // redis-cli does not wait for an election, which a busy machine may cause at any time
		got = node.RedisTool(t, p, input.String(), "redis-cli", "-c")
		return !strings.Contains(got, "CLUSTERDOWN")
	})
	if n := strings.Count(got, "before"); n != 20 {
		t.Errorf("redis-cli -c at %s finds %d of 20 keys: %s", addr, n, got)
	}
	waittest.Until(t, "redis-benchmark gets through", func() bool { // redis-benchmark exits with an error at the first election
		var err error
		got, err = node.TryRedisTool(t, p, "", "redis-benchmark", "--cluster", "-n", "300", "-t", "set,get", "-q")
		if err != nil && !strings.Contains(got, "CLUSTERDOWN") {
			t.Fatalf("redis-benchmark --cluster: %v\n%s", err, got)
		}
		return err == nil
	})
	if !strings.Contains(got, "master nodes") || !strings.Contains(got, "GET: ") || strings.Contains(got, "Error") {
		t.Errorf("redis-benchmark --cluster: %s", got)
	}
}
