package assembly

import (
	"context"
	"errors"
	"time"
)

// leavingEvery is how often a node that is leaving its cluster logs why it still runs.
const leavingEvery = 30 * time.Second

// leaving returns a channel that is closed when the node must leave its cluster. It returns nil on a standalone node.
func (n *Node) leaving() <-chan struct{} {
	if n.membership == nil {
		return nil
	}
	return n.membership.Cluster.Leaving()
}

// errKept stops a node whose removal was cancelled. Run then restarts it.
var errKept = errors.New("the removal of this node was canceled")

// leave blocks until the node is removed from all Raft groups. All clients must have been answered. Meanwhile the node keeps voting,
// because the others may have no quorum without it. The error reports the removal, or is errKept if the removal was cancelled.
func (n *Node) leave(ctx context.Context) error {
	n.membership.Cluster.Drained()
	ticker := time.NewTicker(leavingEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-n.life.failed:
			return err
		case <-n.membership.Cluster.Kept():
			return errKept
		case <-ctx.Done():
			n.handOver(ctx)
			return nil
		case <-ticker.C:
			n.logger.Warn("this node was removed and serves no clients, but still votes because the others have no quorum without it: "+
				"start the nodes that are down, or cancel the removal on another node",
				"code", "node-removal-stalled", "command", "millrace cluster keep "+n.disk.DataDir.Node().ID)
		}
	}
}

// handOver transfers the leadership of all Raft groups to other nodes before this node stops.
func (n *Node) handOver(ctx context.Context) {
	if n.membership == nil {
		return
	}
	ctx, done := n.life.untilBroken(context.WithoutCancel(ctx))
	defer done()
	n.membership.HandOver(ctx)
}
