package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// withMoves runs happens while partitions split and merge, and waits until they are at rest again.
func (w *world) withMoves(happens func() error) error {
	moves, err := workload.StartMoves(w.load.Options, false)
	if err != nil {
		return err
	}
	err = happens()
	found, orders := moves.Stop()
	w.trace.fault(fmt.Sprint(orders))
	if len(found) > 0 {
		return errors.Join(err, errors.New(strings.Join(found, "\n")))
	}
	if err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // an overview may be a second old
	return w.until(resumeIn, func() error {
		c, err := w.connect(0)
		if err != nil {
			return err
		}
		defer c.Close()
		return workload.Settled(c)
	})
}

// Clients notice nothing but time.
func TestSlotsMoveUnnoticed(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			found := w.play(func() error {
				return w.withPacks(func() error { return w.withMoves(func() error { time.Sleep(15 * time.Second); return nil }) })
			})
			for _, op := range w.ops {
				if op.Err != "" && len(found) < 5 {
					found = append(found, fmt.Sprintf("a client has got an error: %+v", op))
				}
			}
			if !w.trace.says("this node has dropped a replica") {
				found = append(found, "no partition was merged")
			}
			return found
		})
	})
}

func TestSlotsMoveUnderFaults(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			return w.play(func() error {
				return w.withPacks(func() error { return w.withMoves(func() error { return w.torment(faults, *strike) }) })
			})
		})
	})
}
