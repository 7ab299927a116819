//go:build gate

package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A member's data directory is copied while the member is down, and both copies are started. The second process exits with an
// explanation, and the cluster keeps running.
func TestClusterRejectsACopiedDataDir(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster of processes; package assembly tests the same in one process")
	t.Parallel()
	c := node.NewCluster(t)
	down := c.Follower() // a leader would have to regain leadership after each start
	m := c.Nodes[down]
	m.MustStop()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(m.Dir)); err != nil {
		t.Fatal(err)
	}
	c.Start(down)
	c.AwaitStable()
	clusterAddr := ports.Reserve(t)
	node.Refuses(t, node.Refusal{
		Args:     []string{"--dir", copied, "--addr", "127.0.0.1:0", "--cluster-addr", clusterAddr, "--cluster-secret", "s", "--log-level", "error"},
		WantText: []string{clusterAddr, m.Args[3], "is a copy", "never start a node from this data directory again"}, Code: 77,
	})
	m.MustStop()
	node.Refuses(t, node.Refusal{ // the copy is rejected even while the original is down
		Args:     []string{"--dir", copied, "--addr", "127.0.0.1:0", "--cluster-addr", clusterAddr, "--cluster-secret", "s", "--log-level", "error"},
		WantText: []string{copied, "was rejected by its cluster", clusterAddr, "never start a node from this data directory again"}, Code: 77,
	})
	c.Start(down)
	c.AwaitStable()
	for i := range c.Nodes {
		node.MustDo(t, c.Nodes[i].Client(), "XADD", "k", "*", "f", "v")
	}
	if n := m.Client().XLen(t.Context(), "k").Val(); n != 3 {
		t.Errorf("%d entries, want 3", n)
	}
	c.Stop()
}
