package compaction

import (
	"context"
	"fmt"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions"
)

// rewrite runs the first phase for the partitions that this node leads.
func (c *Compactor) rewrite(ctx context.Context) (covered []uint32, err error) {
	if err := c.running.LockContext(ctx); err != nil {
		return nil, err
	}
	defer c.running.Unlock()
	for _, pt := range c.set.All() {
		if !pt.Leads() {
			continue
		}
		switch err := c.rewriteOne(ctx, pt); {
		case err == nil:
			covered = append(covered, uint32(pt.ID))
		case pt.Leads(): // otherwise the next leader continues
			return nil, fmt.Errorf("partition %s: %w", pt.ID, err)
		}
	}
	return covered, nil
}

func (c *Compactor) rewriteOne(ctx context.Context, pt *partitions.Partition) error {
	if err := catchUp(ctx, pt); err != nil {
		return err
	}
	for now := pt.Clock(); hasExpired(pt, now); { // clients see these keys as deleted already
		if err := pt.Propose(ctx, &replication.Request{Args: [][]byte{[]byte(commands.InternalExpire)}}); err != nil {
			return err
		}
	}
	return c.set.Packer.RewriteDeleted(ctx, pt)
}

func hasExpired(pt *partitions.Partition, now int64) (expired bool) {
	pt.WithMachine(func(m *commands.Machine) {
		deadline, ok := m.State().NextDeadline()
		expired = ok && deadline <= now
	})
	return expired
}

// purge runs the second phase.
func (c *Compactor) purge(ctx context.Context) (covered []uint32, err error) {
	if err := c.running.LockContext(ctx); err != nil {
		return nil, err
	}
	defer c.running.Unlock()
	if _, err := c.catchUpAll(ctx); err != nil { // the log then has all commands that added the deleted entries
		return nil, err
	}
	first, err := c.set.Snapshotter.TurnLog()
	if err != nil {
		return nil, err
	}
	covered, err = c.catchUpAll(ctx) // the snapshots then cover the earlier segments
	if err != nil {
		return nil, err
	}
	if err := c.set.Packer.Purge(ctx, c.set.Snapshotter.ReplaceAll); err != nil {
		return nil, err
	}
	return covered, c.set.Snapshotter.CollectLog(ctx, first)
}

// catchUpAll is catchUp for all replicas, and returns their partitions.
func (c *Compactor) catchUpAll(ctx context.Context) (covered []uint32, err error) {
	for _, pt := range c.set.All() {
		if err := catchUp(ctx, pt); err != nil {
			return nil, fmt.Errorf("partition %s: %w", pt.ID, err)
		}
		covered = append(covered, uint32(pt.ID))
	}
	return covered, nil
}

// catchUp blocks until a replica has applied all committed log entries.
func catchUp(ctx context.Context, pt *partitions.Partition) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpWithin)
	defer cancel()
	err := pt.Barrier(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("wait for the replica to catch up: %w", ctx.Err())
	}
	return err
}
