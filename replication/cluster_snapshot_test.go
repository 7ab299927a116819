package replication_test

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// diskStores are the stores of a real node, with snapshots, on a disk in memory.
type diskStores struct {
	fs        vfs.FS
	log       *log.Log
	group     *log.Group
	snapshots *raftstore.Snapshots
}

const diskGroup = 1

func newDiskStores(t *testing.T) (*diskStores, replication.Stores) {
	return openDiskStores(t, vfs.NewMem())
}

func openDiskStores(t *testing.T, fs vfs.FS) (*diskStores, replication.Stores) {
	l, err := log.Open(fs, "log", log.Options{SegmentBytes: log.MinSegmentBytes, CacheBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := fs.MkdirAll("data", 0o700); err != nil {
		t.Fatal(err)
	}
	store, err := snapshot.Open(fs, "data", diskGroup)
	if err != nil {
		t.Fatal(err)
	}
	d := &diskStores{fs: fs, log: l, group: l.Group(diskGroup)}
	d.snapshots = raftstore.NewSnapshots(store, d.group)
	if err := raftstore.Reconcile(d.group, d.snapshots, slog.New(slog.NewTextHandler(io.Discard, nil))); err != nil {
		t.Fatal(err)
	}
	return d, replication.Stores{Log: raftstore.NewLog(d.snapshots), Stable: raftstore.NewStable(d.group), Snapshots: d.snapshots}
}

// newDiskGroup is newGroup, on stores with snapshots.
func newDiskGroup(t *testing.T, n int) *group {
	g := &group{t: t, cut: make(map[[2]uint64]bool)}
	g.joinOnDisks(n)
	return g
}

func (g *group) joinOnDisks(n int) {
	for i := range n {
		disk, stores := newDiskStores(g.t)
		g.joinOn(uint64(i+1), stores).disk = disk
	}
}

// mute disconnects or reconnects a node's Raft transport. Other messages are unaffected.
func (g *group) mute(m *member, cut bool) {
	if !cut {
		g.connect()
		return
	}
	for _, other := range g.others(m) {
		m.transport.Disconnect(other.transport.LocalAddr())
		other.transport.Disconnect(m.transport.LocalAddr())
	}
}

// forget takes a snapshot and drops the log before it.
func (m *member) forget() {
	m.t.Helper()
	if taken, err := m.Snapshot(); err != nil || !taken {
		m.t.Fatalf("snapshot: %v, %v", taken, err)
	}
	// The newest segment always stays.
	m.submit(replication.Change, "PUSH", "filler", strings.Repeat("x", log.MinSegmentBytes))
	synctest.Wait()
	if err := m.disk.log.Collect(func(log.GroupID) uint64 { return 1 << 60 }); err != nil {
		m.t.Fatal(err)
	}
}

// A leader's snapshot includes requests that a node still has in flight. Those writes get an uncertain outcome, and the reads among
// them are reported as not run. Requests after the snapshot get their real replies, and each is executed once.
func TestSnapshotHoldsBatchesOnTheirWay(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		l := g.leader()
		m := g.others(l)[0]
		m.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		g.converged("l")
		g.mute(m, true)
		push, inside := m.request(replication.Change, "PUSH", "l", "b")
		read, readReply := m.request(replication.Read, "LEN", "l")
		m.Submit([]*replication.Request{push, read})
		waits := m.submit(replication.Change, "TAKE", "later")
		synctest.Wait()
		l.submit(replication.Change, "PUSH", "l", "c").want(t, ":3\r\n")
		l.forget()
		behind := m.submit(replication.Change, "PUSH", "l", "d")
		synctest.Wait()
		g.mute(m, false)
		if reply := <-inside.reply; !strings.HasPrefix(reply, "-UNCERTAIN") {
			t.Errorf("a push that the snapshot holds: %q", reply)
		}
		readReply.want(t, string(replication.ReplyInterrupted()))
		behind.want(t, ":4\r\n")
		if reply := <-waits.reply; !strings.HasPrefix(reply, "-UNCERTAIN") {
			t.Errorf("a request that may wait and that the snapshot holds: %q", reply)
		}
		m.submit(replication.Change, "PUSH", "l", "e").want(t, ":5\r\n")
		if got := fmt.Sprint(g.converged("l")); got != "[a b c d e]" {
			t.Errorf("there is %s", got)
		}
		m.Inspect(func(replication.StateMachine, int64) {
			if m.lists.restored != 1 {
				t.Errorf("%d snapshots were installed", m.lists.restored)
			}
		})
	})
}

