package replication_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The data directories of a running group are copied one after the other, and the copies are started as another group. That group
// elects a leader in a term in which the old group also had a leader. The last copy has entries of the old leader. A node that has
// acknowledged entries stops instead of truncating them to match the others.
func TestCopiesFromDifferentTimesNeverDiverge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		old := newDiskGroup(t, 3)
		l := old.leader()
		l.submit(replication.Change, "PUSH", "l", "both").want(t, ":1\r\n")
		old.converged("l")
		rest := old.others(l)
		copies := &group{t: t, cut: make(map[[2]uint64]bool)}
		for _, m := range rest {
			copies.startCopy(m)
		}
		if err := l.TransferTo(rest[0].node); err != nil {
			t.Fatal(err)
		}
		for n := range 2 { // two entries, because an entry records the commit index as of when it was stored
			l.submit(replication.Change, "PUSH", "l", "old").want(t, fmt.Sprintf(":%d\r\n", n+2))
			old.converged("l")
		}
		for _, m := range copies.nodes {
			copies.ready(m)
		}
		copies.leader().submit(replication.Change, "PUSH", "l", "new").want(t, ":2\r\n")
		late := copies.startCopy(l)
		select {
		case err := <-late.fatal:
			if !errors.Is(err, raftshim.ErrOtherHistory) {
				t.Errorf("the node with the last copy ended with: %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("the node with the last copy runs on")
		}
		late.end()
		_, stores := openDiskStores(t, late.disk.fs.(*vfs.Mem).KillProcess())
		if last, err := stores.Log.LastIndex(); err != nil || last < l.Applied() {
			t.Errorf("%d entries are left of %d, %v", last, l.Applied(), err)
		}
	})
}

// Compaction of either log does not hide that the other nodes were rolled back. A node that only lags
// still accepts the snapshot.
func TestSnapshotNeverReplacesAcknowledgedWrites(t *testing.T) {
	for _, c := range []struct {
		name                       string
		lost, later                int // writes that only the late node has, and writes without it
		lateCompacts, restCompacts bool
	}{
		{"the snapshot is ahead", 2, 10, false, true},
		{"both have compacted", 2, 10, true, true},
		{"the snapshot is behind the late node's", 20, 1, true, true},
		{"the leader's log is behind the late node's snapshot", 20, 1, true, false},
		{"nothing is lost", 0, 10, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				old := &group{t: t, cut: make(map[[2]uint64]bool), knows: 5}
				old.joinOnDisks(3)
				l := old.leader()
				must.OK(t, l.Raise(5))
				l.submit(replication.Change, "PUSH", "l", "both").want(t, ":1\r\n")
				old.converged("l")
				l.submit(replication.Change, "PUSH", "m", "both").want(t, ":1\r\n")
				old.converged("m")
				copies := &group{t: t, cut: make(map[[2]uint64]bool), knows: 5}
				for _, m := range old.others(l) {
					copies.startCopy(m)
				}
				for n := range c.lost {
					l.submit(replication.Change, "PUSH", "l", "old").want(t, fmt.Sprintf(":%d\r\n", n+2))
				}
				if c.lateCompacts {
					l.forget()
				}
				l.submit(replication.Change, "PUSH", "m", "records the commit index").want(t, ":2\r\n")
				for _, m := range copies.nodes {
					copies.ready(m)
				}
				for n := range c.later {
					copies.leader().submit(replication.Change, "PUSH", "l", "new").want(t, fmt.Sprintf(":%d\r\n", n+2))
				}
				if c.restCompacts {
					copies.leader().forget()
				}
				late := copies.startCopy(l)
				if c.lost == 0 {
					copies.ready(late)
					copies.converged("l")
					return
				}
				select {
				case err := <-late.fatal:
					if !errors.Is(err, raftshim.ErrOtherHistory) {
						t.Errorf("the late node ended with: %v", err)
					}
				case <-time.After(time.Minute):
					t.Error("the late node is still running")
				}
				late.end()
				_, stores := openDiskStores(t, late.disk.fs.(*vfs.Mem).KillProcess())
				kept := &lists{values: map[string][]string{}, since: map[string][]int64{}}
				_, err := replication.Recover(t.Context(), kept, replication.Options{Knows: 5, Logger: slog.New(slog.DiscardHandler)}, stores)
				must.OK(t, err)
				if got := kept.values["l"]; len(got) != 1+c.lost || got[c.lost] != "old" {
					t.Errorf("its data directory has %q", got)
				}
			})
		})
	}
}

// startCopy starts a node on a copy of another node's disk.
func (g *group) startCopy(m *member) *member {
	return g.startOn(m.node, m.disk.fs.(*vfs.Mem).KillProcess())
}

// startOn starts a node again, on a given state of its disk.
func (g *group) startOn(node uint64, fs vfs.FS) *member {
	disk, stores := openDiskStores(g.t, fs)
	m := g.startNode(node, 2, stores)
	m.disk = disk
	return m
}
