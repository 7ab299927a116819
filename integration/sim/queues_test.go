package sim

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Under any fault, a work queue loses no job and never redelivers a finished job. A poison job becomes exactly one dead letter. A
// scheduled job is added once, and so is each occurrence of a cron rule.
func TestWorkQueuesUnderFaults(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestSim and TestPartitionsChangeUnderFaults run the same goroutines")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			return w.playQueue(func() error { return w.injectFaults(faults, *faultCount) })
		})
	})
}

// playQueue runs a cluster with a work queue while happens runs. It returns the violations.
func (w *world) playQueue(happens func() error) []string {
	defer w.end()
	found, err := w.checkQueue(happens)
	if err != nil {
		found = append(found, err.Error())
	}
	return found
}

func (w *world) checkQueue(happens func() error) ([]string, error) {
	if err := w.form(); err != nil {
		return nil, err
	}
	q := &workload.Queue{Seed: w.seed, AckWait: 2 * time.Second, Jumps: w.jumps, Connect: func(rng *rand.Rand) (workload.Conn, error) { return w.connect(rng.IntN(w.nodes)) }}
	crons := &cronTwins{w: w}
	if err := errors.Join(w.with(0, q.Create), w.with(0, crons.create)); err != nil {
		return nil, err
	}
	time.Sleep(time.Until(crons.first) - time.Duration(1+w.seed%4)*time.Second) // the occurrence falls among the faults
	q.Start()
	stopResending := crons.resend()
	err := errors.Join(w.withPacks(happens), w.resumed())
	if err == nil {
		err = w.until(resumeIn, func() error { return w.with(0, q.Drain) })
	}
	q.Stop()
	stopResending()
	if err == nil {
		err = w.until(time.Minute+resumeIn, func() error { return w.with(0, crons.check) })
	}
	if err != nil {
		return nil, err
	}
	digests, err := w.awaitConverged()
	found := history.Equal(digests)
	return found, errors.Join(err, w.with(1, func(c workload.Conn) error {
		broken, err := q.Check(c)
		found = append(found, broken...)
		return err
	}))
}

// with calls fn with a connection to a member.
func (w *world) with(i int, fn func(workload.Conn) error) error {
	c, err := w.connect(i)
	if err != nil {
		return err
	}
	defer c.Close()
	return fn(c)
}
