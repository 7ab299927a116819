package membership

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/partitions"
)

// addRetry is the retry delay after a replica could not be added.
const addRetry = time.Second

// Replicas adds and drops this node's replicas to match the meta group's state.
type Replicas struct {
	m           *Membership
	changed     syncx.Signal // wakes reconcile when the meta group's state changes
	reconciling syncx.Mutex  // held while replicas are added, dropped or replaced
}

// reconcile adds the replicas that the meta group assigns to this node, and drops the others, until ctx ends.
func (rs *Replicas) reconcile(ctx context.Context) {
	for {
		var again <-chan time.Time
		if pause := rs.reconcileOnce(ctx); pause > 0 {
			again = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return
		case <-rs.changed:
		case <-again:
		}
	}
}

// reconcileOnce adds and drops replicas to match the meta state. It returns the delay until it must be called again, or 0 to wait for
// the next change.
func (rs *Replicas) reconcileOnce(ctx context.Context) (pause time.Duration) {
	rs.reconciling.Lock()
	defer rs.reconciling.Unlock()
	state := rs.m.Cluster.Meta.State()
	rs.m.partitions.Layout.SetMigrations(migrationsOf(state))
	if rs.m.partitions.Follows() { // on a standby the archive, not the meta group, determines which partitions exist
		if !rs.m.partitions.Layout.Update(ctx, rs.m.running, nil) {
			return watchEvery
		}
		return 0
	}
	var layout []partitions.Placement
	for _, p := range state.Layout() {
		id := replication.PartitionID(p.Number)
		if p.On(rs.m.o.Origin.Node) && rs.m.partitions.Get(id) == nil && !rs.add(ctx, id) {
			pause = addRetry
		}
		w := partitions.Placement{ID: id, Share: p.Assignment, Local: rs.servesHere(&p), Full: rs.isFull(&p)}
		layout = append(layout, w)
		if p.Nodes != nil { // check again periodically, because routing for this partition also depends on the polled status of other nodes
			pause = cmp.Or(pause, pollEvery)
		}
		if rs.m.partitions.Get(id) != nil && (!w.Local || !p.On(rs.m.o.Origin.Node)) {
			pause = watchEvery
		}
	}
	if !rs.m.partitions.Layout.Update(ctx, rs.m.running, layout) {
		pause = watchEvery
	}
	for _, pt := range rs.m.partitions.All() {
		if p, there := state.Partition(uint32(pt.ID)); (!there || !p.On(rs.m.o.Origin.Node)) && !rs.drop(ctx, pt, there) {
			pause = watchEvery
		}
	}
	rs.m.Observer.refresh()
	return pause
}

func migrationsOf(state *meta.State) (all []partitions.Migration) {
	for _, h := range state.Migrations() {
		all = append(all, partitions.Migration{From: replication.PartitionID(h.From), To: replication.PartitionID(h.To), Slots: h.Slots})
	}
	return all
}

func (rs *Replicas) add(ctx context.Context, id replication.PartitionID) bool {
	pt, err := rs.m.partitions.Add(ctx, id, rs.m.Cluster.Membership)
	if err != nil {
		if ctx.Err() == nil {
			rs.m.o.Logger.Warn("cannot create a replica on this node; will retry", "code", "partition-replica-create-failed", "partition", id, "err", err)
		}
		return false
	}
	rs.m.Cluster.Groups.AddPartition(id, pt.Partition)
	rs.m.o.Logger.Info("created a replica on this node", "partition", id)
	return true
}

// servesHere reports whether the local replica should serve this node's clients. A new replica serves once it has caught up. A
// departing replica serves until all new ones are voters and another node leads.
func (rs *Replicas) servesHere(p *meta.Partition) bool {
	id, self := replication.PartitionID(p.Number), rs.m.o.Origin.Node
	pt := rs.m.partitions.Get(id)
	if pt == nil {
		return false
	}
	voters := pt.Voters()
	votes := slices.Contains(voters, self)
	if _, away := rs.m.partitions.Forwarder.Leader(id); away && !pt.Leads() && !rs.served(id) {
		return (votes || slices.Contains(cluster.LearnersOf(rs.m.Cluster.Meta.State(), p.Number), self)) && pt.IsReady() && p.On(self)
	}
	if p.On(self) {
		return votes || p.Nodes == nil || slices.Contains(p.Founders, self)
	}
	status, _ := rs.m.Observer.polledGroup(p.Number)
	gone := status.Members != nil && !slices.ContainsFunc(status.Members, func(o replication.Member) bool { return o.Node == self })
	return pt.Leads() || votes && !gone && slices.ContainsFunc(p.Nodes, func(node uint64) bool { return !slices.Contains(voters, node) })
}

