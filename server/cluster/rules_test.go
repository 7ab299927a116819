package cluster_test

import (
	"context"
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

func TestJoiningNodeRecognizesVersion020(t *testing.T) {
	const hello, clients = 1, 9 // kinds of calls in released versions
	bubble(t, func(w *world) {
		for i, version := range []string{"0.2.0", "0.3.0"} {
			l, err := w.network.Listen(version)
			must.OK(w.t, err)
			self := mesh.Identity{Node: uint64(i + 1), Boot: 1, Cluster: "c", Addr: version}
			m := mesh.New(mesh.Options{Self: func() mesh.Identity { return self }, Secret: secret, Listener: l, Dial: w.network.Dial(version)})
			m.HandleCall(hello, func(context.Context, mesh.Identity, []byte) ([]byte, error) { return []byte("{}"), nil })
			if version == "0.3.0" {
				m.HandleCall(clients, func(context.Context, mesh.Identity, []byte) ([]byte, error) { return nil, errors.New("not a member") })
			}
			go func() { _ = m.Run(w.t.Context()) }()
		}
		o := mesh.Options{Self: func() mesh.Identity { return mesh.Identity{Addr: "new"} }, Secret: secret, Dial: w.network.Dial("new")}
		for _, row := range []struct {
			first, second string
			uses, fails   bool
		}{{"down", "0.2.0", true, false}, {"0.3.0", "0.2.0", true, false}, {"0.3.0", "down", false, false}, {"down", "down", false, true}} {
			peers := cluster.Peers{Nodes: []meta.Node{{Addr: row.first}, {Addr: row.second}}}
			if uses, err := peers.UsesRules020(w.t.Context(), o); uses != row.uses || (err != nil) != row.fails {
				w.t.Errorf("%+v: got %t, %v", row, uses, err)
			}
		}
	})
}
