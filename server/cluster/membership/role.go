package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/reshard"
)

// addPartitions registers the partitions' Raft groups with the cluster. The partitions of a standby have none.
func (rs *Replicas) addPartitions() {
	for _, pt := range rs.m.partitions.All() {
		if !pt.Follows() {
			rs.m.Cluster.Groups.AddPartition(pt.ID, pt.Partition)
		}
	}
}

// Follow switches the replicas from Raft to following the archive. It wraps partitions.Follower.Follow, and unregisters their Raft
// groups from the cluster.
func (rs *Replicas) Follow(ctx context.Context) error {
	return rs.replaceReplicas(func() error {
		for _, pt := range rs.m.partitions.All() {
			rs.m.Cluster.Groups.DropPartition(pt.ID)
		}
		return rs.m.partitions.Follower.Follow(ctx)
	})
}

// Lead switches the replicas from following the archive to Raft. It wraps partitions.Follower.Lead, and registers their Raft groups
// with the cluster.
func (rs *Replicas) Lead(ctx context.Context, anew bool) error {
	return rs.replaceReplicas(func() error {
		rs.serveLocally(rs.m.Cluster.Meta.State())
		err := rs.m.partitions.Follower.Lead(ctx, anew, rs.m.Cluster.Membership)
		if err == nil {
			rs.addPartitions()
		}
		return err
	})
}

func (rs *Replicas) replaceReplicas(do func() error) error {
	rs.reconciling.Lock()
	defer func() {
		rs.reconciling.Unlock()
		rs.m.Observer.refresh()
		clusterHost{rs.m}.MetaChanged()
	}()
	return do()
}

// serveLocally makes the local replicas serve their partitions after the cluster's promotion.
func (rs *Replicas) serveLocally(state *meta.State) {
	var layout []partitions.Placement
	for _, p := range state.Layout() {
		if id := replication.PartitionID(p.Number); rs.m.partitions.Get(id) != nil {
			layout = append(layout, partitions.Placement{ID: id, Share: p.Assignment, Local: true})
		}
	}
	rs.m.partitions.Layout.Update(rs.m.runCtx, rs.m.running, layout)
}

// StandbyObstacle returns why the cluster cannot become a standby, or "" if it can. Each standby node needs memory and disk
// space for all partitions.
func (ob *Observer) StandbyObstacle() string {
	polled := ob.polled.Load()
	if !slices.ContainsFunc(ob.m.Cluster.Meta.State().Layout(), func(p meta.Partition) bool { return p.Nodes != nil }) {
		return ""
	}
	all := int64(0)
	for _, g := range polled.Groups {
		all += g.Stats.Memory
	}
	for _, n := range polled.Nodes {
		if n.Load.MaxMemory > 0 && n.Load.MaxMemory < all {
			return fmt.Sprintf("each node of a standby holds all partitions (%s), but node %s has only %s of memory",
				display.Bytes(all), meta.FormatID(n.ID), display.Bytes(n.Load.MaxMemory))
		}
		if lack := reshard.LacksSpace(&n, bytesElsewhere(polled, n.ID)); lack != "" {
			return "each node of a standby holds all partitions, and " + lack
		}
	}
	return ""
}

// bytesElsewhere returns the size of the partitions of which a node has no replica.
func bytesElsewhere(polled *cluster.Status, node uint64) (bytes int64) {
	for _, g := range polled.Groups {
		if !slices.ContainsFunc(g.Members, func(m replication.Member) bool { return m.Node == node }) {
			bytes += g.Stats.Memory + g.Stats.Packs
		}
	}
	return bytes
}
