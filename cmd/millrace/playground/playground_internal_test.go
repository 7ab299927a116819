package playground

import (
	"net/netip"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestFreePortsAreDistinctAndNotEphemeral(t *testing.T) {
	const firstEphemeral = 32768 // on Linux; it is higher on macOS
	nodes, err := plan(Options{Nodes: 3}, t.TempDir())
	must.OK(t, err)
	seen := map[string]bool{}
	for _, n := range nodes {
		for _, addr := range []string{n.addr, n.clusterAddr, n.httpAddr} {
			if seen[addr] || netip.MustParseAddrPort(addr).Port() >= firstEphemeral {
				t.Errorf("another socket can take %s", addr)
			}
			seen[addr] = true
		}
	}
}
