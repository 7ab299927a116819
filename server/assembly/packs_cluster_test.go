package assembly

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// trio is a cluster whose nodes have their directories on one disk.
type trio struct {
	t     *testing.T
	mem   *vfs.Mem
	nodes [3]*process
	addrs [3]string
	logs  [3]*servertest.Log // of the present processes
	size  string             // stream-memory
	// failing is the directory whose packs can't be written.
	failing atomic.Pointer[string]
	network *meshtest.Network // nil for TCP
}

func newTrio(t *testing.T, size string) *trio { return newTrioOn(t, size, nil) }

func newTrioOn(t *testing.T, size string, network *meshtest.Network) *trio {
	c := &trio{t: t, mem: newDisk(), size: size, network: network}
	for i := range c.nodes {
		c.addrs[i] = fmt.Sprintf("n%d:7000", i)
		if network == nil {
			c.addrs[i] = ports.Reserve(t)
		}
		c.start(i)
	}
	for _, p := range c.nodes {
		waittest.Until(t, "all are voters", func() bool { return p.votersEverywhere(3) })
	}
	return c
}

// packedTrio is a trio with the entries 1-1 to 2000-1 of s in packs, which both snapshots of each node name.
func packedTrio(t *testing.T) *trio {
	c := newTrio(t, "1gb")
	servertest.AddEntries(t, c.dial(0), "s", 1, 2000)
	c.dial(0).Must(t, "XGROUP CREATE s g 0")
	c.dial(1).Must(t, "DEBUG PACK")
	c.saveTwice(0, 1, 2)
	return c
}

func (tr *trio) dir(i int) string { return fmt.Sprint("/node", i) }

func (tr *trio) start(i int) {
	tr.t.Helper()
	tr.launch(i)
	tr.nodes[i].awaitReady(tr.t)
}

func (tr *trio) launch(i int) {
	fs := vfs.WithFaults(tr.mem, func(op vfs.Op) error {
		if dir := tr.failing.Load(); dir != nil && op.Kind == vfs.OpWrite && strings.HasPrefix(op.Path, *dir+"/packs/") {
			return syscall.ENOSPC
		}
		return nil
	})
	settings := servertest.Config(servertest.StreamMemory(tr.size), clustered(nil), func(to *config.Config) {
		to.Dir, to.ClusterAddr = tr.dir(i), tr.addrs[i]
		if i > 0 {
			to.Join = tr.addrs[0]
		}
	})
	tr.logs[i] = new(servertest.Log)
	o := Outside{FS: fs}
	if tr.network != nil {
		o.Listen, o.Dial = tr.network.Listen, tr.network.Dial(tr.addrs[i])
		settings.Addr, settings.Listener, settings.ProtectedMode = fmt.Sprintf("n%d:7001", i), config.ListenerRedcon, false
	}
	tr.nodes[i] = launchWith(tr.t, o, settings, tr.logs[i])
}

func (tr *trio) stop(i int) {
	tr.t.Helper()
	must.OK(tr.t, tr.nodes[i].stop(tr.t))
}

func (tr *trio) dial(i int) *servertest.Client {
	if tr.network == nil {
		return dial(tr.t, tr.nodes[i])
	}
	conn, err := tr.network.Dial("client:1")(tr.t.Context(), tr.nodes[i].addr)
	must.OK(tr.t, err)
	tr.t.Cleanup(func() { conn.Close() })
	return servertest.NewClient(conn)
}

// saveTwice has nodes drop their logs.
func (tr *trio) saveTwice(nodes ...int) {
	for _, i := range append(nodes, nodes...) {
		for _, key := range []string{"a", "b"} { // one in each partition
			tr.dial(i).Must(tr.t, "INCR "+key)
		}
		if _, err := tr.nodes[i].membership.Cluster.Meta.Snapshot(); err != nil {
			tr.t.Fatal(err)
		}
		before := tr.nodes[i].partitions.Snapshotter.Stats().Count
		waittest.Until(tr.t, "a snapshot is taken", func() bool {
			return tr.nodes[i].Snapshot() == nil && tr.nodes[i].partitions.Snapshotter.Stats().Count > before
		})
	}
}

func (tr *trio) files(i int) (paths []string) {
	names, _ := tr.mem.ReadDir(tr.dir(i) + "/packs")
	for _, name := range names {
		paths = append(paths, filepath.Join(tr.dir(i), "packs", name))
	}
	return paths
}

