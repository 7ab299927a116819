package integration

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
	c := serveCluster(t, "--partitions", "3", "--routing", "redirect", "--election-timeout", "3s")
	lib, err := connect(c.addrs())
	if err != nil {
		t.Fatal(err)
	}
	defer lib.close()
	w := startRedirectWork(c, lib)
	w.more("before the kill", 20)
	lost := c.leaderOf("jobs0")
	w.quiet.Store(false)
	c.nodes[lost].kill()
	w.more("without the node", 20)
	w.awaitNoErrors("without the node")
	w.more("without the node, and without errors", 20)
	w.quiet.Store(false)
	c.start(lost)
	c.awaitStable()
	w.awaitNoErrors("with the node")
	w.more("with the node again", 20)
	w.finish()
	c.stop()
}

// addrs returns the client addresses of the nodes.
func (tr *trio) addrs() (addrs []string) {
	for _, m := range tr.nodes {
		addrs = append(addrs, m.addr)
	}
	return addrs
}

// CLUSTER SLOTS omits a node that is down, and other commands show it as failed. A node that leads a partition is shown as a master,
// and any other node as a replica.
func TestClusterRedirectShowsNodesThatAreDown(t *testing.T) {
	t.Parallel()
	c := serveCluster(t, "--routing", "redirect") // one partition: one master, two replicas
	leader := c.leader()
	lost, asked := (leader+1)%3, (leader+2)%3
	client := c.nodes[asked].client()
	if got := fmt.Sprint(mustDo(t, client, "ROLE")); !strings.HasPrefix(got, "[slave 127.0.0.1 ") || !strings.Contains(got, " connected ") {
		t.Errorf("ROLE of a node that leads nothing: %s", got)
	}
	if got := fmt.Sprint(mustDo(t, c.nodes[leader].client(), "ROLE")); !strings.HasPrefix(got, "[master ") || strings.Count(got, "127.0.0.1") != 2 {
		t.Errorf("ROLE of the leader: %s", got)
	}
	info := mustDo(t, client, "INFO", "replication", "cluster").(string)
	for _, line := range []string{"role:slave", "master_link_status:up", "cluster_enabled:1", "cluster_state:ok", "cluster_known_nodes:3"} {
		if !strings.Contains(info, "\r\n"+line+"\r\n") {
			t.Errorf("INFO has no line %s: %s", line, info)
		}
	}
	down := c.nodes[lost].addr
	inSlots := func() bool { return strings.Contains(fmt.Sprint(mustDo(t, client, "CLUSTER", "SLOTS")), port(down)) }
	if !inSlots() {
		t.Error("a replica that is up is not in CLUSTER SLOTS")
	}
	c.nodes[lost].kill()
	waittest.Until(t, "a dead replica leaves CLUSTER SLOTS", func() bool { return !inSlots() })
	if nodes := mustDo(t, client, "CLUSTER", "NODES").(string); !strings.Contains(nodes, "slave,fail ") {
		t.Errorf("CLUSTER NODES: %s", nodes)
	}
	if shards := fmt.Sprint(mustDo(t, client, "CLUSTER", "SHARDS")); !strings.Contains(shards, "health:fail") {
		t.Errorf("CLUSTER SHARDS: %s", shards)
	}
	c.start(lost)
	waittest.Until(t, "it is back in CLUSTER SLOTS", inSlots)
	c.stop()
}

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// With proxy routing, no node presents itself as a Redis Cluster node, and a command may have keys in several slots.
func TestClusterProxyLooksLikeOneServer(t *testing.T) {
	t.Parallel()
	c := serveCluster(t, "--partitions", "3")
	for _, m := range c.nodes {
		if err := m.client().MGet(t.Context(), "foo", "bar", "b").Err(); err != nil {
			t.Errorf("MGET: %v", err)
		}
		const disabled = "ERR This instance has cluster support disabled"
		for _, sub := range []string{"SLOTS", "SHARDS", "NODES", "INFO"} {
			if err := m.client().Do(t.Context(), "CLUSTER", sub).Err(); err == nil || err.Error() != disabled {
				t.Errorf("CLUSTER %s: %v", sub, err)
			}
		}
		if role := fmt.Sprint(mustDo(t, m.client(), "ROLE")); !strings.HasPrefix(role, "[master ") {
			t.Errorf("ROLE: %s", role)
		}
	}
	c.stop()
}

// redis-cli and redis-benchmark follow redirections, also after a leader was killed.
func TestClusterRedirectTools(t *testing.T) {
	trial(t)
	t.Parallel()
	suite.Tool(t, "redis-cli")
	c := serveCluster(t, "--partitions", "6", "--routing", "redirect")
	rc := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.addrs()})
	defer rc.Close()
	for i := range 20 {
		if err := rc.Set(t.Context(), fmt.Sprint("k", i), "before", 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	redisToolsCluster(t, c.nodes[0].addr)
	got := redisTool(t, c.nodes[1].process, "", "redis-cli", "--cluster", "check", c.nodes[1].addr)
	if !strings.Contains(got, "[OK] All nodes agree about slots configuration.") || !strings.Contains(got, "[OK] All 16384 slots covered.") {
		t.Errorf("redis-cli --cluster check: %s", got)
	}
	lost := c.leader()
	c.nodes[lost].kill()
	for _, asked := range []int{(lost + 1) % 3, (lost + 2) % 3} { // a redirected client contacts both nodes
		waittest.Until(t, "all slots have a leader that is up", func() bool {
			leaders, err := c.leaders(asked)
			return err == nil && len(leaders) == 6 && !slices.Contains(leaders, lost) && !slices.Contains(leaders, -1)
		})
	}
	redisToolsCluster(t, c.nodes[(lost+1)%3].addr)
	c.start(lost)
	c.awaitStable()
	redisToolsCluster(t, c.nodes[lost].addr)
	c.stop()
}

// redisToolsCluster reads keys of all partitions from one node.
func redisToolsCluster(t *testing.T, addr string) {
	t.Helper()
	var input strings.Builder
	for i := range 20 {
		fmt.Fprintf(&input, "GET k%d\n", i)
	}
	p := &process{Process: &node.Process{Addr: addr}, t: t}
	var got string
	waittest.Until(t, "redis-cli -c gets through", func() bool { // redis-cli does not wait for an election, which a busy machine may cause at any time
		got = redisTool(t, p, input.String(), "redis-cli", "-c")
		return !strings.Contains(got, "CLUSTERDOWN")
	})
	if n := strings.Count(got, "before"); n != 20 {
		t.Errorf("redis-cli -c at %s finds %d of 20 keys: %s", addr, n, got)
	}
	waittest.Until(t, "redis-benchmark gets through", func() bool { // redis-benchmark exits with an error at the first election
		var err error
		got, err = tryRedisTool(t, p, "", "redis-benchmark", "--cluster", "-n", "300", "-t", "set,get", "-q")
		if err != nil && !strings.Contains(got, "CLUSTERDOWN") {
			t.Fatalf("redis-benchmark --cluster: %v\n%s", err, got)
		}
		return err == nil
	})
	if !strings.Contains(got, "master nodes") || !strings.Contains(got, "GET: ") || strings.Contains(got, "Error") {
		t.Errorf("redis-benchmark --cluster: %s", got)
	}
}
