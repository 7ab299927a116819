package sim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// haveVotes returns a step that waits until exactly these nodes vote in the meta group and in partition 0.
func (w *world) haveVotes(ids *[]string, nodes ...int) func() error {
	return func() error {
		var want []string
		for _, node := range nodes {
			want = append(want, (*ids)[node])
		}
		slices.Sort(want)
		return w.until(2*time.Minute, func() error {
			time.Sleep(2 * time.Second) // the overview can be up to a second stale
			r, err := w.overview(0)
			if err != nil {
				return err
			}
			for _, voters := range [][]string{r.Meta.Voters, r.Leaders[0].Voters} {
				if !slices.Equal(slices.Sorted(slices.Values(voters)), want) {
					return fmt.Errorf("the voters are %v, want %v", voters, want)
				}
			}
			return nil
		})
	}
}

func TestLargeClusterHasFiveVoters(t *testing.T) {
	suite.Heavy(t, suite.Gate, "seven nodes")
	inCluster(t, func(w *world) { w.grow(7) }, func(w *world) []func() error {
		var ids []string
		configure := func(name, value string) func() error {
			return func() error {
				_, err := w.ask(0, "CONFIG", "SET", name, value)
				return err
			}
		}
		return []func() error{
			func() error {
				ids = w.ids(0, 1, 2, 3, 4, 5, 6)
				return w.writeEverywhere(6)
			},
			w.haveVotes(&ids, 0, 1, 2, 3, 4),
			configure("max-voters", "all"), w.haveVotes(&ids, 0, 1, 2, 3, 4, 5, 6),
			configure("max-voters", "5"), w.haveVotes(&ids, 0, 1, 2, 3, 4),
			func() error {
				_, err := w.admin(0, "TRANSFER", "0", ids[6])
				return err
			},
			w.haveVotes(&ids, 0, 1, 2, 3, 6),
			func() error {
				w.members[1].kill(w.crash)
				w.members[6].kill(w.crash)
				return nil
			},
			w.haveVotes(&ids, 0, 2, 3, 4, 5),
			func() error { // three of seven nodes are now a quorum
				w.members[2].kill(w.crash)
				w.members[3].kill(w.crash)
				return errors.Join(w.writeEverywhere(5), w.heal())
			},
			w.finishes(time.Minute, "SPLIT", "0", "0"), w.finishes(time.Minute, "MERGE", "1"),
			w.truth().Healed,
		}
	})
}

// A learner of partition 0 serves clients, so it must receive the batches of a merge as a voter does.
func TestMergeIntoPartitionZeroWaitsForItsLearners(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(6) }, func(w *world) []func() error {
		return []func() error{
			w.manyKeys, w.finishes(time.Minute, "SPLIT", "0", "0"),
			func() error { return w.finishes(time.Minute, append([]string{"PLACE", "1"}, w.ids(0, 1, 2)...)...)() },
			func() error {
				for _, m := range w.members[:5] {
					w.network.Rate(m.bus, w.members[5].bus, 20<<10)
				}
				_, err := w.admin(0, "MERGE", "1")
				time.Sleep(15 * time.Second)
				return err
			},
			func() error {
				r, err := w.overview(0)
				if err == nil && r.Leaders[0].Slots != "" {
					return fmt.Errorf("slots %s have moved while the learner was still copying the source", r.Leaders[0].Slots)
				}
				w.links()
				return err
			},
			w.truth().Healed,
		}
	})
}
