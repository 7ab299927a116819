package chaos

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The unmodified binary must tolerate every fault that can be injected from outside the process.
func TestChaos(t *testing.T) {
	parallelUnlessStrict(t)
	chaos(t, newCluster(t, keptOnFailure(t), *nodes))
}

// Like TestChaos, with disks that fill up, fail fsync and lose unsynced data, and with clock jumps.
func TestChaosOnBadDisks(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kind of chaos; see TestChaos")
	parallelUnlessStrict(t)
	chaos(t, newFaultyCluster(t, keptOnFailure(t), *nodes))
}

// chaos runs rounds until the configured duration has elapsed or a round fails.
func chaos(t *testing.T, c *cluster) {
	t.Logf("-seed %d -nodes %d -partitions %d", *seed, *nodes, *parts)
	began := time.Now()
	for n := uint64(0); n == 0 || time.Since(began) < *duration; n++ {
		r := newRound(t, c, *seed+n)
		if r.failed(r.run()) {
			return
		}
		if err := r.clean(); err != nil {
			t.Fatal(err)
		}
	}
	truth := c.truth()
	must.OK(t, truth.Healed())
	t.Run("log is bounded", func(t *testing.T) {
		suite.Heavy(t, suite.Gate, "waits for five snapshots; package sim has the same check")
		must.OK(t, truth.LogIsBounded())
	})
	must.OK(t, errors.Join(truth.WithinBounds(), c.stopAll()))
}

// failed reports a round's violations, and saves the data needed to debug them.
func (r *round) failed(found []string) bool {
	if len(found) == 0 {
		return false
	}
	r.t.Errorf("-seed %d, faults: %s\n%s", r.seed, strings.Join(r.events, "; "), strings.Join(found, "\n"))
	if err := r.save(filepath.Dir(r.cluster.members[0].dir), found); err != nil {
		r.t.Error(err)
	}
	return true
}

// keptOnFailure returns a directory that is preserved if the test fails.
func keptOnFailure(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "chaos")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("kept in ", dir)
			return
		}
		os.RemoveAll(dir)
	})
	return dir
}
