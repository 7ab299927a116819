package membership

import (
	"context"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/cluster/meta"
	"github.com/millrace-io/millrace/internal/state/shares"
)

// byOrder is the reason of what an operator has ordered. A partition that was placed so stays where it is.
const byOrder = "ordered"

// order runs an order of an operator.
func (m *Membership) order(words func(context.Context) ([]string, error), done func(error)) {
	m.later(removeWithin, func(ctx context.Context) error {
		list, err := words(ctx)
		if err == nil {
			err = m.Order(ctx, list...)
		}
		if m.refresh(); err != nil {
			return fmt.Errorf("ERR %w", err)
		}
		return nil
	}, done)
}

func just(words ...string) func(context.Context) ([]string, error) {
	return func(context.Context) ([]string, error) { return words, nil }
}

// Split implements commands.Cluster.
func (m *Membership) Split(partition, slot int, done func(error)) {
	m.order(func(ctx context.Context) (_ []string, err error) {
		if slot == commands.Halves {
			slot, err = m.middle(ctx, partition, nil)
		}
		return []string{meta.CmdSplit, strconv.Itoa(partition), strconv.Itoa(slot), byOrder}, err
	}, done)
}

// middle asks the leader of a partition where a split would halve it, without cutting any of these runs.
func (m *Membership) middle(ctx context.Context, partition int, whole []shares.Run) (int, error) {
	p := m.Topology().Partition(partition)
	if p == nil || p.Leader == 0 {
		return 0, fmt.Errorf("partition %d has no leader", partition)
	}
	a := m.ask(ctx, uint64(p.Leader), question{Kind: askMiddle, Partition: uint32(partition), Whole: whole})
	return int(a.Slot), a.err
}

// Merge implements commands.Cluster.
func (m *Membership) Merge(partition int, done func(error)) {
	m.order(just(meta.CmdMerge, strconv.Itoa(partition), byOrder), done)
}

// Cancel implements commands.Cluster.
func (m *Membership) Cancel(done func(error)) { m.order(just(meta.CmdCancel), done) }

// Place implements commands.Cluster.
func (m *Membership) Place(partition int, nodes []commands.NodeID, done func(error)) {
	ids, why := make([]uint64, len(nodes)), byOrder
	for i, n := range nodes {
		ids[i] = uint64(n)
	}
	if len(nodes) == 0 { // it stays where it is, until the cluster has a reason
		p, _ := m.State().Partition(uint32(partition))
		ids, why = p.Nodes, ""
	}
	m.order(just(meta.PlaceArgs(uint32(partition), ids, why)...), done)
}
