package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
)

// The nodes are upgraded and rolled back one by one under load, until the cluster uses a new feature. From then on an older version
// cannot be a member, and reports why. In this test the older version is the current one without APPEND.
func TestRollingUpgrade(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestSim and TestPartitionsChangeUnderFaults run the same goroutines")
	older, newer := commandstest.OlderTable("append"), commandstest.NewerTable("append")
	simulateWith(t, 1, func(w *world) []string {
		for _, m := range w.members {
			m.table = older
		}
		return w.play(func() error { return w.upgrade(older, newer) })
	})
}

func (w *world) upgrade(older, newer *commands.Table) error {
	steps := []struct {
		node     int
		table    *commands.Table
		wantText string // the expected reply to APPEND from a node with the newer version
	}{
		{0, newer, "requires Millrace"},
		{1, newer, "requires Millrace"},
		{0, older, "requires Millrace"}, // one node is rolled back
		{0, newer, "requires Millrace"},
		{2, newer, "to enable it now, run millrace cluster upgrade"},
		{1, older, "requires Millrace"},
		{1, newer, "to enable it now, run millrace cluster upgrade"},
	}
	for i, step := range steps {
		w.wait(time.Second, 3*time.Second) // lets the clients work
		if err := w.run(step.node, step.table); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
		for node, m := range w.members {
			wantText := step.wantText
			if m.table == older {
				wantText = "unknown command"
			}
			if err := w.awaitRejection(node, wantText); err != nil {
				return fmt.Errorf("step %d: node %d: %w", i, node, err)
			}
		}
	}
	if _, err := w.ask(2, "MILLRACE", "UPGRADE"); err != nil {
		return err
	}
	for i := range w.members {
		if n, err := w.ask(i, "APPEND", "new", "x"); err != nil || n != int64(i+1) {
			return fmt.Errorf("APPEND on node %d, once the cluster is upgraded: %v, %w", i, n, err)
		}
	}
	return w.tooLate(older, newer)
}

// run restarts a node with another version.
func (w *world) run(node int, table *commands.Table) error {
	m := w.members[node]
	m.stop()
	m.table = table
	m.start()
	if err := m.ready(); err != nil {
		return err
	}
	return w.awaitVoter(node)
}

// awaitRejection waits until a node rejects APPEND with an error containing words. The node may need a moment to learn the other
// nodes' versions.
func (w *world) awaitRejection(node int, words string) error {
	return w.until(startTimeout, func() error {
		reply, err := w.ask(node, "APPEND", "new", "x")
		if err == nil || !strings.Contains(err.Error(), words) {
			return fmt.Errorf("want an error with %q: %v, %v", words, reply, err)
		}
		return nil
	})
}

// tooLate restarts a node with the older version. It must exit without causing damage.
func (w *world) tooLate(older, newer *commands.Table) error {
	m := w.members[1]
	m.stop()
	m.table = older
	m.start()
	p := m.process
	p.doomed.Store(true)
	<-p.Done
	if !errors.Is(p.Err, replication.ErrNewer) || !strings.Contains(p.Err.Error(), fmt.Sprintf("this version supports only up to %d", older.Level())) {
		return fmt.Errorf("the older version ended with %w", p.Err)
	}
	return w.run(1, newer)
}
