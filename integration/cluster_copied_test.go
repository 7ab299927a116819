//go:build gate

package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A member's data directory is copied while the member is down, and both copies are started. The second process exits with an
// explanation, and the cluster keeps running.
func TestClusterRejectsACopiedDataDir(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster of processes; package server tests the same in one process")
	t.Parallel()
	c := serveCluster(t)
	down := c.follower() // a leader would have to regain leadership after each start
	m := c.nodes[down]
	m.stop()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(m.dir)); err != nil {
		t.Fatal(err)
	}
	c.start(down)
	c.awaitStable()
	clusterAddr := ports.Reserve(t)
	refuses(t, refusal{
		args:     []string{"--dir", copied, "--addr", "127.0.0.1:0", "--cluster-addr", clusterAddr, "--cluster-secret", "s", "--log-level", "error"},
		wantText: []string{clusterAddr, m.args[3], "is a copy", "never start a node from this data directory again"}, code: 77,
	})
	m.stop()
	refuses(t, refusal{ // the copy is rejected even while the original is down
		args:     []string{"--dir", copied, "--addr", "127.0.0.1:0", "--cluster-addr", clusterAddr, "--cluster-secret", "s", "--log-level", "error"},
		wantText: []string{copied, "was rejected by its cluster", clusterAddr, "never start a node from this data directory again"}, code: 77,
	})
	c.start(down)
	c.awaitStable()
	for i := range c.nodes {
		mustDo(t, c.nodes[i].client(), "XADD", "k", "*", "f", "v")
	}
	if n := m.client().XLen(t.Context(), "k").Val(); n != 3 {
		t.Errorf("%d entries, want 3", n)
	}
	c.stop()
}
