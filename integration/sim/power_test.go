package sim

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A cluster whose machines all lose power simultaneously, many times, keeps every acknowledged write.
func TestPowerLossLosesNothing(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "TestEachBugIsFound runs one of its seeds with -race")
	faults := []fault{
		{name: "all lose power", inject: func(w *world) error { return w.unplug(w.rng.Perm(nodes)...) }},
		{name: "a majority loses power", inject: func(w *world) error { return w.unplug(w.majority()...) }},
	}
	const few = 6
	eachSeed(t, few, func(t *testing.T, seed uint64) { simulate(t, seed, faults) })
}

// A node must sync its term and vote before it sends them, because other nodes rely on them. The test repeatedly kills the leader.
// During the election it checks the other nodes' disks after each write: a power loss must never undo a term or a vote.
func TestVotesSurvivePowerLoss(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		if err := w.form(); err != nil {
			return []string{err.Error()}
		}
		for range 3 {
			w.members[w.leader()].kill(w.crash) // the election follows immediately, so watchVotes must start right away
			if err := w.watchVotes(5 * time.Second); err != nil {
				return []string{err.Error()}
			}
			if err := w.heal(); err != nil {
				return []string{err.Error()}
			}
			if err := w.watchVotes(2 * time.Second); err != nil {
				return []string{err.Error()}
			}
		}
		return nil
	})
}

// watchVotes compares the written votes with the synced votes for the duration d.
func (w *world) watchVotes(d time.Duration) error {
	seen := make([]int64, nodes)
	for began := time.Now(); time.Since(began) < d; time.Sleep(100 * time.Microsecond) {
		synctest.Wait()
		for i, m := range w.members {
			p := m.process
			if p == nil || p.writes.Load() == seen[i] {
				continue
			}
			seen[i] = p.writes.Load()
			written, err := w.votesOn(m.disk.KillProcess())
			if err != nil {
				return err
			}
			kept, err := w.votesOn(m.disk.CrashKeepNothing())
			if err != nil {
				return fmt.Errorf("node %d after a power loss: %w", i, err)
			}
			for g := range written {
				a, b := written[g], kept[g]
				if a.Term != b.Term || a.VoteTerm != b.VoteTerm || !bytes.Equal(a.VoteFor, b.VoteFor) {
					return fmt.Errorf("node %d, group %d: %+v would be %+v after a power loss", i, g, a, b)
				}
			}
		}
	}
	return nil
}

// votesOn returns the terms and votes of all groups on a disk that no process uses.
func (w *world) votesOn(disk *vfs.Mem) ([]log.State, error) {
	l, err := log.Open(disk, "data/log", log.Options{SegmentBytes: 1 << 20, Fatal: func(error) {}})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	var all []log.State
	for g := range w.parts + 1 {
		all = append(all, l.Group(log.GroupID(g)).State())
	}
	return all, nil
}