// served reports whether the local replica currently serves this node's clients.
func (rs *Replicas) served(id replication.PartitionID) bool {
	pt := rs.m.partitions.Get(id)
	return pt != nil && pt.Serving()
}

// isFull reports whether another node with a replica of p exceeds maxmemory. It returns false for a partition that is on all nodes,
// where each node rejects writes for itself.
func (rs *Replicas) isFull(p *meta.Partition) bool {
	polled := rs.m.Observer.polled.Load()
	return p.Nodes != nil && polled != nil && slices.ContainsFunc(polled.Nodes, func(n cluster.NodeStatus) bool { return n.Load.Full && !n.Self && p.On(n.ID) })
}

// drop drops a replica that is not assigned to this node, and reports whether it is gone. If the partition still exists, its leader
// must first confirm that this node is no longer a member.
func (rs *Replicas) drop(ctx context.Context, pt *partitions.Partition, there bool) bool {
	if rs.m.partitions.ClusterRouter.Uses(pt.Partition) || rs.served(pt.ID) {
		return false
	}
	upto := uint64(math.MaxUint64)
	if there {
		status, _ := rs.m.Observer.polledGroup(uint32(pt.ID))
		if status.Members == nil || slices.ContainsFunc(status.Members, func(o replication.Member) bool { return o.Node == rs.m.o.Origin.Node }) {
			return false
		}
		if pt.Unarchived(pt.Position().Index) { // keep the replica until its log is archived: the new replicas started from a snapshot, and lack this log
			return false
		}
		upto = pt.LastIndex()
		if a, _ := isRemoved.Call(ctx, rs.m.Cluster.RPC, status.Leader, removalRequest{uint32(pt.ID), rs.m.o.Origin.Node}); !a.Removed {
			return false
		}
	}
	rs.m.Cluster.Groups.DropPartition(pt.ID)
	switch err := rs.m.partitions.Drop(ctx, pt, upto); {
	case err == nil:
		rs.m.o.Logger.Info("deleted a replica from this node", "partition", pt.ID)
	case errors.Is(err, partitions.ErrBack):
		rs.add(ctx, pt.ID)
		return false
	case ctx.Err() == nil:
		rs.m.o.Logger.Warn("cannot delete a replica that was moved off this node; will retry",
			"code", "partition-replica-delete-failed", "partition", pt.ID, "err", err)
	}
	return true
}

// waitsFor reports whether a replica must be ready before the node can serve clients. A partition without slots may never have a
// leader, and one that is migrating its slots may be dropped meanwhile.
func (rs *Replicas) waitsFor(pt *partitions.Partition) bool {
	state := rs.m.Cluster.Meta.State()
	p, there := state.Partition(uint32(pt.ID))
	return pt.ID == 0 || there && p.Len() > 0 && !state.IsMigrating(p.Number) && p.On(rs.m.o.Origin.Node) && rs.served(pt.ID)
}

// isRemoved asks a partition's leader to confirm that a node is no longer a member of the partition's Raft group.
var isRemoved = rpc.Method[removalRequest, removalResponse]{Name: "membership.IsRemoved", Timeout: 3 * time.Second, Stage: rpc.Joined}

type removalRequest struct {
	Partition uint32 `json:"partition,omitempty"`
	Node      uint64 `json:"node,omitempty"`
}

type removalResponse struct {
	Removed bool `json:"gone,omitempty"`
}

func (rs *Replicas) handleIsRemoved(ctx context.Context, _ mesh.Identity, q removalRequest) (removalResponse, error) {
	pt := rs.m.partitions.Get(replication.PartitionID(q.Partition))
	if pt == nil {
		return removalResponse{}, errors.New("the node has no replica of the partition")
	}
	if err := pt.Barrier(ctx); err != nil {
		return removalResponse{}, err
	}
	newest, err := pt.Members()
	isMember := slices.ContainsFunc(append(newest, pt.CommittedMembers()...), func(o replication.Member) bool { return o.Node == q.Node })
	return removalResponse{pt.Leads() && !isMember}, err
}
