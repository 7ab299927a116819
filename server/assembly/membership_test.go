package assembly

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

// clustered makes a node a member of the cluster of by, or of a new cluster if by is nil.
func clustered(by *process) func(*config.Config) {
	return func(c *config.Config) {
		servertest.Clustered(c)
		if by != nil {
			c.Join = by.bootstrap.Listener.Addr().String()
		}
	}
}

// threeNodes starts a cluster of three nodes, and waits until it is settled. It returns the nodes
// and their disks.
func threeNodes(t *testing.T, settings ...func(*config.Config)) (nodes []*process, disks []*vfs.Mem) {
	t.Helper()
	for i := range 3 {
		var by *process
		if i > 0 {
			by = nodes[0]
		}
		disks = append(disks, newDisk())
		nodes = append(nodes, start(t, disks[i], append(settings, clustered(by))...))
	}
	for _, p := range nodes {
		waittest.Until(t, "all are voters", func() bool { return p.votersEverywhere(3) })
	}
	return nodes, disks
}

func (p *process) votersEverywhere(count int) bool {
	s := p.membership.Cluster.Meta.State()
	if len(s.Nodes()) != count {
		return false
	}
	for _, n := range s.Nodes() {
		if n.Phase != meta.Member || n.Client == "" {
			return false
		}
	}
	for _, pt := range p.partitions.All() {
		if members, err := pt.Members(); err != nil || len(members) != count {
			return false
		}
	}
	return true
}

func TestThreeNodesAreOneServer(t *testing.T) {
	t.Parallel()
	nodes, _ := threeNodes(t)
	var clients []*servertest.Client
	for _, p := range nodes {
		clients = append(clients, dial(t, p))
	}
	for i := range 9 {
		clients[i%3].Must(t, fmt.Sprintf("XADD s%d 1-0 f v", i))
		if n := clients[(i+1)%3].Must(t, fmt.Sprintf("XLEN s%d", i)); n != int64(1) {
			t.Errorf("stream s%d has %v entries on another node", i, n)
		}
	}
	t.Run("copies", func(t *testing.T) {
		waittest.Until(t, "WAIT counts the other voter that has what was acknowledged", func() bool { return clients[1].Must(t, "WAIT 1 100") == int64(1) })
		if reply := fmt.Sprint(clients[1].Must(t, "WAITAOF 1 1 100")); reply != "[1 1]" {
			t.Errorf("WAITAOF: %s", reply)
		}
		waittest.Until(t, "ROLE lists the others", func() bool { return len(clients[1].Must(t, "ROLE").([]any)[2].([]any)) == 2 })
		if info := fmt.Sprint(clients[1].Must(t, "INFO replication")); !strings.Contains(info, "connected_slaves:2\r\nslave0:ip=127.0.0.1,port=") || !strings.Contains(info, "\r\nreplicas_differ:0\r\n") {
			t.Errorf("INFO: %s", info)
		}
	})
	t.Run("publish", func(t *testing.T) {
		sub := dial(t, nodes[1])
		sub.Must(t, "SUBSCRIBE ch")
		got := make(chan string, 1)
		go func() {
			m, err := sub.Next()
			got <- fmt.Sprint(m, err)
		}()
		var message string
		waittest.Until(t, "a message comes", func() bool { // publish again each time, as the link may be down for the moment
			clients[2].Must(t, "PUBLISH ch hello")
			select {
			case message = <-got:
				return true
			default:
				return false
			}
		})
		if message != "[message ch hello] <nil>" {
			t.Error(message)
		}
	})
	t.Run("unblock", func(t *testing.T) {
		waits := dial(t, nodes[1])
		id := waits.Must(t, "CLIENT ID").(int64)
		if id>>38 != 1 {
			t.Errorf("client %d is not of the second node", id)
		}
		must.OK(t, waits.SendLines("XREAD BLOCK 0 STREAMS nothing $"))
		waittest.Until(t, "it waits", func() bool { return nodes[1].partitions.Stats.Blocked().Requests == 1 })
		if n := clients[2].Must(t, fmt.Sprintf("CLIENT UNBLOCK %d ERROR", id)); n != int64(1) {
			t.Errorf("unblocked %v", n)
		}
		if reply, err := waits.Next(); err != nil || !strings.HasPrefix(fmt.Sprint(reply), "UNBLOCKED") {
			t.Errorf("%v, %v", reply, err)
		}
	})
	t.Run("topology", func(t *testing.T) {
		waittest.Until(t, "two nodes lead, and all have an address", func() bool {
			topology, leads := nodes[0].cluster.Topology(), 0
			for _, n := range topology.Nodes {
				if n.Client.Port == 0 {
					return false
				}
				leads += min(len(topology.Leads(n.ID)), 1)
			}
			return len(topology.Nodes) == 3 && leads == 2 && topology.Partitions[0].Slots[0].Last == 8191 && topology.Partitions[1].Slots[0].First == 8192
		})
	})
	t.Run("figures", func(t *testing.T) {
		waittest.Until(t, "the leaders know how far the others are", func() bool {
			for i, c := range clients { // two of them are not on the node that leads the stream's partition
				c.Must(t, fmt.Sprintf("XADD figures * from %d", i))
			}
			forwarded, known := uint64(0), 0
			for _, p := range nodes {
				for i, of := range p.collector.Stats(stats.OfPartitions).Partitions {
					if of.Elections == 0 || !of.Leads && len(of.Replicas) > 0 {
						t.Fatalf("partition %d: %+v", i, of)
					}
					forwarded += of.Forwarded
					known += len(of.Replicas)
				}
			}
			return forwarded >= 6 && known == 4
		})
	})
}

