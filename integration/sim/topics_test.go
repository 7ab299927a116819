package sim

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// withTopic runs happens while clients use a topic, and then checks their history.
func (w *world) withTopic(happens func() error) error {
	topic := &workload.Topic{Seed: w.seed, Key: "topic", AckWait: 2 * time.Second, Jumps: w.jumps, Connect: w.clients().Connect}
	if err := w.with(0, topic.Create); err != nil {
		return err
	}
	topic.Start()
	err := workload.InOrder(happens, w.resumed, func() error {
		return w.until(resumeIn, func() error { return w.with(0, topic.Drain) })
	})
	topic.Stop()
	if err != nil {
		return err
	}
	w.t.Log(topic)
	return w.with(1, topic.Check)
}

// skewClocks makes the machines' clocks differ by up to two seconds, from their next boot on. Each stays within a second of a
// majority, or the partitions would not follow it.
func (w *world) skewClocks() {
	for i, m := range w.members {
		m.skew = time.Duration(i%3) * skewStep
	}
}

const skewStep = 990 * time.Millisecond

// skewLeaders gives three leaders different clocks. With more than three nodes, two of them may have had the same.
func (w *world) skewLeaders() {
	leaders := slices.Compact(w.leadersSeenBy(0))
	if len(leaders) != 3 {
		return
	}
	slices.SortFunc(leaders, func(a, b int) int { return cmp.Compare(w.members[a].skew, w.members[b].skew) })
	for i, node := range leaders {
		m := w.members[node]
		m.skew = time.Duration(i) * skewStep
		m.clock.Store(int64(m.skew))
	}
}

// converged waits until all replicas have the same state.
func (w *world) converged() error {
	digests, err := w.awaitConverged()
	return errors.Join(err, problems(history.Equal(digests)))
}

// playTopic runs a topic on three partitions with skewed clocks while happens runs. It returns the violations.
func (w *world) playTopic(happens func() error) []string {
	defer w.end()
	w.parts = 3
	w.skewClocks()
	return steps(w.form, w.awaitSkew, func() error {
		return w.withPacks(func() error {
			return w.withTopic(func() error { return w.withPipelines(happens) })
		})
	}, w.converged, w.checkPipelines)
}

func TestTopicUnderFaults(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestTopicIsRecreatedBehindACache uses a topic with -race")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			return w.playTopic(func() error { return w.injectFaults(faults, *faultCount) })
		})
	})
}

// Partitions split and merge under faults. With five nodes they also move, and each has nodes without a replica.
func TestTopicWhileShardsMove(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	eachSize(t, func(w *world) []string { return w.playTopic(w.injectDuringMoves) })
}

// Workers and followers continue while the feature level rises.
func TestTopicThroughAnUpgrade(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestTopicUnderFaults")
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.members[0].table = commandstest.OlderTable()
			return w.playTopic(func() error {
				upgrade := func() error { return w.until(resumeIn, w.expect(1, "MILLRACE UPGRADE", "OK")) }
				return workload.InOrder(sleep(2*time.Second), func() error { return w.run(0, commandstest.Table()) }, upgrade, sleep(2*time.Second))
			})
		})
	})
}