func (tr *trio) removeFiles(i int) {
	for _, path := range tr.files(i) {
		must.OK(tr.t, tr.mem.Remove(path))
	}
}

// wantAlone checks that a node has the entries on its own disk.
func (tr *trio) wantAlone(i, from, to int) {
	tr.t.Helper()
	p := tr.nodes[i]
	waittest.Until(tr.t, "the node is whole", func() bool { f := p.packs(); return f.Damaged == 0 && f.Missing == 0 && f.Unwritten == 0 })
	before := p.packs().Fetched
	wantEntries(tr.t, tr.dial(i).Must(tr.t, "XRANGE s - +"), from, to)
	if faults := p.disk.Packs.Verify(func(packs.File) bool { return true }); len(faults) > 0 || p.packs().Fetched != before {
		tr.t.Errorf("%v; %+v", faults, p.packs())
	}
}

func TestAllReplicasRejectATransactionThatReadsTooMuch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newTrioOn(t, "1gb", meshtest.New())
		client := c.dial(1)
		servertest.AddEntries(t, client, "s", 1, 2000)
		client.Must(t, "DEBUG PACK ALL")
		client.Must(t, "MULTI")
		for range 600 {
			client.Must(t, "XRANGE s - +")
		}
		client.Must(t, "DEL s")
		if reply, _ := client.Do(t, "EXEC").(resptest.Error); !strings.HasPrefix(string(reply), "EXECABORT") {
			t.Errorf("EXEC: %q", reply)
		}
		c.stop(1)
		c.start(1)
		for i := range c.nodes {
			if n := c.dial(i).Must(t, "XLEN s"); n != int64(2000) {
				t.Errorf("node %d has %v entries", i, n)
			}
		}
	})
}

func TestFollowerFetchesOnlyThePacksThatItLacks(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	had := c.nodes[2].packs().Files
	c.stop(2)
	for range 40 { // more log entries than a leader has in memory
		c.dial(0).Must(t, "SET {s}filler "+strings.Repeat("x", 256<<10))
	}
	servertest.AddEntries(t, c.dial(0), "s", 2001, 3000)
	c.dial(0).Must(t, "DEBUG PACK")
	c.saveTwice(0, 1)
	c.start(2)
	if f := c.nodes[2].packs(); f.Fetched < uint64(had/3) || f.Fetched > uint64(had*2/3) || f.Repaired > 0 || f.Damaged > 0 {
		t.Errorf("it had %d bytes, and lacked half as much: %+v", had, f)
	}
	c.wantAlone(2, 1, 3000)
}

func TestLeadersPackAndAllNodesStayWithinTheirMemory(t *testing.T) {
	t.Parallel()
	c := newTrio(t, "1mb")
	servertest.AddEntries(t, c.dial(1), "s", 1, 3000)
	servertest.AddEntries(t, c.dial(2), "a", 1, 1500)
	servertest.AddEntries(t, c.dial(2), "b", 1, 1500)
	for i, p := range c.nodes {
		waittest.Until(t, "the entries have left the memory", func() bool { return p.partitions.Dataset() < 1400<<10 })
		c.wantAlone(i, 1, 3000)
	}
	c.dial(1).Must(t, "CONFIG SET stream-memory all")
	for _, p := range c.nodes {
		waittest.Until(t, "the packs are gone", func() bool { return p.packs().Count == 0 })
	}
	wantEntries(t, c.dial(2).Must(t, "XRANGE s - +"), 1, 3000)
}

func TestNodeWithPacksFoundsACluster(t *testing.T) {
	t.Parallel()
	first := start(t, packed(t), servertest.ByHand, clustered(nil), func(c *config.Config) { c.Partitions = 1 })
	var huge strings.Builder // its pack travels in several pieces
	for i := range 1500 {
		huge.WriteString(servertest.ValueOf(i))
	}
	c := dial(t, first)
	c.Must(t, "XADD big 1-1 f "+huge.String())
	c.Must(t, "XADD big 2-1 f v")
	c.Must(t, "DEBUG PACK")
	must.OK(t, first.Snapshot())
	digest := c.Must(t, "DEBUG DIGEST")
	second := start(t, newDisk(), servertest.ByHand, clustered(first))
	fetched := second.packs().Fetched
	if got := dial(t, second).Must(t, "DEBUG DIGEST"); got != digest || second.packs().Fetched != fetched || fetched < 2<<20 {
		t.Errorf("digest %v, want %v; %+v", got, digest, second.packs())
	}
}

