package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The data directories of a running cluster are copied one after another. The copies are started as a cluster, two of them first. The
// third may have entries that the first two lack, or the reverse. Either it joins them and all replicas are equal, or it exits and its
// directory keeps its data.
func TestCopiedDataDirsNeverDiffer(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	eachSeed(t, bothShapes, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			defer w.end()
			found, err := w.startCopies()
			if err != nil {
				found = append(found, err.Error())
			}
			return found
		})
	})
}

func (w *world) startCopies() (found []string, err error) {
	if err := w.form(); err != nil {
		return nil, err
	}
	if err := w.begin(); err != nil {
		return nil, err
	}
	copies := make([]*vfs.Mem, nodes)
	order := w.rng.Perm(nodes)
	for n, i := range order {
		if n == 2 { // only the last copy has the later entries, in terms that the other two copies will also reach
			if err := errors.Join(w.kill(w.leader()), w.heal()); err != nil {
				return nil, err
			}
		}
		w.wait(0, time.Second)
		m := w.members[i]
		if w.rng.IntN(2) == 0 {
			m.stop()
		}
		copies[i] = m.disk.KillProcess()                             // the node keeps running, as with a file system snapshot
		if err := copies[i].Remove("data/starts.json"); err != nil { // admit all copies, to exercise the other safeguards
			return nil, err
		}
		m.start()
		if err := m.ready(); err != nil {
			return nil, err
		}
	}
	w.load.Stop()
	w.end()
	w.trace.note("copies start, %v", order)
	for i, m := range w.members {
		m.disk = copies[i]
	}
	late := w.members[order[2]]
	for _, i := range order[:2] {
		w.members[i].start()
	}
	for _, i := range order[:2] {
		if err := w.members[i].ready(); err != nil {
			return nil, err
		}
	}
	for n := range 10 {
		if _, err := w.ask(order[n%2], "XADD", "copies", "*", "n", fmt.Sprint(n)); err != nil {
			return nil, err
		}
	}
	late.start()
	p := late.process
	p.doomed.Store(true)
	if err := late.ready(); err != nil {
		return nil, err
	}
	time.Sleep(10 * time.Second)
	select {
	case <-p.Done:
		if assembly.EndingOf(p.Err) != assembly.Refused {
			return nil, fmt.Errorf("the node with the last copy ended with %w", p.Err)
		}
		return nil, nil
	default:
	}
	digests, err := w.awaitConverged()
	return history.Equal(digests), err
}
