package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/cluster"
)

var (
	older = cluster.Program{} // version 0.1.0 does not tell its version
	newer = cluster.Program{Version: "0.2.0", MaxLevel: 2}
)

// levels returns the lowest and the highest level of all replicas that run.
func (w *world) levels() (lowest, highest uint32) {
	lowest = ^uint32(0)
	for _, n := range w.nodes {
		if n.Cluster == nil {
			continue
		}
		for _, p := range n.partitions {
			lowest, highest = min(lowest, p.Level()), max(highest, p.Level())
		}
	}
	return lowest, highest
}

func (w *world) wantLevel(want uint32) {
	w.t.Helper()
	if lowest, highest := w.levels(); lowest != want || highest != want {
		w.t.Fatalf("levels from %d to %d, want %d", lowest, highest, want)
	}
}

// replace restarts a node with another program.
func (w *world) replace(id uint64, p cluster.Program) {
	w.t.Helper()
	n := w.nodes[id]
	n.kill()
	n.program = p
	must.OK(w.t, n.start())
	w.settled(len(w.nodes))
}

func (n *node) upgrade() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return n.Versions.Upgrade(ctx)
}

func wantError(t *testing.T, err error, with ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error with %q", with)
	}
	for _, text := range with {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("error without %q: %v", text, err)
		}
	}
}

// A cluster gets a new level once all members have known it for a while. Until then each member can
// go back to its older version.
func TestLevelRisesWhenAllNodesKnowIt(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; shorter tests run the same goroutines")
	t.Parallel()
	bubble(t, func(w *world) {
		w.grow(3)
		w.replace(1, newer)
		w.replace(2, newer)
		time.Sleep(2 * raiseAfter)
		w.wantLevel(1)
		wantError(w.t, w.nodes[1].upgrade(), "0000000000000003", "runs version 0.1.0")
		w.replace(3, newer)
		time.Sleep(raiseAfter / 2)
		w.wantLevel(1)
		w.replace(2, older) // back to the older version
		time.Sleep(2 * raiseAfter)
		w.wantLevel(1)
		w.replace(2, newer)
		time.Sleep(raiseAfter / 2)
		w.wantLevel(1)
		w.nodes[3].Status(context.Background()) // as a server does all the time
		if l := w.nodes[3].Versions.Level(); l.Now != 1 || l.Known != 2 || l.In <= 0 || l.In > raiseAfter {
			w.t.Errorf("node 3 says %+v", l)
		}
		time.Sleep(raiseAfter)
		w.wantLevel(2)
	})
}

// A member that is down counts, too, with the version that it ran last.
func TestNodeThatIsDownHoldsTheLevelBack(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		w.replace(1, newer)
		w.replace(2, newer)
		w.nodes[3].kill()
		time.Sleep(2 * raiseAfter)
		wantError(w.t, w.nodes[1].upgrade(), "0000000000000003", "n3:7001", "upgrade it to 0.2.0 first")
		w.nodes[3].program = newer
		must.OK(w.t, w.nodes[3].start())
		w.until("it is noted what node 3 runs", func() bool {
			programs, _ := w.nodes[1].Meta.State().Setting("programs")
			return strings.Count(programs, `"knows":2`) == 3
		})
		w.nodes[3].kill() // it was up briefly, and is down when the hour is over
		must.OK(w.t, w.nodes[1].upgrade())
		if _, highest := w.levels(); highest != 2 {
			w.t.Errorf("level %d", highest)
		}
	})
}

// A program that does not know the level of the logs is refused, and changes nothing.
func TestOldProgramInANewCluster(t *testing.T) {
	bubble(t, func(w *world) {
		for id := range uint64(3) {
			w.node(id + 1).program = newer
		}
		must.OK(w.t, w.nodes[1].begin())
		w.wantLevel(2) // a new cluster has no older version to go back to
		must.OK(w.t, w.nodes[2].join(w.nodes[1]))
		must.OK(w.t, w.nodes[3].join(w.nodes[1]))
		w.settled(3)
		w.wantLevel(2)

		joins := w.node(4)
		joins.program = cluster.Program{Version: "0.1.1", MaxLevel: 1}
		wantError(w.t, joins.join(w.nodes[1]), "the cluster is at feature level 2", "supports only up to 1", "start a newer version")
		joins.kill()
		delete(w.nodes, 4)

		back := w.nodes[3]
		back.kill()
		back.program = older
		wantError(w.t, back.start(), "level 2 is required, but this version supports only up to 1", "start a newer version")
		back.kill()
		back.program = newer
		must.OK(w.t, back.start())
		w.settled(3)
	})
}
