package migrate

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// quickSync holds the flags that make a Redis serve a new replica immediately, and allow partial resynchronization.
var quickSync = []string{"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb"}

// startReplicated starts a master, and a replica that is in sync with it.
func startReplicated(t *testing.T, program string, args ...string) (master, replica string) {
	args = append(args, quickSync...)
	master = redistest.Serve(t, program, args...)
	replica = redistest.Serve(t, program, append(args, "--replicaof", "127.0.0.1", node.PortOf(master))...)
	node.WaitForInfo(t, replica, "master_link_status:up")
	return master, replica
}

// sentinelSetup is a master with a replica and one Sentinel.
type sentinelSetup struct {
	t                         *testing.T
	master, replica, sentinel string
}

func startSentinel(t *testing.T, program string, args ...string) *sentinelSetup {
	s := &sentinelSetup{t: t}
	s.master, s.replica = startReplicated(t, program, args...)
	s.sentinel = monitor(t, program, s.master)
	return s
}

// monitor starts a Sentinel for a master, and returns its address.
func monitor(t *testing.T, program, master string) string {
	addr, _ := redistest.ServeConfig(t, program, "sentinel monitor mymaster 127.0.0.1 "+node.PortOf(master)+" 1", "--sentinel")
	return addr
}

// failOver makes the Sentinel promote the replica, and returns its address.
func (s *sentinelSetup) failOver() string {
	node.MustDo(s.t, node.PlainClient(s.t, s.master), "PING")
	c := node.PlainClient(s.t, s.sentinel)
	waittest.Until(s.t, "the Sentinel can promote the replica", func() bool {
		err := c.Do(s.t.Context(), "SENTINEL", "FAILOVER", "mymaster").Err()
		if err != nil && !strings.HasPrefix(err.Error(), "NOGOODSLAVE") {
			s.t.Fatal(err)
		}
		return err == nil
	})
	s.master, s.replica = s.replica, s.master
	node.WaitForInfo(s.t, s.master, "role:master")
	return s.master
}

// clusterSetup is a Redis Cluster of three masters, the first of which has a replica.
type clusterSetup struct {
	masters []string
	replica string
	client  *redis.ClusterClient
}

