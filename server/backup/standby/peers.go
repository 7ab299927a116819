package standby

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// getProgress returns how far the called node has followed the archive.
var getProgress = rpc.Method[rpc.None, *progress]{Name: "standby.Progress", Timeout: time.Second, Stage: rpc.Serving}

// askAll returns the progress of the other nodes that respond and are not leaving.
func (s *Standby) askAll(ctx context.Context) map[uint64]*progress {
	all, m := map[uint64]*progress{}, s.o.Cluster
	if m == nil {
		return all
	}
	for _, r := range getProgress.All(ctx, s.o.RPC, m.UpNodes(), rpc.None{}) {
		if n, _ := m.State().Node(r.Node); r.Err == nil && r.Value != nil && r.Node != s.o.Node && n.Phase != meta.Leaving {
			all[r.Node] = r.Value
		}
	}
	return all
}

// others is like askAll, but returns only nodes whose state is complete enough for a promotion.
func (s *Standby) others(ctx context.Context) map[uint64]*progress {
	all := s.askAll(ctx)
	maps.DeleteFunc(all, func(_ uint64, p *progress) bool { return !p.Fit })
	return all
}

// voters returns this node, and the other nodes for which fits returns true.
func (s *Standby) voters(ctx context.Context, fits func(*progress) bool) []uint64 {
	nodes := []uint64{s.o.Node}
	for node, p := range s.others(ctx) {
		if fits(p) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

func (s *Standby) handleProgress(context.Context, mesh.Identity, rpc.None) (*progress, error) {
	p := *s.published.Load()
	p.Takes, p.LacksKey = s.acceptsWrites(), s.lacksKey()
	return &p, nil
}
