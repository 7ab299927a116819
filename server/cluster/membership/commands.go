package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
)

// Timeouts of administrative commands.
const (
	removeWithin   = time.Minute
	transferWithin = 15 * time.Second
)

var _ commands.Cluster = (*Admin)(nil)

// Admin implements commands.Cluster: the commands with which operators inspect and change the cluster.
type Admin struct {
	m *Membership
}

// Topology implements commands.Cluster.
func (ad *Admin) Topology() *commands.Topology { return ad.m.Observer.Topology() }

// Redirects implements commands.Cluster.
func (ad *Admin) Redirects() bool { return ad.m.o.Live.Config().Redirects() }

// Links implements commands.Cluster.
func (ad *Admin) Links() (links []commands.ClusterLink) {
	for _, n := range ad.m.Cluster.Meta.State().Nodes() {
		if up, since := ad.m.Cluster.Links.Linked(n.ID); up && n.ID != ad.m.o.Origin.Node {
			links = append(links, commands.ClusterLink{Node: commands.NodeID(n.ID), Outgoing: true, Created: since})
		}
	}
	return links
}

// Traffic implements commands.Cluster.
func (ad *Admin) Traffic() (sent, received, dropped uint64) {
	return ad.m.Cluster.RPC.Traffic()
}

// CountKeysInSlot implements commands.Cluster.
func (ad *Admin) CountKeysInSlot(slot uint16) (n int) {
	ad.m.partitions.Inspect(func(m *commands.Machine) { n += m.CountKeysInSlot(slot) })
	return n
}

// KeysInSlot implements commands.Cluster.
func (ad *Admin) KeysInSlot(slot uint16, limit int) (names []string) {
	ad.m.partitions.Inspect(func(m *commands.Machine) { names = append(names, m.KeysInSlot(slot, limit-len(names))...) })
	return names
}

// Add implements commands.Cluster.
func (ad *Admin) Add(addr string, done func(error)) {
	ad.runAsync(removeWithin, func(ctx context.Context) error { return ad.m.Cluster.Recruit(ctx, addr) }, done)
}

// runAsync runs a slow command in a new goroutine, and calls done with its error. The command is cancelled when the node stops.
func (ad *Admin) runAsync(within time.Duration, run func(context.Context) error, done func(error)) {
	ad.m.running.Go(func() {
		ctx, cancel := context.WithTimeout(ad.m.runCtx, within)
		defer cancel()
		done(run(ctx))
	})
}

// Remove implements commands.Cluster. A node that removes itself replies as soon as the removal is committed, because it serves no
// clients after that.
func (ad *Admin) Remove(node commands.NodeID, done func(error)) {
	ad.runAsync(removeWithin, func(ctx context.Context) error {
		if why := ad.testedReport(ctx).Without(node.String()).Remove; why != "" {
			return errors.New("ERR node not removed: " + why)
		}
		if err := ad.m.resharder.CheckRemoval(ctx, uint64(node)); err != nil {
			return fmt.Errorf("ERR node not removed: %w", err)
		}
		if err := ad.m.Cluster.Meta.Remove(ctx, uint64(node)); err != nil || uint64(node) == ad.m.o.Origin.Node {
			return err
		}
		return ad.m.Cluster.Meta.WaitGone(ctx, uint64(node))
	}, done)
}

// Keep implements commands.Cluster.
func (ad *Admin) Keep(node commands.NodeID, done func(error)) {
	ad.runAsync(removeWithin, func(ctx context.Context) error { return ad.m.Cluster.Meta.CancelRemoval(ctx, uint64(node)) }, done)
}

// testedReport is like freshReport, but a node or link counts toward a quorum only if it has just passed a test.
func (ad *Admin) testedReport(ctx context.Context) *overview.Report {
	disks := ad.m.Cluster.Monitor.CheckDisks(ctx)
	ad.m.Observer.awaitLinks(ctx)
	r := ad.freshReport(ctx)
	for _, node := range disks {
		r.DoubtNode(commands.NodeID(node).String())
	}
	for _, p := range ad.m.Cluster.Monitor.CheckLinks(ctx) {
		r.DoubtLink(commands.NodeID(p.A).String(), commands.NodeID(p.B).String())
	}
	return r
}

