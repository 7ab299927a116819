package offline

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// checkLost returns an error if the old cluster's running nodes and the nodes of the old directories together form a quorum. In that
// case nothing is lost, and the stopped nodes only need to be started.
func (r *recoverer) checkLost(ctx context.Context) error {
	peers := r.peers()
	if peers == nil {
		return nil
	}
	secure, err := r.TLS()
	if err != nil {
		return err
	}
	m := mesh.New(mesh.Options{Self: func() mesh.Identity { return mesh.Identity{} }, TLS: secure, NoAuthentication: true, Dial: r.Dial})
	var running sync.WaitGroup
	up := make([]string, len(peers.Nodes)) // addresses of the running nodes
	for i, n := range peers.Nodes {
		if n.Phase != meta.Member || r.has(n.ID) {
			continue
		}
		running.Go(func() {
			found, err := m.NodeAt(ctx, n.Addr)
			var op *net.OpError
			switch {
			case err == nil && found.Node == n.ID:
				up[i] = n.Addr
			case err != nil && !(errors.As(err, &op) && op.Op == "dial"):
				r.Logger.Warn("cannot identify the process at a lost node's address: if the cluster uses TLS, pass its TLS settings with --config",
					"code", "cluster-peers-unverified", "addr", n.Addr, "err", err)
			}
		})
	}
	running.Wait()
	up = slices.DeleteFunc(up, func(addr string) bool { return addr == "" })
	state, _ := r.metaState(ctx) // if it is unreadable, all members count as voters
	voters, lost := cluster.CountVoters(state, peers.Nodes, func(n meta.Node) bool { return r.has(n.ID) || slices.Contains(up, n.Addr) })
	if len(up) == 0 || voters-len(lost) <= voters/2 {
		return nil
	}
	return fmt.Errorf("recovery is not needed: the cluster can still reach a quorum with %s. Start the node on its old data directory %s. To roll "+
		"back to the state in that directory instead, which loses later writes, stop all nodes first",
		strings.Join(up, " and "), r.from[0].Dir())
}

// peers returns the nodes of the old cluster, or nil if no directory records them.
func (r *recoverer) peers() *cluster.Peers {
	for _, f := range r.from {
		if f.peers != nil {
			return f.peers
		}
	}
	return nil
}