func startRedisCluster(t *testing.T, program string) *clusterSetup {
	s := new(clusterSetup)
	var nodes []goredis.Client
	for i := range 4 {
		bus := node.PortOf(ports.Reserve(t))
		addr := redistest.Serve(t, program, append([]string{"--cluster-enabled", "yes", "--cluster-port", bus}, quickSync...)...)
		c := node.PlainClient(t, addr)
		for _, other := range nodes {
			node.MustDo(t, other, "CLUSTER", "MEET", "127.0.0.1", node.PortOf(addr), bus)
		}
		nodes, s.replica = append(nodes, c), addr
		if i < 3 {
			node.MustDo(t, c, "CLUSTER", "ADDSLOTSRANGE", i*16384/3, (i+1)*16384/3-1)
			s.masters = append(s.masters, addr)
		}
	}
	for _, c := range nodes {
		waittest.Until(t, "the cluster is formed", func() bool {
			return strings.Contains(c.ClusterInfo(t.Context()).Val(), "cluster_state:ok") && strings.Count(c.ClusterNodes(t.Context()).Val(), "master") == len(nodes)
		})
	}
	node.MustDo(t, nodes[3], "CLUSTER", "REPLICATE", node.MustDo(t, nodes[0], "CLUSTER", "MYID"))
	node.WaitForInfo(t, s.replica, "master_link_status:up")
	for _, c := range nodes {
		waittest.Until(t, "each node knows the replica", func() bool { return strings.Contains(c.ClusterNodes(t.Context()).Val(), "slave") })
	}
	s.client = redis.NewClusterClient(&redis.ClusterOptions{Addrs: slices.Clone(s.masters), Protocol: 2, ReadTimeout: waittest.Patience})
	t.Cleanup(func() { _ = s.client.Close() })
	for _, c := range nodes[:3] {
		node.MustDo(t, c, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	}
	for i := range 100 {
		node.MustDo(t, s.client, "SET", fmt.Sprint("key", i), i, "EX", 3600+i)
	}
	return s
}

// equals compares all keys of the masters with a node.
func (s *clusterSetup) equals(t *testing.T, target goredis.Client) {
	t.Helper()
	keys := int64(0)
	for _, addr := range s.masters {
		master := node.PlainClient(t, addr)
		for _, name := range master.Keys(t.Context(), "*").Val() {
			keys++
			sameKey(t, master, target, name)
		}
	}
	if got := target.DBSize(t.Context()).Val(); got != keys || keys == 0 {
		t.Errorf("the node has %d keys, the cluster %d", got, keys)
	}
}

func refusesWrites(t *testing.T, addr string) {
	t.Helper()
	if err := node.PlainClient(t, addr).Del(t.Context(), "b").Err(); !isFenced(err) { // b is in the first third of the slots
		t.Errorf("a write to %s gets %v", addr, err)
	}
}

// The import follows all masters through a failover and a slot migration, and cuts them all over together.
func TestImportFollowsARedisCluster(t *testing.T) {
	suite.Heavy(t, suite.Trials, "it takes ten seconds; TestClusterMigrationSessionRuns also imports a Redis Cluster")
	t.Parallel()
	s := startRedisCluster(t, redistest.Program(t))
	i := startImport(t, node.NewServer(t, t.TempDir(), "--partitions", "2"), "--from", s.replica)
	i.said.waitFor("has caught up")
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; t.Context().Err() == nil && !isFenced(s.client.RPush(t.Context(), fmt.Sprint("list", n%50), n).Err()); n++ {
		}
	})
	node.MustDo(t, node.PlainClient(t, s.replica), "CLUSTER", "FAILOVER")
	node.WaitForInfo(t, s.replica, "role:master")
	s.masters[0], s.replica = s.replica, s.masters[0]
	i.said.waitFor("Restarting")
	for _, addr := range s.masters {
		node.WaitForInfo(t, addr, "port=0,state=online")
	}
	s.moveSlot(t, "key1")
	i.said.waitFor("Restarting")
	node.WaitForInfo(t, s.replica, "master_link_status:up")
	i.orderSwitch()
	if out := i.succeeds(); !strings.Contains(out, "Migration complete") {
		t.Error(out)
	}
	writer.Wait()
	s.equals(t, node.PlainClient(t, i.node.Addr))
	node.MustDo(t, node.PlainClient(t, s.replica), "CLUSTER", "FAILOVER", "TAKEOVER")
	refusesWrites(t, s.replica)
}

// moveSlot moves the slot of a key from the second master to the third one.
func (s *clusterSetup) moveSlot(t *testing.T, key string) {
	to, from := node.PlainClient(t, s.masters[2]), node.PlainClient(t, s.masters[1])
	slot, toID := node.MustDo(t, from, "CLUSTER", "KEYSLOT", key), node.MustDo(t, to, "CLUSTER", "MYID")
	node.MustDo(t, to, "CLUSTER", "SETSLOT", slot, "IMPORTING", node.MustDo(t, from, "CLUSTER", "MYID"))
	node.MustDo(t, from, "CLUSTER", "SETSLOT", slot, "MIGRATING", toID)
	if out, err := node.RunProgram(t, "import", "--from", s.masters[0], "--dry-run"); err == nil || !strings.Contains(out, "migrating a slot") {
		t.Errorf("a dry run during the resharding: %v: %s", err, out)
	}
	node.MustDo(t, from, "MIGRATE", "127.0.0.1", node.PortOf(s.masters[2]), key, 0, waittest.Patience.Milliseconds())
	for _, c := range []goredis.Client{to, from, node.PlainClient(t, s.masters[0])} {
		node.MustDo(t, c, "CLUSTER", "SETSLOT", slot, "NODE", toID)
	}
}

// The dumps of all masters can be imported into one node, although each contains the same function library.
func TestImportOfTwoDumpsWithOneLibrary(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFromARedis covers RDB files")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	for n, body := range []int{1, 1, 2} {
		dir := t.TempDir()
		old := node.PlainClient(t, redistest.Start(t, "--dir", dir))
		node.MustDo(t, old, "FUNCTION", "LOAD", fmt.Sprintf("#!lua name=lib\nredis.register_function('f', function() return %d end)", body))
		node.MustDo(t, old, "SET", n, n)
		node.MustDo(t, old, "SAVE")
		if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", p.Addr); (err != nil) != (body == 2) {
			t.Errorf("dump %d: %v: %s", n, err, out)
		}
	}
	if keys := p.Client().DBSize(t.Context()).Val(); keys != 2 {
		t.Errorf("the node has %d keys; the dump with another library must write none", keys)
	}
}