// freshReport polls all nodes, and returns a report on the nodes and the leaders.
func (ad *Admin) freshReport(ctx context.Context) *overview.Report {
	ad.m.Observer.Poll(ctx)
	var r overview.Report
	ad.m.Observer.Describe(&r, OverviewWithin)
	return &r
}

// Transfer implements commands.Cluster.
func (ad *Admin) Transfer(partition int, to commands.NodeID, done func(error)) {
	ad.runAsync(transferWithin, func(ctx context.Context) (err error) {
		if to != 0 {
			if err := mayLead(ad.freshReport(ctx), partition, to); err != nil {
				return err
			}
		}
		for _, p := range ad.m.Observer.Topology().Partitions {
			if partition != commands.AllPartitions && partition != p.Number {
				continue
			}
			failed := ad.m.Cluster.Transfer(ctx, uint32(p.Number), uint64(to))
			if partition == commands.AllPartitions && errors.Is(failed, cluster.ErrNoPartition) {
				continue // merged in the meantime
			}
			err = errors.Join(err, failed)
		}
		return err
	}, done)
}

// mayLead returns an error if a node cannot currently lead a partition. partition may be commands.AllPartitions.
func mayLead(r *overview.Report, partition int, node commands.NodeID) error {
	for i := range r.Leaders {
		if partition != commands.AllPartitions && partition != r.Leaders[i].Partition {
			continue
		}
		if l := &r.Leaders[i]; !l.Everywhere && !slices.Contains(l.Voters, node.String()) {
			return fmt.Errorf("ERR node %v cannot become the leader of partition %d: it has no replica of that partition", node, l.Partition)
		}
		if why := r.Lacks(&r.Leaders[i], node.String()); why != "" {
			return fmt.Errorf("ERR node %v cannot become the leader of partition %d now: it %s", node, r.Leaders[i].Partition, why)
		}
	}
	return nil
}

var errSnapshotRunning = errors.New("ERR a snapshot is already in progress")

// Snapshot implements commands.Cluster.
func (ad *Admin) Snapshot(number int, done func(error)) {
	of := ad.m.partitions.All()
	if number != commands.AllPartitions {
		pt := ad.m.partitions.Get(replication.PartitionID(number))
		if pt == nil {
			done(fmt.Errorf("ERR this node has no replica of partition %d", number))
			return
		}
		of = []*partitions.Partition{pt}
	}
	take := ad.m.partitions.Snapshotter.Begin(of)
	if take == nil {
		done(errSnapshotRunning)
		return
	}
	ad.runAsync(removeWithin, func(context.Context) error { return take() }, done)
}

// reshard runs an operation on partitions in the background.
func (ad *Admin) reshard(operation func(context.Context) error, done func(error)) {
	ad.runAsync(removeWithin, func(ctx context.Context) error {
		defer ad.m.Observer.refresh()
		err := operation(ctx)
		if err == nil || strings.HasPrefix(err.Error(), "UNCERTAIN") {
			return err
		}
		return fmt.Errorf("ERR %w", err)
	}, done)
}

// Split implements commands.Cluster.
func (ad *Admin) Split(partition, slot int, done func(error)) {
	ad.reshard(func(ctx context.Context) error { return ad.m.resharder.Split(ctx, partition, slot) }, done)
}

// CheckSplit implements commands.Cluster.
func (ad *Admin) CheckSplit(partition, slot int) ([]string, error) {
	ctx, cancel := context.WithTimeout(ad.m.runCtx, removeWithin)
	defer cancel()
	return ad.m.resharder.CheckSplit(ctx, partition, slot)
}

// Merge implements commands.Cluster.
func (ad *Admin) Merge(partition int, done func(error)) {
	ad.reshard(func(ctx context.Context) error { return ad.m.resharder.Merge(ctx, partition) }, done)
}

// Cancel implements commands.Cluster.
func (ad *Admin) Cancel(done func(error)) { ad.reshard(ad.m.resharder.Cancel, done) }

// Place implements commands.Cluster.
func (ad *Admin) Place(partition int, nodes []commands.NodeID, done func(error)) {
	ad.reshard(func(ctx context.Context) error { return ad.m.resharder.Place(ctx, partition, nodes) }, done)
}
