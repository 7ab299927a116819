package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// While clients write, the nodes are upgraded one by one from the last release, rolled back, and upgraded again. No write is lost,
// and all replicas stay identical.
func TestUpgradeFromARelease(t *testing.T) {
	suite.Heavy(t, suite.Gate, "builds the release; TestRollingUpgrade of package sim simulates an upgrade")
	parallelUnlessStrict(t)
	current, released := node.Program(t), node.ProgramOf(t, node.LastRelease)
	c := &cluster{t: t, net: faultnet.New(), timeout: opTimeout, program: released, partitions: max(*parts, 3)}
	c.begin(keptOnFailure(t), *nodes, nil)
	r := newRound(t, c, *seed)
	r.topics = true
	if err := c.isAtLevel(feature.Newest - 1); err != nil {
		t.Fatalf("node.LastRelease must name the version before this one: %v", err)
	}
	r.failed(r.during("upgrade, back, and upgrade again", func() (err error) {
		conn := c.connect(0)
		defer conn.Close()
		stopTopic, err := r.startTopic(conn)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stopTopic()) }()
		stopPacking := r.keepPacking()
		defer func() { err = errors.Join(err, stopPacking()) }()
		for turn, next := range []string{current, released, current} {
			rng := rand.New(rand.NewPCG(*seed, uint64(turn)))
			for _, i := range rng.Perm(len(c.members)) {
				if err := c.replaceProgram(i, next, rng); err != nil {
					return fmt.Errorf("turn %d, node %d: %w", turn, i, err)
				}
			}
		}
		defer time.Sleep(2 * time.Second) // the clients work at the new level
		if err := c.until(func() error { return c.ask(0, joinTimeout, "MILLRACE", "UPGRADE") }); err != nil {
			return err
		}
		return c.isAtLevel(feature.Newest)
	}))
}

// isAtLevel waits until every node reports a feature level.
func (c *cluster) isAtLevel(level uint32) error {
	return c.until(func() error {
		for i := range c.members {
			client := c.clientFor(i, opTimeout)
			info, err := client.InfoMap(c.t.Context(), "server").Result()
			client.Close()
			if err != nil {
				return err
			}
			if got := info["Server"]["millrace_level"]; got != fmt.Sprint(level) {
				return fmt.Errorf("node %d is at level %s, want %d", i, got, level)
			}
		}
		return nil
	})
}

// replaceProgram stops a node gracefully and restarts it with another binary. It returns after the clients have run against the mixed
// versions for a while.
func (c *cluster) replaceProgram(i int, next string, rng *rand.Rand) error {
	m := c.members[i]
	if err := m.stop(); err != nil {
		return err
	}
	m.program = next
	if err := m.start(); err != nil {
		return err
	}
	if err := c.awaitVoter(m); err != nil {
		return err
	}
	c.pause(rng, nil, time.Second, 2*time.Second)
	return nil
}
