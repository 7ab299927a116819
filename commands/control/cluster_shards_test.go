package control_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
)

// clustered is a node that has nothing but a cluster.
type clustered struct {
	commands.Node
	cluster commands.Cluster
}

func (c clustered) Cluster() commands.Cluster { return c.cluster }

type tlsSession struct{ plainSession }

func (tlsSession) TLS() bool { return true }

func TestClusterShardsNamesTheHostsThatTheSessionCanUse(t *testing.T) {
	three := commandstest.ThreeNodes()
	three.Nodes[0].TLS = commands.Endpoint{Host: "a.example", Port: 8001}
	three.Nodes[1].TLS = commands.Endpoint{Host: "b.example", Port: 8002}
	topology := commands.NewTopology(three.Self, three.Epoch, three.Nodes, three.Partitions)
	cluster := commandstest.NewCluster(topology)
	cluster.Redirect = true

	for _, row := range []struct {
		session      commands.Session
		want, absent string
	}{
		{plainSession{}, `"port", 7002, "tls-port", 8002, "ip", "127.0.0.1", "endpoint", "127.0.0.1"`, "example"},
		{tlsSession{}, `"port", 7002, "tls-port", 8002, "ip", "b.example", "endpoint", "b.example"`, "7003"}, // it has no TLS
	} {
		got := serveSession(t, clustered{cluster: cluster}, row.session, "CLUSTER SHARDS")
		if !strings.Contains(got, row.want) || strings.Contains(got, row.absent) {
			t.Errorf("%T: got %s, want %s and no %s", row.session, got, row.want, row.absent)
		}
	}
}
