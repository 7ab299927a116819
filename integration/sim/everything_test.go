package sim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
)

// restartAtEachStep cuts the power of the node that logs a step of a partition operation, once per step.
func (w *world) restartAtEachStep() error {
	type reached struct {
		step string
		node int
	}
	left := map[string]bool{}
	for _, step := range workload.OperationSteps {
		left[step] = true
	}
	defer w.trace.setWatch(nil)
	for len(left) > 0 {
		next, wanted := make(chan reached, 1), maps.Clone(left)
		w.trace.setWatch(func(line []byte) {
			for step := range wanted {
				for node := range w.nodes {
					if bytes.Contains(line, []byte(step)) && bytes.Contains(line, fmt.Append(nil, " on=", w.name, node, " ")) && len(next) == 0 {
						next <- reached{step, node}
					}
				}
			}
		})
		select {
		case r := <-next:
			delete(left, r.step)
			w.trace.fault("power loss at " + r.step)
			w.members[r.node].kill(w.crash)
		case <-time.After(resumeIn):
			return fmt.Errorf("no node has reached the steps %q", slices.Sorted(maps.Keys(left)))
		}
		w.wait(0, time.Second)
		if err := w.heal(); err != nil {
			return err
		}
	}
	return nil
}

// One cluster uses all features: packs, splits, merges, moves, node removal, an encrypted archive, a standby, queues, topics, scripts
// and unsharded databases. After the faults it must recover, stay within its resource bounds, and report accurate status on every node.
func TestEverything(t *testing.T) {
	suite.Heavy(t, suite.Gate, "takes a minute of CPU time")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.grow(5)
			w.parts, w.jumps, w.compareEvery = 3, false, 10*time.Second
			w.encrypts(nil)
			s := w.standby("s", 1)
			defer w.end()
			defer s.end()
			if found := steps(w.form, w.backedUp, s.form, w.begin); found != nil {
				return found
			}
			small, unsharded := smallStreams{}, new(unshardedKeys)
			if found := w.underAllFaults(small, unsharded); found != nil {
				return found
			}
			truth := w.truth()
			return steps(truth.Healed, truth.LogIsBounded, truth.WithinBounds, w.showsNodeAsDown, truth.ShowsRate, w.restoresAsReported,
				func() error { return w.hasSmallStreams(small) }, func() error { return w.switchOverTo(s) }, func() error { return s.hasSmallStreams(small) },
				func() error { return s.hasUnshardedKeys(*unsharded) })
		})
	})
}

// underAllFaults runs the clients, a work queue, a topic and small streams under faults, and returns the violations.
func (w *world) underAllFaults(small smallStreams, unsharded *unshardedKeys) []string {
	q := &workload.Queue{Seed: w.seed, AckWait: 2 * time.Second, Connect: func(rng *rand.Rand) (workload.Conn, error) { return w.connect(rng.IntN(w.nodes)) }}
	err := w.with(0, q.Create)
	if err == nil {
		q.Start()
		faults := func() error {
			return workload.InOrder(w.restartAtEachStep, w.restartWhileRemoved, func() error { return w.injectFaults(steady(), *faultCount/2) })
		}
		err = w.withPacks(func() error {
			return w.withTopic(func() error {
				return w.withSmallStreams(small, func() error {
					return w.withModes(unsharded, func() error { return w.withMoves(faults) })
				})
			})
		})
		err = errors.Join(err, w.resumed())
		if err == nil {
			err = w.until(resumeIn, func() error { return w.with(0, q.Drain) })
		}
		q.Stop()
	}
	w.ops = w.load.Stop()
	if err != nil {
		return []string{err.Error()}
	}
	found := w.check()
	return append(found, steps(func() error {
		return w.with(1, func(c workload.Conn) error {
			broken, err := q.Check(c)
			return errors.Join(err, problems(broken))
		})
	})...)
}

// restartWhileRemoved starts removing a node, and restarts the node before the removal completes. A new node replaces it.
func (w *world) restartWhileRemoved() error {
	i := w.rng.IntN(w.nodes)
	id, err := w.nodeID(i)
	if err != nil {
		return err
	}
	m, by := w.members[i], (i+1)%w.nodes
	w.trace.fault("a node restarts while it is removed")
	m.process.doomed.Store(true)
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		_, _ = w.ask(by, "MILLRACE", "REMOVE", id) // rejoin retries
	}()
	w.wait(0, time.Second)
	m.kill(w.crash)
	w.wait(0, time.Second)
	m.start()
	<-asked
	return w.rejoin(i, by, id)
}

func (w *world) showsNodeAsDown() error {
	i := w.rng.IntN(w.nodes)
	id, err := w.nodeID(i)
	if err != nil {
		return err
	}
	w.members[i].stop()
	return errors.Join(w.truth().ShowsAsDown(i, id), w.heal(), w.truth().Healed())
}

// restoresAsReported verifies the reported earliest recovery point ("back to"), also after all backups have been deleted.
func (w *world) restoresAsReported() error {
	restores := func() error {
		return w.truth().RestoresAsReported(func(at time.Time) error {
			_, _, err := w.restoreTo("", offline.Target{At: at})
			return err
		})
	}
	return workload.InOrder(restores, func() error { return w.bucket.delete("*.backup") }, restores, func() error { return w.shows(time.Minute, "backups-lost") })
}

// switchOverTo demotes the cluster and promotes its standby, which must have the latest write.
func (w *world) switchOverTo(s *world) error {
	return workload.InOrder(
		func() error { return w.set("last", "1") },
		func() error { return w.retryAdmin("already a standby", "DEMOTE") },
		func() error { return s.retryAdmin("already the primary", "PROMOTE") },
		func() error { return errors.Join(s.has("last", "1"), s.set("first", "1"), same(resumeIn, s)) },
	)
}
