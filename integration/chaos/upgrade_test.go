package chaos

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
)

var older = flag.String("older", "", "a released version, as a program or a commit, for the test of upgrades from it")

// While clients write, the nodes are upgraded one by one from a released version, rolled back, and upgraded again. No write is lost,
// and all replicas stay identical.
func TestUpgradeFromARelease(t *testing.T) {
	if *older == "" {
		t.Skip("needs a released version: go test ./integration/chaos -run Upgrade -args -older COMMIT")
	}
	if _, err := os.Stat(*older); err != nil {
		if *older, err = node.BuildCommit(t.TempDir(), *older); err != nil {
			t.Fatal(err)
		}
	}
	c := newClusterOf(t, *older, keptOnFailure(t), *nodes)
	r := newRound(t, c, *seed)
	r.failed(r.during("upgrade, back, and upgrade again", func() (err error) {
		conn := c.connect(0)
		defer conn.Close()
		stopTopic, err := r.startTopic(conn)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stopTopic()) }()
		for turn, next := range []string{node.Program(t), *older, node.Program(t)} {
			rng := rand.New(rand.NewPCG(*seed, uint64(turn)))
			for _, i := range rng.Perm(len(c.members)) {
				if err := c.replaceProgram(i, next, rng); err != nil {
					return fmt.Errorf("turn %d, node %d: %w", turn, i, err)
				}
			}
		}
		defer time.Sleep(2 * time.Second) // the clients work at the new level
		return c.until(func() error { return c.ask(0, joinTimeout, "MILLRACE", "UPGRADE") })
	}))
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
