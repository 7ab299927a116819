package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// withMoves runs happens while partitions split and merge, and also move if there are more nodes than replicas. It then waits for all
// operations to finish.
func (w *world) withMoves(happens func() error) error {
	moves, err := workload.StartMoves(w.movers(), w.nodes > nodes)
	if err != nil {
		return err
	}
	err = happens()
	found, refused, orders := moves.Stop()
	if w.calm {
		found = append(found, refused...)
	}
	w.trace.fault(fmt.Sprint(orders))
	if len(found) > 0 {
		return errors.Join(err, errors.New(strings.Join(found, "\n")))
	}
	if err != nil {
		return err
	}
	return w.atRest()
}

func (w *world) atRest() error {
	time.Sleep(2 * time.Second) // the overview can be up to a second stale
	return w.until(resumeIn, func() error {
		c, err := w.connect(0)
		if err != nil {
			return err
		}
		defer c.Close()
		return workload.CheckIdle(c)
	})
}

// eachSize runs a test on three nodes, which each host all partitions, and on five nodes.
func eachSize(t *testing.T, live func(w *world) []string) {
	for _, size := range []int{nodes, 5} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			if size > nodes {
				suite.Heavy(t, suite.Trials, "a further size; TestBackupWhilePartitionsChange has five nodes in the gate")
			}
			t.Parallel()
			eachSeed(t, 1, func(t *testing.T, seed uint64) {
				simulateWith(t, seed, func(w *world) []string {
					w.grow(size)
					return live(w)
				})
			})
		})
	}
}

// Clients observe partition changes only as latency.
func TestPartitionsChangeUnnoticed(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	eachSize(t, func(w *world) []string {
		w.calm = true
		found := w.play(func() error {
			return w.withMoves(func() error { time.Sleep(15 * time.Second); return nil })
		})
		for _, op := range w.ops {
			if op.Err != "" && len(found) < 5 {
				found = append(found, fmt.Sprintf("a client has got an error: %+v", op))
			}
		}
		found = append(found, steps(w.load.PipelineError)...)
		if !w.trace.contains("deleted a replica") {
			found = append(found, "no replica was dropped")
		}
		return found
	})
}

// injectDuringMoves injects faults while partitions change.
func (w *world) injectDuringMoves() error {
	// Exclude the fault with a time limit, which followers cannot meet over slow links with this many clients.
	untimed := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return strings.Contains(f.name, "has just come back") })
	return w.withMoves(func() error { return w.injectFaults(untimed, *faultCount) })
}

func TestPartitionsChangeUnderFaults(t *testing.T) {
	eachSize(t, func(w *world) []string { return w.play(w.injectDuringMoves) })
}

func TestWorkQueuesWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.grow(4)
			return w.playQueue(w.injectDuringMoves)
		})
	})
}

func TestBackupWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	withChains(t, 3, 20*time.Millisecond, func(w *world, c *chains) error {
		w.grow(5)
		if err := w.form(); err != nil {
			return err
		}
		return w.withMoves(func() error {
			for b := range 15 {
				w.wait(0, time.Second)
				if err := c.backUp(b % w.nodes); err != nil {
					return fmt.Errorf("backup %d: %w", b, err)
				}
			}
			return nil
		})
	})
}