func TestDamageOnAMinorityIsRepaired(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	for _, row := range []struct {
		name string
		hurt func()
	}{
		{"flipped bits, met by a script", func() {
			damage(t, c.mem, c.files(2)[0], inFirstBlock)
			damage(t, c.mem, c.files(2)[0], 900_000)
			if got := c.dial(0).DoWords(t, "EVAL", "redis.call('xdel', KEYS[1], '9-9') return #redis.call('xrange', KEYS[1], '1', '3')", "1", "s"); got != int64(3) {
				t.Errorf("the script returns %v", got)
			}
		}},
		{"files that vanish", func() { c.removeFiles(2) }},
		{"files that are gone at the start", func() {
			c.stop(2)
			c.removeFiles(2)
			c.start(2)
		}},
		{"a file without its end", func() {
			c.stop(2)
			f, err := c.mem.OpenFile(c.files(2)[0], os.O_RDWR, 0)
			if err != nil || f.Truncate(300_000) != nil || f.Close() != nil {
				t.Fatal(err)
			}
			c.start(2)
		}},
	} {
		t.Log(row.name)
		p, before := c.nodes[2], c.nodes[2].packs().Repaired
		row.hurt()
		if c.nodes[2] != p {
			before = 0
		}
		waittest.Until(t, row.name+": packs are mended", func() bool { return c.nodes[2].packs().Repaired >= before+2 })
		c.wantAlone(2, 1, 2000)
	}
}

// The log of the node needs a pack that it has lost, and that the others have dropped long ago.
func TestReplicaThatCannotRunItsLogGetsASnapshot(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	for _, line := range []string{"XDEL s 1-1", "SET s2 v", "XDEL s 2-1", "XDEL s 3-1"} {
		c.dial(2).Must(t, line)
	}
	c.stop(2)
	c.removeFiles(2)
	c.dial(0).Must(t, "XTRIM s MINID 1001")
	c.saveTwice(0, 1)
	c.saveTwice(0, 1)
	c.start(2)
	c.wantAlone(2, 1001, 2000)
}

func TestDamageOnAllNodesIsAnErrorUntilOneHasThePack(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	first := c.files(0)[0]
	for i := range c.nodes {
		damage(t, c.mem, c.files(i)[0], inFirstBlock)
	}
	for i := range c.nodes {
		err, _ := c.dial(i).Do(t, "XRANGE s - + COUNT 1").(resptest.Error)
		wantMentions(t, "a read", err, c.files(i)[0], "offset", "no reachable node has a copy")
		wantEntries(t, c.dial(i).Must(t, "XRANGE s 1000 1010"), 1000, 1010)
	}
	damage(t, c.mem, first, inFirstBlock) // as it was
	for i := range c.nodes {
		c.dial(i).Must(t, "XRANGE s - + COUNT 1")
		c.wantAlone(i, 1, 2000)
	}
}

func TestDropNeedsEveryNodeToHaveLostTheEntries(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	c.stop(2)
	for i := range 2 {
		damage(t, c.mem, c.files(i)[0], inFirstBlock)
	}
	client := c.dial(0)
	drop := func() string {
		wantLost(t, client, "XRANGE s - + COUNT 1")
		lost := must.Get(c.nodes[0].partitions.Packer.Lost(t.Context(), c.nodes[0].lostScope(), false))(t)
		return fmt.Sprint(client.Do(t, "MILLRACE LOST DROP "+lost.Digest))
	}
	if reply := drop(); !strings.Contains(reply, "may have a copy") {
		t.Errorf("while a node is down: %s", reply)
	}
	damage(t, c.mem, c.files(2)[0], inFirstBlock)
	c.start(2)
	waittest.Until(t, "the nodes are linked", func() bool { return len(c.nodes[0].membership.Cluster.Links.Reachable()) == 2 })
	reply := drop()
	dropped, err := strconv.Atoi(reply)
	if err != nil || dropped == 0 || dropped > 20 {
		t.Fatalf("with all nodes: %s", reply)
	}
	for i, p := range c.nodes {
		wantEntries(t, c.dial(i).Must(t, "XRANGE s - +"), dropped+1, 2000)
		backupOf(t, p)
	}
}