// After a failover, the new master accepts writes that the fence would not stop. The old master may not know about the failover yet.
func TestImportFailsAfterAFailoverWithoutSentinel(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a failover takes seconds; TestSentinelMigrationSessionRuns has one")
	t.Parallel()
	for _, oldKnows := range []bool{true, false} {
		t.Run(fmt.Sprint("oldKnows=", oldKnows), func(t *testing.T) {
			t.Parallel()
			master, replica := startReplicated(t, redistest.Program(t))
			fillRedis(t, node.PlainClient(t, master))
			i := startImport(t, node.NewServer(t, t.TempDir()), "--from", "redis://"+master+"/0")
			i.said.waitFor("has caught up")
			if oldKnows {
				node.MustDo(t, node.PlainClient(t, master), "FAILOVER")
			} else {
				node.MustDo(t, node.PlainClient(t, replica), "REPLICAOF", "NO", "ONE")
			}
			node.WaitForInfo(t, replica, "role:master")
			i.orderSwitch()
			i.fails(replica, "the node is empty again")
			node.MustDo(t, node.PlainClient(t, replica), "SET", "string", "new")
		})
	}
}

func TestImportExplainsHowToReplaceSentinels(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case with Sentinel; see TestSentinelMigrationSessionRuns")
	t.Parallel()
	program := redistest.Program(t)
	master, p := redistest.Serve(t, program, quickSync...), node.NewServer(t, t.TempDir())
	sentinel, c := monitor(t, program, master), node.PlainClient(t, master)
	waittest.Until(t, "the Sentinel has subscribed", func() bool { return len(c.PubSubChannels(t.Context(), "__sentinel__:*").Val()) > 0 })
	node.Prints(t, `sentinel-name to "mymaster"`, "import", "--addr", p.Addr, "--from", sentinel, "--dry-run")
	node.Prints(t, "sentinel-name to the name of your master", "import", "--addr", p.Addr, "--from", master, "--switch")
}

// A failover persists the fence in the configuration file. If it stayed there, Redis would reject all writes after its next restart.
func TestUndoFenceRewritesTheFileOfAMonitoredServer(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case with Sentinel; see TestSentinelMigrationSessionRuns")
	t.Parallel()
	program := redistest.Program(t)
	addr, file := redistest.ServeConfig(t, program, "min-replicas-to-write 1000000")
	node.Prints(t, "accepts writes.", "import", "--from", monitor(t, program, addr), "--undo-fence")
	if saved, err := os.ReadFile(file); err != nil || strings.Contains(string(saved), "min-replicas-to-write 1000000") {
		t.Errorf("%v: %s", err, saved)
	}
}

// When the fenced master is stopped, its replica may be promoted. It must not accept writes either.
func TestImportFencesReplicas(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a failover takes seconds; TestSentinelMigrationSessionRuns has one")
	t.Parallel()
	master, replica := startReplicated(t, redistest.Program(t))
	fillRedis(t, node.PlainClient(t, master))
	startImport(t, node.NewServer(t, t.TempDir()), "--from", master, "--switch").succeeds()
	node.MustDo(t, node.PlainClient(t, master), "FAILOVER")
	node.WaitForInfo(t, replica, "role:master")
	node.WaitForInfo(t, master, "master_link_status:up")
	refusesWrites(t, replica)
	node.Prints(t, "cannot be combined", "import", "--from", master, "--undo-fence", "--dry-run")
	refusesWrites(t, replica)
	node.Prints(t, "accepts writes.", "import", "--from", master, "--undo-fence")
	node.MustDo(t, node.PlainClient(t, replica), "SET", "string", "new")
}

// A replica does not respond while it applies a slow command.
func TestImportWaitsForABusyReplica(t *testing.T) {
	suite.Heavy(t, suite.Gate, "it waits for four seconds")
	t.Parallel()
	master, replica := startReplicated(t, redistest.Program(t))
	fillRedis(t, node.PlainClient(t, master))
	target := node.NewServer(t, t.TempDir())
	node.MustDo(t, node.PlainClient(t, replica), "CLIENT", "PAUSE", 4000, "ALL")
	startImport(t, target, "--from", master, "--switch").succeeds()
	refusesWrites(t, master)
}
