package cluster_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
)

// latest is a program that supports taking removals back.
var latest = cluster.Program{Version: "0.3.0", MaxLevel: 3}

// growLatest starts three nodes whose logs have the level of latest.
func (w *world) growLatest() {
	w.t.Helper()
	for id := uint64(1); id <= 3; id++ {
		n := w.node(id)
		n.program = latest
		if id == 1 {
			must.OK(w.t, n.begin())
		} else {
			must.OK(w.t, n.join(w.nodes[1]))
		}
	}
	w.settled(3)
	must.OK(w.t, w.nodes[1].upgrade())
}

// groupsOf counts the partitions of which another node is a member, as this node sees it.
func (n *node) groupsOf(id uint64) (count int) {
	for _, p := range n.partitions {
		if slices.ContainsFunc(p.CommittedMembers(), func(m replication.Member) bool { return m.Node == id }) {
			count++
		}
	}
	return count
}

// A removed node goes on voting while the others have no majority without it: clients can write, and the removal can be
// taken back.
func TestLeavingNodeVotesWhileItIsNeeded(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; shorter tests run the same goroutines")
	t.Parallel()
	bubble(t, func(w *world) {
		w.growLatest()
		w.nodes[3].kill()
		w.until("node 3 is known to be down", func() bool { up, _ := w.nodes[1].Links.Linked(3); return !up })
		w.remove(1, 2)
		<-w.nodes[2].Leaving()
		w.nodes[2].Drained()
		time.Sleep(5 * time.Minute)
		for partition := range partitions {
			if _, err := w.nodes[1].write(partition, "still"); err != nil {
				t.Errorf("partition %d: %v", partition, err)
			}
		}
		must.OK(w.t, w.nodes[1].Meta.CancelRemoval(w.t.Context(), 2))
		<-w.nodes[2].Kept()
		w.nodes[2].kill()
		must.OK(w.t, w.nodes[2].start())
		must.OK(w.t, w.nodes[3].start())
		w.settled(3)
	})
}

// A removal can be taken back at each of its steps, until the node has left.
func TestRemovalIsTakenBackAtEachStep(t *testing.T) {
	suite.Heavy(t, suite.Gate, "20 clusters; TestLeavingNodeVotesWhileItIsNeeded cancels one removal")
	t.Parallel()
	seen := make(map[int]bool) // the numbers of partitions that the node was still in
	for wait := time.Duration(0); wait < 400*time.Millisecond; wait += 20 * time.Millisecond {
		bubble(t, func(w *world) {
			w.growLatest()
			w.remove(1, 3)
			<-w.nodes[3].Leaving()
			w.nodes[3].Drained()
			time.Sleep(wait)
			err := w.nodes[1].Meta.CancelRemoval(w.t.Context(), 3)
			var refused *cluster.RefusedError
			if errors.As(err, &refused) && strings.Contains(err.Error(), "was removed") {
				return
			}
			must.OK(w.t, err)
			seen[w.nodes[1].groupsOf(3)] = true
			<-w.nodes[3].Kept()
			w.nodes[3].kill()
			must.OK(w.t, w.nodes[3].start())
			w.settled(3)
		})
	}
	if len(seen) < 2 {
		t.Errorf("the node was in %v partitions each time", seen)
	}
}
