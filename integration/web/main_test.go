package web

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

func TestMain(m *testing.M) { node.Main(m) }

// startConsole starts a standalone node for a test of the console. It has several partitions,
// because a single one hides bugs in scans, totals and commands with several keys.
func startConsole(t *testing.T) *node.Server {
	t.Helper()
	return node.NewServer(t, t.TempDir(), "--partitions", "4")
}
