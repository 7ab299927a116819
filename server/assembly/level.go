package assembly

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// raiseAgainAfter is the time between attempts to raise the feature level.
const raiseAgainAfter = time.Minute

// raiseLevel raises a standalone node's feature level once the node has run as a primary for an hour
// without interruption. Until then it can be rolled back. A standby gets its level from the primary's
// log.
func (n *Node) raiseLevel(ctx context.Context) {
	newest := n.outside.Table.Level()
	if level, _ := n.partitions.Levels(); level >= newest {
		return
	}
	var due <-chan time.Time // nil unless the node is a primary
	for {
		changed := n.role.Next()
		if n.role.Get().Role != meta.Leads {
			due = nil
		} else if due == nil {
			due = time.After(cluster.DefaultRaiseAfter)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-due:
			if n.tryRaise(ctx) {
				return
			}
			due = time.After(raiseAgainAfter)
		}
	}
}

// tryRaise reports whether the node has the newest feature level afterwards.
func (n *Node) tryRaise(ctx context.Context) bool {
	if n.readOnly() != nil { // without the archive's lease, a standby may have been promoted
		return false
	}
	err := n.partitions.Upgrade(ctx.Done(), "automatic upgrade")
	if err != nil && ctx.Err() == nil {
		n.logger.Warn("cannot raise the feature level", "code", "cluster-level-raise-failed", "err", err)
	}
	return err == nil
}
