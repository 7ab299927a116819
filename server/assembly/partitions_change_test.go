package assembly

import (
	"bytes"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"weak"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// split leaves the trio with the partitions 2 and 3, which have half of the slots each: the keys s and b are in the first, a is in the second.
func (tr *trio) split() *trio {
	tr.dial(0).Must(tr.t, "MILLRACE MERGE 1")
	tr.atRest(1)
	tr.dial(0).Must(tr.t, "MILLRACE SPLIT 0 8192")
	tr.atRest(3)
	return tr
}

// atRest waits until there are so many partitions, and each node has those that it should.
func (tr *trio) atRest(partitions int) {
	tr.t.Helper()
	for _, p := range tr.nodes {
		waittest.Until(tr.t, "the partitions are at rest", func() bool {
			state := p.membership.Cluster.Meta.State()
			wanted := slices.DeleteFunc(slices.Clone(state.Layout()), func(o meta.Partition) bool { return !o.On(p.start.origin.Node) })
			return state.LastOperation() == tr.orders() && len(state.Layout()) == partitions && len(state.Migrations()) == 0 && len(p.partitions.All()) == len(wanted) &&
				len(p.partitions.Serving()) == len(wanted) && !slices.ContainsFunc(p.membership.Observer.Topology().Partitions, func(o commands.ClusterPartition) bool { return o.Moves != nil || o.Leader == 0 })
		})
	}
}

func (tr *trio) orders() (last uint64) {
	for _, p := range tr.nodes {
		last = max(last, p.membership.Cluster.Meta.State().LastOperation())
	}
	return last
}

// place moves the partition with the lower slots, or the other one, to some nodes.
func (tr *trio) place(upper bool, nodes ...int) {
	line := fmt.Sprint("MILLRACE PLACE ", 2+commands.Yes(upper))
	for _, i := range nodes {
		line += " " + tr.nodes[i].disk.DataDir.Node().ID
	}
	tr.dial(0).Must(tr.t, line)
	tr.atRest(3)
}

// apart returns a trio with the packed stream s in partition 2 on node 1, and the key a in partition 3 on node 2. Node 0 has neither.
func apart(t *testing.T) *trio {
	c := packedTrio(t).split()
	c.place(false, 1)
	c.place(true, 2)
	return c
}

func wantReply(t *testing.T, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("got %.200s, want %s", fmt.Sprint(got), want)
	}
}

func next(t *testing.T, c *servertest.Client) any {
	t.Helper()
	v, err := c.Next()
	must.OK(t, err)
	return v
}

// Messages of scripts, invalidations and keyspace events reach a node without a replica. In real time,
// a busy machine can end the forwarding session, which invalidates all keys and may drop a message.
func TestNodeNotifiesOfPartitionsThatItDoesNotHave(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newTrioOn(t, "1gb", meshtest.New()).split()
		c.place(true, 2)
		time.Sleep(5 * time.Second) // the forwarding session moves to the leader
		forwarded, other := c.dial(0), c.dial(2)
		listener := c.dial(0)
		cache := listener.Must(t, "CLIENT ID")
		for _, channel := range []string{"news", "__keyevent@0__:del", "__redis__:invalidate"} {
			listener.Must(t, "SUBSCRIBE "+channel)
		}
		other.DoWords(t, "EVAL", "redis.call('publish', 'news', 'hello')", "1", "a")
		wantReply(t, next(t, listener), "[message news hello]")
		forwarded.Must(t, fmt.Sprint("CLIENT TRACKING ON REDIRECT ", cache))
		forwarded.Must(t, "GET a")
		other.Must(t, "SET a 6")
		wantReply(t, next(t, listener), "[message __redis__:invalidate [a]]")
		forwarded.Must(t, "CLIENT TRACKING OFF")
		other.Must(t, "CONFIG SET notify-keyspace-events Eg")
		waittest.Until(t, "all nodes have the setting", func() bool { return c.nodes[0].partitions.All()[0].Machine.Interest()&commands.EventKeyevent != 0 })
		other.Must(t, "DEL a")
		wantReply(t, next(t, listener), "[message __keyevent@0__:del a]")
	})
}

