package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions"
)

// How long the commands of operators may take.
const (
	removeWithin   = time.Minute
	transferWithin = 15 * time.Second
)

var _ commands.Cluster = (*Membership)(nil)

// Topology implements commands.Cluster.
func (m *Membership) Topology() *commands.Topology { return m.topology.Load() }

// Redirects implements commands.Cluster.
func (m *Membership) Redirects() bool { return m.o.Live.Config().Redirects() }

// Links implements commands.Cluster.
func (m *Membership) Links() (links []commands.ClusterLink) {
	for _, n := range m.State().Nodes() {
		if up, since := m.Linked(n.ID); up && n.ID != m.o.Origin.Node {
			links = append(links, commands.ClusterLink{Node: commands.NodeID(n.ID), Outgoing: true, Created: since})
		}
	}
	return links
}

// Traffic implements commands.Cluster.
func (m *Membership) Traffic() commands.ClusterTraffic {
	t := m.Cluster.Traffic()
	return commands.ClusterTraffic{Sent: t.Sent, Received: t.Received, Dropped: t.Dropped}
}

// CountKeysInSlot implements commands.Cluster.
func (m *Membership) CountKeysInSlot(slot uint16) (n int) {
	m.partitions.Inspect(func(m *commands.Machine) { n += m.CountKeysInSlot(slot) })
	return n
}

// KeysInSlot implements commands.Cluster.
func (m *Membership) KeysInSlot(slot uint16, most int) (names []string) {
	m.partitions.Inspect(func(m *commands.Machine) { names = append(names, m.KeysInSlot(slot, most-len(names))...) })
	return names
}

// Add implements commands.Cluster.
func (m *Membership) Add(addr string, done func(error)) {
	m.later(removeWithin, func(ctx context.Context) error { return m.Recruit(ctx, addr) }, done)
}

// later runs a command that takes long in a goroutine of its own, and calls done with its error.
// The command ends with the node.
func (m *Membership) later(within time.Duration, run func(context.Context) error, done func(error)) {
	m.running.Go(func() {
		ctx, cancel := context.WithTimeout(m.below, within)
		defer cancel()
		done(run(ctx))
	})
}

// Remove implements commands.Cluster. A node that removes itself answers as soon as the cluster has
// decided it, as it serves no clients after that.
func (m *Membership) Remove(node commands.NodeID, done func(error)) {
	m.later(removeWithin, func(ctx context.Context) error {
		if why := m.asked(ctx).Without(node.String()).Remove; why != "" {
			return errors.New("ERR nothing was removed: " + why)
		}
		if err := m.Cluster.Remove(ctx, uint64(node)); err != nil || uint64(node) == m.o.Origin.Node {
			return err
		}
		return m.WaitGone(ctx, uint64(node))
	}, done)
}

// Keep implements commands.Cluster.
func (m *Membership) Keep(node commands.NodeID, done func(error)) {
	m.later(removeWithin, func(ctx context.Context) error { return m.Cluster.Keep(ctx, uint64(node)) }, done)
}

// asked returns the nodes and the leaders by what all nodes tell now.
func (m *Membership) asked(ctx context.Context) *overview.Report {
	m.observe(ctx)
	var r overview.Report
	m.Describe(&r, OverviewWithin)
	return &r
}

// Transfer implements commands.Cluster.
func (m *Membership) Transfer(partition int, to commands.NodeID, done func(error)) {
	m.later(transferWithin, func(ctx context.Context) (err error) {
		if to != 0 {
			if err := mayLead(m.asked(ctx), partition, to); err != nil {
				return err
			}
		}
		for _, p := range m.Topology().Partitions {
			if partition == commands.AllPartitions || partition == p.Number {
				err = errors.Join(err, m.Cluster.Transfer(ctx, uint32(p.Number), uint64(to)))
			}
		}
		return err
	}, done)
}

// mayLead returns why a node can't lead a partition now, or one of all partitions.
func mayLead(r *overview.Report, partition int, node commands.NodeID) error {
	for i := range r.Leaders {
		if partition != commands.AllPartitions && partition != r.Leaders[i].Partition {
			continue
		}
		if l := &r.Leaders[i]; !l.Everywhere && !slices.Contains(l.Voters, node.String()) {
			return fmt.Errorf("ERR node %v can't lead partition %d: it has no replica of it", node, l.Partition)
		}
		if why := r.Lacks(&r.Leaders[i], node.String()); why != "" {
			return fmt.Errorf("ERR node %v can't lead partition %d now: it %s", node, r.Leaders[i].Partition, why)
		}
	}
	return nil
}

var errSnapshotRunning = errors.New("ERR a snapshot is being taken")

// Snapshot implements commands.Cluster.
func (m *Membership) Snapshot(number int, done func(error)) {
	of := m.partitions.All()
	if number != commands.AllPartitions {
		pt := m.partitions.Get(replication.PartitionID(number))
		if pt == nil {
			done(fmt.Errorf("ERR this node has no replica of partition %d", number))
			return
		}
		of = []*partitions.Partition{pt}
	}
	take := m.partitions.Saver.Begin(of)
	if take == nil {
		done(errSnapshotRunning)
		return
	}
	m.later(removeWithin, func(context.Context) error { return take() }, done)
}