// A node that is removed while its clients write serves them to the end, and ends with an error
// that says why. Its directory can't be used any more; with an empty directory the node joins again.
func TestRemovedNodeEndsAndIsReplaced(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t)
	c := dial(t, nodes[0])
	c.Must(t, "XADD s 1-0 f v")
	id := meta.FormatID(nodes[0].start.origin.Node)
	remaining, reply := dial(t, nodes[1]), ""
	waittest.Until(t, "the cluster knows that the other two keep up", func() bool {
		reply = fmt.Sprint(remaining.Do(t, "MILLRACE REMOVE "+id))
		return !strings.Contains(reply, "unknown replication lag")
	})
	if reply != "OK" {
		t.Fatalf("MILLRACE REMOVE: %s", reply)
	}
	if err := nodes[0].wait(t); EndingOf(err) != Removed || !strings.Contains(err.Error(), id) {
		t.Errorf("ended with %v", err)
	}
	waittest.Until(t, "two are left", func() bool { return nodes[1].votersEverywhere(2) && nodes[2].votersEverywhere(2) })
	stale := launch(t, disks[0], servertest.Config(clustered(nil)))
	if err := stale.wait(t); EndingOf(err) != Removed {
		t.Errorf("the stale directory started: %v", err)
	}
	fresh := start(t, newDisk(), clustered(nodes[2]))
	waittest.Until(t, "three are there", func() bool { return nodes[1].votersEverywhere(3) })
	if n := dial(t, fresh).Must(t, "XLEN s"); n != int64(1) {
		t.Errorf("the new node has %v entries", n)
	}
}

// A node on its own that gets a cluster-addr begins a cluster with its data. It does not start
// without cluster-addr after that.
func TestNodeOnItsOwnBeginsACluster(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "XADD s 1-0 f v")
	must.OK(t, p.stop(t))
	p = start(t, disk, clustered(nil), func(c *config.Config) { c.Partitions = 1 })
	second := start(t, newDisk(), clustered(p))
	if n := dial(t, second).Must(t, "XLEN s"); n != int64(1) {
		t.Errorf("the second node has %v entries", n)
	}
	// The cluster has the highest level from the start, as the directory had it before. So an older
	// node that wants to join is refused.
	if got, want := fmt.Sprint(dial(t, second).Must(t, "MILLRACE LEVEL")), fmt.Sprintf("[level %d ", p.outside.Table.Level()); !strings.HasPrefix(got, want) {
		t.Errorf("the cluster's level: %s, want %s", got, want)
	}
	waittest.Until(t, "both are voters", func() bool { return p.votersEverywhere(2) && second.votersEverywhere(2) })
	must.OK(t, p.stop(t))
	alone := launch(t, disk, servertest.Config())
	if err := alone.wait(t); err == nil || !strings.Contains(err.Error(), "cluster-addr must be set") {
		t.Errorf("a member started without cluster-addr: %v", err)
	}
}

