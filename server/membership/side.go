package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/cluster/meta"
	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions"
)

// addPartitions has the cluster look after the groups of the partitions. Those of a standby have none.
func (m *Membership) addPartitions() {
	for _, pt := range m.partitions.All() {
		if !pt.Follows() {
			m.AddPartition(pt.ID, pt.Partition)
		}
	}
}

// Follow is partitions.Set.Follow in a cluster.
func (m *Membership) Follow(ctx context.Context) error {
	return m.rearrange(func() error {
		for _, pt := range m.partitions.All() {
			m.DropPartition(pt.ID)
		}
		return m.partitions.Follow(ctx)
	})
}

// Lead is partitions.Set.Lead in a cluster.
func (m *Membership) Lead(ctx context.Context, anew bool) error {
	return m.rearrange(func() error {
		m.lay(m.State())
		err := m.partitions.Lead(ctx, anew, m.Cluster.Membership)
		if err == nil {
			m.addPartitions()
		}
		return err
	})
}

func (m *Membership) rearrange(do func() error) error {
	m.arranging <- struct{}{}
	defer func() {
		<-m.arranging
		m.refresh()
		m.look()
	}()
	return do()
}

// lay has the node's own replicas serve the partitions that it has taken over.
func (m *Membership) lay(state *meta.State) {
	var layout []partitions.Wanted
	for _, p := range state.Layout() {
		if id := replication.PartitionID(p.Number); m.partitions.Get(id) != nil {
			layout = append(layout, partitions.Wanted{ID: id, Share: p.Share, Here: true})
		}
	}
	m.partitions.Lay(m.below, m.running, layout)
}

// followedPartitions returns the partitions of a standby as clients are shown them. Each node has all of them, and answers for itself.
func (m *Membership) followedPartitions(nodes []commands.ClusterNode) (all []commands.ClusterPartition) {
	for _, pt := range m.partitions.All() {
		memory, packs := pt.Sizes()
		part := commands.ClusterPartition{Number: int(pt.ID), Leader: commands.NodeID(m.o.Origin.Node), Bytes: memory + packs}
		if share := pt.Holding().Share; share.Len() > 0 {
			part.Slots = []commands.SlotRange{{First: share.First, Last: share.End - 1}}
		}
		for _, n := range nodes {
			if n.State != commands.NodeRemoved {
				part.Replicas = append(part.Replicas, commands.ClusterReplica{Node: n.ID, Voter: true, Applied: pt.Applied()})
			}
		}
		all = append(all, part)
	}
	return all
}

// CantFollow says why the nodes have no room to be a standby, in which each has all partitions; "": they have.
func (m *Membership) CantFollow() string {
	polled := m.polled.Load()
	if !slices.ContainsFunc(m.State().Layout(), func(p meta.Partition) bool { return p.Nodes != nil }) {
		return ""
	}
	all := int64(0)
	for _, g := range polled.Groups {
		all += g.Figures.Memory
	}
	for _, n := range polled.Nodes {
		if n.Load.MaxMemory > 0 && n.Load.MaxMemory < all {
			return fmt.Sprintf("each node of a standby has all partitions, %s, and node %s has %s of memory", overview.Bytes(all), meta.FormatID(n.ID), overview.Bytes(n.Load.MaxMemory))
		}
	}
	return ""
}

// Leaders returns all partitions by the nodes that answer for them: this one for those that it serves, else their leaders. 0 has those without
// a leader. A new partition that has neither slots nor a leader yet is left out.
func (m *Membership) Leaders() map[uint64][]replication.PartitionID {
	by, t := map[uint64][]replication.PartitionID{}, m.Topology()
	for _, p := range m.State().Layout() {
		id, leader := replication.PartitionID(p.Number), uint64(0)
		if known := t.Partition(int(p.Number)); known != nil {
			leader = uint64(known.Leader)
		}
		if leader == 0 && p.Len() == 0 && id != 0 {
			continue
		}
		if m.served(id) {
			leader = m.o.Origin.Node
		}
		by[leader] = append(by[leader], id)
	}
	return by
}

// Turn returns how many nodes come before this one when one of them has to write a backup or the archive, -1 if it is not up, and how many are
// up. The first is the one that leads the fewest partitions, of equals the one with the lowest id. Each node works that out for itself.
// Version 0.2.0 finds the same one, and makes no backups when it is not the first.
func (m *Membership) Turn() (turn, of int) { return turnOf(m.Topology()) }

func turnOf(t *commands.Topology) (turn, of int) {
	var line []commands.NodeID
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.State == commands.NodeUp {
			line = append(line, n.ID)
		}
	}
	slices.SortStableFunc(line, func(a, b commands.NodeID) int { return cmp.Compare(len(t.Leads(a)), len(t.Leads(b))) }) // they are sorted by id
	return slices.Index(line, t.Self), len(line)
}
