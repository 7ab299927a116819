package replication_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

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