// The state of replicas must not depend on the settings of their nodes. A node that joins takes the
// cluster's number of databases, and shows the partition settings of its state, whichever node has
// changed them.
func TestNodesAgreeOnWhatTheStateDependsOn(t *testing.T) {
	t.Parallel()
	with := func(databases int, entries int64) func(*config.Config) {
		return func(c *config.Config) { c.Databases, c.StreamNodeMaxEntries = databases, entries }
	}
	first := start(t, newDisk(), clustered(nil), with(4, 50))
	disk := newDisk()
	second := start(t, disk, clustered(first), with(16, 60))
	c := dial(t, second)
	if reply := fmt.Sprint(c.Must(t, "CONFIG GET databases")); reply != "[databases 4]" {
		t.Errorf("the second node has %s", reply)
	}
	if reply := fmt.Sprint(c.Do(t, "SELECT 5")); !strings.Contains(reply, "out of range") {
		t.Errorf("SELECT 5: %v", reply)
	}
	shows := func(c *servertest.Client, entries string) func() bool {
		return func() bool {
			return fmt.Sprint(c.Must(t, "CONFIG GET stream-node-max-entries")) == "[stream-node-max-entries "+entries+"]"
		}
	}
	if !shows(c, "50")() {
		t.Error("the second node shows settings of its own")
	}
	c.Must(t, "CONFIG SET stream-node-max-entries 70")
	waittest.Until(t, "the first node shows what was set on the second", shows(dial(t, first), "70"))
	waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) && second.votersEverywhere(2) })
	must.OK(t, second.stop(t))
	// The other node must be up, as one of two nodes is no majority.
	again := start(t, disk, clustered(nil), with(32, 60))
	c = dial(t, again)
	if reply := fmt.Sprint(c.Must(t, "CONFIG GET databases")); reply != "[databases 4]" || !shows(c, "70")() {
		t.Errorf("started again it has %s", reply)
	}
}

// A node with data does not join another cluster, and its directory stays unchanged. Otherwise an
// operator who wanted one cluster could end up with two.
func TestNodeWithDataDoesNotJoin(t *testing.T) {
	t.Parallel()
	first := start(t, newDisk(), clustered(nil))
	disk := newDisk()
	p := start(t, disk, func(c *config.Config) { c.Partitions = 2 })
	dial(t, p).Must(t, "XADD s 1-0 f v")
	must.OK(t, p.stop(t))
	joins := launch(t, disk, servertest.Config(clustered(first)))
	if err := joins.wait(t); !errors.Is(err, cluster.ErrHasData) {
		t.Errorf("it ended with %v", err)
	}
	if n := dial(t, start(t, disk)).Must(t, "XLEN s"); n != int64(1) {
		t.Errorf("on its own again it has %v entries", n)
	}
}

// The directory of a node that joins has its peers before it has its identity. So it is never taken
// for that of a node that begins a cluster.
func TestJoinerIsKnownByItsDirectory(t *testing.T) {
	first := start(t, newDisk(), clustered(nil))
	for step := range 14 {
		disk := newDisk()
		hook, _ := vfs.StopAfter(step)
		died := launch(t, vfs.WithFaults(disk, hook), servertest.Config(clustered(first)))
		if err := died.wait(t); err == nil {
			t.Fatalf("step %d: it did not die", step)
		}
		after := disk.KillProcess()
		_, err := after.Stat(filepath.Join(servertest.DataDir, "node.json"))
		if err != nil {
			continue // without an identity the next start joins anew
		}
		peers, err := cluster.LoadPeers(after, servertest.DataDir)
		if err != nil || peers == nil || peers.Cluster != first.disk.DataDir.Node().ClusterID {
			t.Errorf("step %d: an identity without peers: %v, %v", step, peers, err)
		}
	}
}

// A member of a cluster must not acknowledge a change that it could lose in a crash.
func TestFsyncOfAMemberStaysAlways(t *testing.T) {
	c := dial(t, start(t, newDisk(), clustered(nil)))
	for _, value := range []string{"everysec", "no"} {
		reply := fmt.Sprint(c.Do(t, "CONFIG SET appendfsync "+value))
		if !strings.Contains(reply, "'appendfsync') - must be \"always\" in a cluster") {
			t.Errorf("CONFIG SET appendfsync %s: %s", value, reply)
		}
	}
	if v := fmt.Sprint(c.Must(t, "CONFIG GET appendfsync")); !strings.Contains(v, "always") {
		t.Errorf("appendfsync is %s", v)
	}
}

