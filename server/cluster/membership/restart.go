package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// restartWithin allows for the tests of disks and links.
const restartWithin = 20 * time.Second

// Restart restarts a node of the cluster, or this node if node is 0. It refuses if writes would be unavailable meanwhile.
func (ad *Admin) Restart(node commands.NodeID, done func(error)) {
	ad.runAsync(restartWithin, func(ctx context.Context) error {
		if why := ad.restartObstacle(ctx, node); why != "" {
			return errors.New("ERR restart rejected because writes would be unavailable: " + why)
		}
		if node == 0 || uint64(node) == ad.m.o.Origin.Node {
			return ad.m.o.Node.Restart()
		}
		if _, err := restartNode.Call(ctx, ad.m.Cluster.RPC, uint64(node), rpc.None{}); err != nil {
			return fmt.Errorf("ERR restart request to node %s failed: %w", node, err)
		}
		return nil
	}, done)
}

// RestartObstacle returns why writes would be unavailable while this node is down, or "" if they would not.
func (ad *Admin) RestartObstacle() string {
	ctx, cancel := context.WithTimeout(ad.m.runCtx, restartWithin)
	defer cancel()
	return ad.restartObstacle(ctx, 0)
}

// restartObstacle is RestartObstacle for any node. 0 means this node.
func (ad *Admin) restartObstacle(ctx context.Context, node commands.NodeID) string {
	return ad.testedReport(ctx).Without(cmp.Or(node, ad.m.Observer.Topology().Self).String()).Restart
}