func TestNodeServesPartitionsThatItDoesNotHave(t *testing.T) {
	t.Parallel()
	c := apart(t)
	forwarded, other := c.dial(0), c.dial(2)

	t.Log("old entries, a long reply, and what is known of streams")
	wantEntries(t, forwarded.Must(t, "XRANGE s - +"), 1, 2000)
	wantReply(t, forwarded.Must(t, "XDEL s 7-1"), "1")
	wantReply(t, forwarded.Must(t, "MILLRACE COUNT s - +"), "1999")
	for _, line := range []string{"MILLRACE STREAMS", "MILLRACE STREAM s"} {
		if got := fmt.Sprint(forwarded.Must(t, line)); !strings.Contains(got, `"length":1999`) {
			t.Errorf("%s: %s", line, got)
		}
	}

	t.Log("transactions, and commands for all partitions")
	for _, line := range []string{"WATCH a", "MULTI", "SET a 5", "GET a"} {
		forwarded.Must(t, line)
	}
	wantReply(t, forwarded.Must(t, "EXEC"), "[OK 5]")
	wantReply(t, forwarded.Must(t, "DBSIZE"), "3")
	wantReply(t, forwarded.Must(t, "MGET b a"), "[6 5]")

	t.Log("waits in two partitions, and their ends")
	waiter := c.dial(0)
	id := waiter.Must(t, "CLIENT ID")
	_ = waiter.SendLines("BLPOP {a}l {b}l 0", "XREAD BLOCK 0 STREAMS s $")
	c.nodes[0].blocked(t, 1)
	other.Must(t, "RPUSH {b}l x")
	wantReply(t, next(t, waiter), "[{b}l x]")
	waittest.Until(t, "the wait is ended", func() bool { return forwarded.Must(t, fmt.Sprint("CLIENT UNBLOCK ", id)) == int64(1) })
	wantReply(t, next(t, waiter), "<nil>")

	t.Log("settings reach all partitions")
	forwarded.Must(t, "CONFIG SET stream-node-max-entries 9")
	waittest.Until(t, "the partition has the setting", func() (has bool) {
		pt := c.nodes[1].partitions.Get(2)
		pt.Inspect(func(replication.StateMachine, int64) { has = pt.Machine.Settings().StreamNodeMaxEntries == 9 })
		return has
	})

	t.Log("a full node")
	other.Must(t, "CONFIG SET maxmemory 1")
	err, _ := forwarded.Do(t, "SET a 1").(resptest.Error)
	wantMentions(t, "a change on the full node", err, "OOM")
	forwarded.Expect(t, "XQ.SET {a}missing MAXLEN 1 => ^OOM")
	forwarded.Must(t, "SET b 1")
}

func TestWaitsGoOnWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster whose partitions move; see TestNodeServesPartitionsThatItDoesNotHave")
	t.Parallel()
	c := packedTrio(t)
	reader, first, second := c.dial(0), c.dial(0), c.dial(0)
	for i, wait := range []struct {
		*servertest.Client
		line string
	}{{reader, "XREAD BLOCK 0 STREAMS s $"}, {first, "BLPOP {b}l 0"}, {second, "BLPOP {b}l 0"}} {
		_ = wait.SendLines(wait.line)
		c.nodes[0].blocked(t, i+1)
	}
	c.split().place(false, 1)
	for range 3 {
		waittest.Until(t, "a snapshot is taken", func() bool { return c.nodes[0].Snapshot() == nil })
	}
	waittest.Until(t, "the node has no old entries any more", func() bool { return c.nodes[0].packs().Files == 0 })
	c.place(false, 2)
	c.place(false, 0, 2)
	c.wantAlone(0, 1, 2000)
	c.nodes[0].blocked(t, 3)
	servertest.AddEntries(t, c.dial(1), "s", 2001, 2001)
	c.dial(1).Must(t, "RPUSH {b}l 1 2")
	wantEntries(t, next(t, reader).([]any)[0].([]any)[1], 2001, 2001)
	wantReply(t, []any{next(t, first), next(t, second)}, "[[{b}l 1] [{b}l 2]]")
}

