package sim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
)

// placed waits until every partition with slots has no running operation and has three replicas, none of them on the node with the ID
// without.
func (w *world) placed(within time.Duration, least int, without string) error {
	return w.until(within, func() error {
		time.Sleep(5 * time.Second)
		return w.with(0, func(c workload.Conn) error {
			l, err := workload.ReadLayout(c)
			if err != nil || len(l.Leaders) <= least || l.Leaders[0].Slots != "" {
				return fmt.Errorf("%+v: %w", l, err)
			}
			for _, p := range l.Leaders[1:] {
				if len(p.Voters) != 3 || slices.Contains(p.Voters, without) {
					return fmt.Errorf("%+v", p)
				}
			}
			return workload.CheckIdle(c)
		})
	})
}

// A cluster with more nodes than replicas spreads its partitions, and re-replicates the partitions of a removed node.
func TestClusterPlacesItsPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.grow(5)
			w.parts, w.compareEvery = 3, time.Minute
			defer w.end()
			err := w.form()
			if err == nil {
				err = errors.Join(w.writeEverywhere(0), w.placed(5*time.Minute, 3, ""))
			}
			if err == nil {
				id, _ := w.nodeID(4)
				w.members[4].kill(w.crash)
				_, _ = w.ask(0, "MILLRACE", "REMOVE", id) // the reply may time out
				err = w.placed(time.Minute, 3, id)
			}
			if n, failed := w.ask(1, "DBSIZE"); err != nil || n != int64(20) {
				return []string{fmt.Sprint(err, failed, n)}
			}
			return nil
		})
	})
}

// A merge gives a partition replicas on all nodes again, while its leader is being removed.
func TestRemovedLeaderLeavesAPartitionThatIsMerged(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	for _, pause := range []time.Duration{0, 20 * time.Millisecond, 100 * time.Millisecond} {
		simulateWith(t, 1, func(w *world) []string {
			w.grow(5)
			w.parts, w.compareEvery = 3, time.Minute
			defer w.end()
			return steps(w.form, func() error {
				ids := w.ids(0, 2, 4)
				return workload.InOrder(
					w.adminStep(append([]string{"PLACE", "2"}, ids...)...),
					sleep(500*time.Millisecond),
					w.adminStep("REMOVE", ids[0]),
					sleep(pause),
					func() error {
						_, err := w.admin(1, "MERGE", "2")
						return err
					},
				)
			}, w.members[0].wipe)
		})
	}
}

// The partitions of a standby have no Raft groups that the node could leave.
func TestNodeIsRemovedFromAStandby(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of the archive")
	simulateWith(t, 1, func(w *world) []string {
		w.parts, w.compareEvery = 3, time.Minute
		w.archives(func(*config.Config) {})
		s := w.standby("s", nodes)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form, func() error { return s.adminStep("REMOVE", s.ids(2)[0])() }, s.members[2].wipe)
	})
}