// No order ends a majority: what would is refused before anything has changed. When an order and a failure meet, the node that
// leaves votes until the others can do without it, and the removal can be taken back.
func TestNoOrderEndsAMajority(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t)
	c, second := dial(t, nodes[0]), nodes[1].id()
	c.Must(t, "MILLRACE UPGRADE")
	nodes[2].stop(t)
	waittest.Until(t, "the first node has noticed the closed link", func() bool { return strings.Contains(fmt.Sprint(c.Must(t, "MILLRACE NODES")), "down") })
	before := nodes[0].membership.Cluster.Meta.State().Version()
	for _, order := range []string{"REMOVE " + nodes[0].id(), "REMOVE " + second, "TRANSFER " + nodes[2].id()} {
		if reply := fmt.Sprint(c.Do(t, "MILLRACE "+order)); !strings.Contains(reply, "is down") {
			t.Errorf("%s: %s", order, reply)
		}
	}
	if after := nodes[0].membership.Cluster.Meta.State().Version(); after != before {
		t.Errorf("refused orders have changed the cluster")
	}
	if err := nodes[0].membership.Cluster.Meta.Remove(t.Context(), nodes[1].start.origin.Node); err != nil { // as if the third had died just now
		t.Fatal(err)
	}
	waittest.Until(t, "the second node serves no clients", func() bool { return !dials(nodes[1].addr) })
	c.Must(t, "SET k v")
	c.Must(t, "MILLRACE KEEP "+second)
	if err := nodes[1].wait(t); !errors.Is(err, errKept) {
		t.Fatalf("ended with %v", err)
	}
	dial(t, start(t, disks[1], clustered(nodes[0]))).Must(t, "SET k w")
	c.Must(t, "MILLRACE REMOVE "+nodes[2].id()) // that is down
}

func (p *process) id() string { return meta.FormatID(p.start.origin.Node) }

// dials reports whether a client can connect.
func dials(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	c.Close()
	return true
}

// The copy of a member's directory is refused for good. A supervisor that starts it again and again
// does not get it in when the original is down.
func TestCopiedDirectoryStaysRejected(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t)
	copied := disks[2].KillProcess()
	again := clustered(nodes[0])
	if err := launch(t, copied, servertest.Config(again)).wait(t); !errors.Is(err, cluster.ErrCopied) || EndingOf(err) != Refused {
		t.Fatalf("ended with %v", err)
	}
	nodes[2].stop(t)
	copied = copied.CrashKeepNothing()
	err := launch(t, copied, servertest.Config(again)).wait(t)
	if !errors.Is(err, storage.ErrRejected) || EndingOf(err) != Refused || !strings.Contains(err.Error(), "is a copy; never start a node from this data directory again") {
		t.Errorf("ended with %v", err)
	}
	p := start(t, disks[2], again) // the original
	waittest.Until(t, "it is a voter again", func() bool { return p.votersEverywhere(3) })
}

func TestJoiningNodeAdoptsTheScriptRulesOfTheCluster(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	must.OK(t, live(t, disk, commandstest.TableAt(2), func(c *servertest.Client) { c.Must(t, "XADD a * f v") }))
	servertest.MarkFrom020(t, disk)
	first := start(t, disk, clustered(nil), servertest.InPartitions(3))
	if !start(t, newDisk(), clustered(first)).disk.Before030 {
		t.Error("the node would replay the cluster's log by other rules")
	}
}

func TestDestructiveCommandsCheckRightsFirst(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users.acl")
	must.OK(t, os.WriteFile(users, nil, 0o600))
	p := start(t, newDisk(), clustered(nil), servertest.InPartitions(3), func(c *config.Config) { c.ACLFile = users })
	must.OK(t, os.WriteFile(users, []byte("user bob on"), 0o600))
	c, id := dial(t, p), p.disk.DataDir.Node().ID
	lines := []string{"MILLRACE MERGE 1", "MILLRACE PLACE 1 " + id, "FUNCTION LOAD x", "FUNCTION RESTORE x", "FUNCTION DELETE x", "ACL LOAD"}
	c.ExpectLines(t, "XADD a * f v; ACL SETUSER ann on nopass ~a +@read +del; AUTH ann x => OK")
	for _, line := range append(lines, "MILLRACE REMOVE "+id, "CONFIG SET replicas 1", "FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "DEL a b") {
		c.ExpectLines(t, line+" => NOPERM")
	}
	dial(t, p).ExpectLines(t, "XLEN a => 1\nACL USERS => [ann default]")
	if p.membership.Cluster.Meta.State().Arranged() {
		t.Error("the partitions have changed")
	}
}