func TestOrdersThatCannotBeCarriedOut(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster whose partitions move; see TestNodeServesPartitionsThatItDoesNotHave")
	t.Parallel()
	c := newTrio(t, "all")
	node, down := c.nodes[0].disk.DataDir.Node().ID, c.nodes[2].addr
	c.stop(2)
	c.dial(0).Must(t, "MILLRACE SPLIT 1 12288") // without a slot it would need the leader, which may be changing
	first := c.dial(0)
	waittest.Until(t, "the split says what it waits for", func() bool {
		return strings.Contains(fmt.Sprint(first.Must(t, "MILLRACE OVERVIEW")), `"waits":"node `+down+" is down")
	})
	for line, want := range map[string]string{
		"MILLRACE SPLIT 9": "no partition '9'", "MILLRACE SPLIT 1 16384": "invalid slot '16384'", "MILLRACE MERGE 0": "wait for it to finish, or cancel it",
		"MILLRACE PLACE 0 " + node: "must stay on all nodes", "MILLRACE PLACE 1 " + node + " " + node: "listed twice", "MILLRACE PLACE 1 00000000000000aa": "no node",
	} {
		err, _ := c.dial(0).Do(t, line).(resptest.Error)
		wantMentions(t, line, err, "ERR", want)
	}
	c.dial(0).Must(t, "MILLRACE CANCEL")
	c.start(2)
	c.atRest(2)
}

func TestBackupAndRecoveryOfPartitionsOnSeveralNodes(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster whose partitions move; see TestNodeServesPartitionsThatItDoesNotHave")
	t.Parallel()
	c := apart(t)
	wantAll := func(p *process) {
		t.Helper()
		wantEntries(t, dial(t, p).Must(t, "XRANGE s - +"), 1, 2000)
		wantReply(t, dial(t, p).Must(t, "MGET a b"), "[6 6]")
		wantReply(t, len(p.partitions.All()), "2")
	}
	dir := filepath.Join(t.TempDir(), "restored")
	if _, err := offline.Restore(bytes.NewReader(backupOf(t, c.nodes[0])), dir, offline.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	wantAll(start(t, vfs.OS(), func(c *config.Config) { c.Dir = dir }))

	for i := range c.nodes {
		c.stop(i)
	}
	_, err := recoverOn(t, c.mem, newDir, c.dir(0), c.dir(1))
	wantMentions(t, "without a directory of partition 3", err, "slots 8192-16383")
	recovered(t, c.mem, c.dir(0), c.dir(1), c.dir(2))
	wantAll(start(t, c.mem, func(c *config.Config) { c.Dir = newDir }))
}

// A replica that has moved to another node must become garbage, or its memory and the disk blocks of its pack files are never freed.
// Connections that have used it may stay open.
func TestDroppedReplicaIsFreed(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster whose partitions move; see TestNodeServesPartitionsThatItDoesNotHave")
	t.Parallel()
	c := packedTrio(t).split()
	replica := weak.Make(c.nodes[0].partitions.Get(2).Machine)

	idle := c.dial(0)
	for _, pipeline := range [][]string{
		slices.Repeat([]string{"SET b 1"}, 100),
		slices.Repeat([]string{"BLPOP {b}list 0.001"}, 50),
		{"WATCH b", "MULTI", "XRANGE s - + COUNT 1", "EXEC", "EVAL return(1) 1 b", "MGET a b", "DBSIZE", "WATCH b"},
	} {
		must.OK(t, idle.SendLines(pipeline...))
		for range pipeline {
			next(t, idle)
		}
	}

	c.place(false, 1)
	waittest.Until(t, "the replica is collected", func() bool {
		runtime.GC()
		return replica.Value() == nil
	})
	idle.Must(t, "PING")
}
