package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/backuptest"
)

// One cluster uses all features: packs, splits, merges, moves, node removal, an encrypted archive, a standby, queues, topics and scripts.
// After the faults it must recover, stay within its resource bounds, and report accurate status on every node.
func TestChaosWithEverything(t *testing.T) {
	suite.Heavy(t, suite.Trials, "takes five minutes; TestEverything of package sim has the same scenario")
	parallelUnlessStrict(t)
	location, keyFile := keptOnFailure(t), backuptest.KeyFile(t)
	archiving := []string{"--backup-to", location, "--backup-log", "yes", "--backup-key", backuptest.PublicKey, "--backup-key-file", keyFile}
	c := newCluster(t, keptOnFailure(t), max(*nodes, 4), archiving...)
	c.moves = true
	if err := retryUntilOutput(c, "The archive is intact", "check", location, "--backup-key-file", keyFile); err != nil {
		t.Fatal(err)
	}
	standby := newCluster(t, keptOnFailure(t), 2, append(archiving, "--follow")...)
	r := newRound(t, c, *seed)
	r.topics = true
	r.before = func() error { return workload.InOrder(r.killAtEachStep, r.restartWhileRemoved) }
	if r.failed(r.run()) {
		return
	}
	err := workload.InOrder(c.healed, c.showsNodeAsDown, c.truth().ShowsRate,
		func() error { return c.restoresAsReported(location) },
		func() error {
			return retryUntilOutput(c, demoted, "cluster", "demote", "--addr", c.members[0].addr)
		},
		func() error {
			return retryUntilOutput(c, promoted, "cluster", "promote", "--addr", standby.members[0].addr)
		},
	)
	if err != nil {
		r.failed([]string{err.Error()})
		return
	}
	r.cluster = standby
	r.failed(r.check())
}

// killAtEachStep kills the node that logs a step of a split, merge or move, once per step.
func (r *round) killAtEachStep() error {
	plain := strings.NewReplacer(`"step":"add learner"`, `step="add learner"`, `"step":"`, "step=")
	count := func(step string) (counts []int) {
		for _, m := range r.cluster.members {
			counts = append(counts, strings.Count(plain.Replace(m.log()), step))
		}
		return counts
	}
	for _, step := range workload.OperationSteps {
		before := count(step)
		err := r.cluster.until(func() error {
			for i, n := range count(step) {
				if n > before[i] {
					r.cluster.members[i].kill()
					return nil
				}
			}
			return fmt.Errorf("no node has reached the step %q", step)
		})
		if err := errors.Join(err, r.cluster.heal()); err != nil {
			return err
		}
	}
	return nil
}

// restartWhileRemoved starts removing a node, and restarts the node before the removal completes. A new node replaces it.
func (r *round) restartWhileRemoved() error {
	s := &membership{cluster: r.cluster, rng: rand.New(rand.NewPCG(r.seed, 5))}
	i := s.leader()
	m, by := r.cluster.members[i], (i+1)%len(r.cluster.members)
	_ = r.cluster.ask(by, 300*time.Millisecond, "MILLRACE", "REMOVE", fmt.Sprintf("%016x", m.identity())) // rejoin retries
	m.kill()
	p, err := m.launched()
	if err != nil {
		return err
	}
	m.leave()
	if err := s.remove(m, by); err != nil {
		return err
	}
	select {
	case <-p.Done():
	case <-time.After(joinTimeout):
		return fmt.Errorf("node %d was removed and still runs after %v", i, joinTimeout)
	}
	return s.rejoin(i, by)
}

func (c *cluster) showsNodeAsDown() error {
	m := c.members[1]
	m.kill()
	return errors.Join(c.truth().ShowsAsDown(1, fmt.Sprintf("%016x", m.identity())), c.heal(), c.truth().Healed())
}

// restoresAsReported verifies the reported earliest recovery point ("back to"), also after all backups have been deleted.
func (c *cluster) restoresAsReported(location string) error {
	restore := func(at time.Time) error {
		args := []string{"restore", location, "--backup-key-file", backuptest.KeyFile(c.t), "--dir", filepath.Join(c.t.TempDir(), "data")}
		if !at.IsZero() {
			args = append(args, "--at", at.Format(time.RFC3339Nano))
		}
		if out, err := exec.Command(node.Program(c.t), args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
	err := c.truth().RestoresAsReported(restore)
	backups, _ := filepath.Glob(filepath.Join(location, "*.backup")) // the pattern is valid
	for _, file := range backups {
		err = errors.Join(err, os.Remove(file))
	}
	if err != nil {
		return err
	}
	return c.truth().RestoresAsReported(restore)
}
