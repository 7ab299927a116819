package chaos

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var takeovers = flag.Int("takeovers", 2, "how often TestChaosAcrossTakeovers promotes the standby")

// The archive is written under all faults. After each round the standby is promoted, and its state must match the round's history.
// Before the last promotion all nodes of the primary are killed; the earlier promotions are planned switchovers.
func TestChaosAcrossTakeovers(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kind of chaos; see TestChaos")
	parallelUnlessStrict(t)
	location := filepath.Join(keptOnFailure(t), "archive")
	if err := os.Mkdir(location, 0o700); err != nil {
		t.Fatal(err)
	}
	from := newCluster(t, keptOnFailure(t), *nodes, "--backup-to", location, "--backup-log", "yes")
	if err := retryUntilOutput(from, "The archive is intact", "check", location); err != nil {
		t.Fatal(err)
	}
	to := newCluster(t, keptOnFailure(t), *nodes, "--backup-to", location, "--backup-log", "yes", "--follow")
	for n := range *takeovers {
		r := newRound(t, from, *seed+uint64(n))
		if r.failed(r.run()) {
			return
		}
		var err error
		if n < *takeovers-1 {
			err = retryUntilOutput(from, demoted, "cluster", "demote", "--addr", from.members[0].addr)
		} else {
			err = from.lose(location)
		}
		if err = errors.Join(err, retryUntilOutput(to, promoted, "cluster", "promote", "--force", "--addr", to.members[0].addr)); err != nil {
			t.Fatal(err)
		}
		r.cluster = to
		if r.failed(r.check()) {
			return
		}
		from, to = to, from
	}
	if err := from.stopAll(); err != nil {
		t.Error(err)
	}
}

// lose kills all nodes as soon as the archive contains every write acknowledged so far.
func (c *cluster) lose(location string) error {
	conn := c.connect(0)
	defer conn.Close()
	for range 2 { // the file with the second write ends after a recovery point that includes the first
		key := fmt.Sprint("last", time.Now().UnixNano())
		if _, err := workload.One(conn, "SET", key, "1"); err != nil {
			return err
		}
		if err := retryUntilOutput(c, regexp.QuoteMeta("SET "+key), "log", "dump", location, "--at", "1m", "--match", key); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		m.kill()
	}
	return nil
}

// These patterns match the output of a demotion or a promotion that has taken effect.
const (
	demoted  = "this cluster is (now|already) a standby"
	promoted = "this cluster is now the primary|the cluster was promoted but"
)

// retryUntilOutput reruns the binary until its output matches a regular expression.
func retryUntilOutput(c *cluster, pattern string, args ...string) error {
	for began := time.Now(); ; {
		out, err := exec.Command(node.Program(c.t), args...).CombinedOutput()
		if regexp.MustCompile(pattern).Match(out) {
			return nil
		}
		if time.Since(began) > resumeIn {
			return fmt.Errorf("millrace %v: %v: %s", args, err, out)
		}
		if err := c.tick(); err != nil {
			return err
		}
	}
}