// A waiter is served even if the value that it waits for arrives in a snapshot.
func TestWaiterIsServedByASnapshot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		l := g.leader()
		m := g.others(l)[0]
		waits := m.submit(replication.Change, "TAKE", "l")
		synctest.Wait()
		g.mute(m, true)
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		l.forget()
		g.mute(m, false)
		waits.want(t, "$1\r\nv\r\n")
		if got := g.converged("l"); len(got) != 0 {
			t.Errorf("left: %q", got)
		}
	})
}

// When a leader's snapshot replaces a fully compacted log, the log's disk space is freed even if no entry follows.
func TestInstalledSnapshotFreesTheLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		l := g.leader()
		m := g.others(l)[0]
		value := strings.Repeat("v", log.MinSegmentBytes/4)
		for n := range 20 {
			l.submit(replication.Change, "PUSH", "l", value).want(t, fmt.Sprintf(":%d\r\n", n+1))
			g.converged("l") // a follower that lags writes many entries in one batch, and so into fewer segments
		}
		if taken, err := m.Snapshot(); err != nil || !taken {
			t.Fatalf("snapshot: %v, %v", taken, err)
		}
		g.mute(m, true)
		for n := range 20 {
			l.submit(replication.Change, "PUSH", "l", value).want(t, fmt.Sprintf(":%d\r\n", n+21))
		}
		l.forget()
		before := m.disk.log.Stats().Segments
		g.mute(m, false)
		g.converged("l")
		if err := m.disk.log.Collect(func(log.GroupID) uint64 { return m.disk.snapshots.SecondNewest() + 1 }); err != nil {
			t.Fatal(err)
		}
		const enough = 3 // the entries after the snapshot
		if n := m.disk.log.Stats().Segments; n > enough || before <= enough {
			t.Errorf("%d segments, %d before the snapshot was installed", n, before)
		}
		values := g.converged("l")
		if len(values) != 40 || slices.ContainsFunc(values, func(v string) bool { return v != value }) {
			t.Errorf("%d values", len(values))
		}
	})
}

// The log is retained from the second newest snapshot, so an idle replica must be able to take another one.
func TestRestartedFollowerOfAnIdleGroupTakesASnapshot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		l := g.leader()
		m := g.others(l)[0]
		l.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		g.converged("l")
		if taken, err := m.Snapshot(); err != nil || !taken {
			t.Fatalf("first snapshot: %v, %v", taken, err)
		}
		m.end()
		g.mu.Lock()
		g.nodes = g.others(m)
		g.mu.Unlock()
		m = g.startCopy(m)
		g.ready(m)
		for range 2 {
			time.Sleep(time.Second)
			if taken, _ := m.Snapshot(); taken {
				return
			}
		}
		t.Error("no snapshot was taken")
	})
}

// A stopping partition writes no further snapshot, which could take long and is redundant with the log.
func TestSnapshotIsGivenUpAtTheEnd(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newDiskGroup(t, 1).leader()
		m.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		m.End()
		if _, err := m.Snapshot(); err == nil || !strings.Contains(err.Error(), replication.ErrStopped.Error()) {
			t.Errorf("a snapshot at the end: %v", err)
		}
		if list, err := m.disk.snapshots.List(); len(list) > 0 {
			t.Errorf("it left %v, %v", list, err)
		}
	})
}
