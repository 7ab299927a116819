package assembly

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/server/partitions/compaction"
)

func newCompactor(n *Node) *compaction.Compactor {
	c := compaction.New(n.partitions)
	if n.membership != nil {
		c.Join(n.rpc, n.membership.Observer)
	}
	return c
}

// Compact implements commands.Operator.
func (no node) Compact() error {
	if no.n.partitions.Follows() {
		return errors.New("READONLY a standby cannot be compacted: compact the primary, and recreate the standby from a later backup")
	}
	ctx, cancel := no.n.life.untilStopped(context.Background())
	defer cancel()
	if err := no.n.compactor.Run(ctx); err != nil {
		return fmt.Errorf("compaction is incomplete, and must be run again: %w", err)
	}
	no.n.logger.Info("deleted entries erased from all pack files, snapshots and logs")
	return nil
}