func TestPartitionThatHasLostAPackGoesOnWhenOneNodeHasItAgain(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	for i := range c.nodes {
		damage(t, c.mem, c.files(i)[0], inFirstBlock)
	}
	_ = c.dial(0).SendWords("EVAL", "return redis.call('set', KEYS[2], #redis.call('xrange', KEYS[1], '1', '3'))", "2", "s", "{s}n")
	if err := c.nodes[0].wait(t); !errors.Is(err, replication.ErrStartAgain) {
		t.Fatalf("the node of the script's client: %v", err)
	}
	for _, i := range []int{1, 2} {
		_ = c.nodes[i].stop(t) // it may have ended like the first
	}
	c.launch(1)
	c.launch(2)
	waittest.Until(t, "a halted node has led", func() bool {
		logs := c.logs[1].End() + c.logs[2].End()
		return strings.Contains(logs, `"became partition leader" partition=0`) && strings.Count(logs, "cannot apply its log") >= 2
	})
	for _, p := range c.nodes[1:] {
		select {
		case <-p.Ready:
			t.Fatal("a node serves clients though its replica has halted")
		default:
		}
		waittest.Until(t, "health names the cause", func() bool { return strings.Contains(p.collector.Health.Writes().Do, "millrace recover") })
	}
	damage(t, c.mem, c.files(0)[0], inFirstBlock) // as it was
	c.launch(0)
	c.restartUntilAllServe()
	for i := range c.nodes {
		if got := c.dial(i).Must(t, "GET {s}n"); got != "3" {
			t.Errorf("node %d has %v of the script", i, got)
		}
		c.wantAlone(i, 1, 2000)
	}
}

func (tr *trio) restartUntilAllServe() {
	waittest.Until(tr.t, "all nodes serve", func() bool {
		serving := 0
		for i, p := range tr.nodes {
			select {
			case <-p.Done:
				if !errors.Is(p.Err, replication.ErrStartAgain) {
					tr.t.Fatal(p.Err)
				}
				tr.launch(i) // as Run does
			case <-p.Ready:
				serving++
			default:
			}
		}
		return serving == len(tr.nodes)
	})
}

func TestReplicaThatCrashedBeforeItsHaltVotesToSkip(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a cluster for TestCrashBeforeAHaltSkipsOnlyAnUnacknowledgedScript")
	t.Parallel()
	c := packedTrio(t)
	for i := range c.nodes {
		damage(t, c.mem, c.files(i)[0], inFirstBlock)
	}
	c.stop(1) // so that nothing is skipped yet
	_ = c.dial(0).SendWords("EVAL", "redis.call('set', KEYS[2], 1) return redis.call('xrange', KEYS[1], '1', '3')", "2", "s", "{s}n")
	if err := c.nodes[0].wait(t); !errors.Is(err, replication.ErrStartAgain) {
		t.Fatalf("the node of the script's client: %v", err)
	}
	_ = c.nodes[2].stop(t)                               // it may have ended like the first
	must.OK(t, c.mem.Remove(c.dir(2)+"/skipped-0.json")) // as after a crash
	for i := range c.nodes {
		c.launch(i)
	}
	c.restartUntilAllServe()
	for i := range c.nodes {
		if got := c.dial(i).Must(t, "GET {s}n"); got != nil {
			t.Errorf("node %d has %v of the script", i, got)
		}
	}
}

func TestRecoveryTakesEachPackFromADirectoryThatHasIt(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := packedTrio(t)
	for i := range c.nodes {
		c.stop(i)
		damage(t, c.mem, c.files(i)[0], inFirstBlock+int64(i)*600_000)
	}
	if made := recovered(t, c.mem, c.dir(0), c.dir(1), c.dir(2)); len(made.Lost) > 0 {
		t.Error(made)
	}
	wantEntries(t, dial(t, start(t, c.mem, servertest.ByHand, func(c *config.Config) { c.Dir = newDir })).Must(t, "XRANGE s - +"), 1, 2000)
}

func TestNodeThatCannotWritePacksTakesNoMoreEntries(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	c := newTrio(t, "1mb")
	c.failing.Store(new(c.dir(2)))
	const entries = 24_000
	for from := 1; from < entries; from += 1000 {
		servertest.AddEntries(t, c.dial(0), "s", from, from+999)
	}
	packs := c.nodes[2].disk.Packs
	waittest.Until(t, "the node is stuck", func() bool { return packs.WriteError() != nil })
	err, _ := c.dial(2).Do(t, "XADD s * f v").(resptest.Error)
	wantMentions(t, "a change", err, "MISCONF", "cold entries", "no space")
	c.failing.Store(nil)
	must.OK(t, packs.Flush())
	waittest.Until(t, "it has caught up", func() bool { return c.dial(2).Do(t, "XLEN s") == int64(entries) })
	c.wantAlone(2, 1, entries)
}
