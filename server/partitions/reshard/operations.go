package reshard

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Split starts to split a partition at a slot. With commands.Halves it chooses the slot that halves the partition's bytes.
func (r *Resharder) Split(ctx context.Context, partition, slot int) (err error) {
	if slot == commands.Halves {
		if slot, err = r.middle(ctx, partition, nil); err != nil {
			return err
		}
	}
	return r.Meta.Operate(ctx, meta.CmdSplit, strconv.Itoa(partition), strconv.Itoa(slot), meta.ByOperator)
}

// middle asks a partition's leader for the slot that halves the partition without dividing any of the given ranges.
func (r *Resharder) middle(ctx context.Context, partition int, together []hashslot.Range) (int, error) {
	p := r.Observer.Topology().Partition(partition)
	if p == nil || p.Leader == 0 {
		return 0, fmt.Errorf("partition %d has no leader", partition)
	}
	a, err := splitPoint.Call(ctx, r.RPC, uint64(p.Leader), splitRequest{uint32(partition), together})
	return int(a.Slot), err
}

// Merge starts to merge a partition into its neighbor.
func (r *Resharder) Merge(ctx context.Context, partition int) (err error) {
	state := r.Meta.State()
	if to, ok := state.MergeTarget(uint32(partition)); ok && partition != 0 {
		err = r.checkSpace(ctx, uint32(partition), state.Holders(&to))
	} else if ok {
		err = r.checkSpace(ctx, to.Number, state.Holders(new(meta.Partition)))
	}
	if err != nil {
		return err
	}
	return r.Meta.Operate(ctx, meta.CmdMerge, strconv.Itoa(partition), meta.ByOperator)
}

// Cancel stops the running split or merge. Slots that have moved stay where they are.
func (r *Resharder) Cancel(ctx context.Context) error { return r.Meta.Operate(ctx, meta.CmdCancel) }

// Place pins the replicas of a partition to some nodes. Without nodes it unpins them.
func (r *Resharder) Place(ctx context.Context, partition int, nodes []commands.NodeID) error {
	ids, why := make([]uint64, len(nodes)), meta.ByOperator
	for i, n := range nodes {
		ids[i] = uint64(n)
	}
	if len(nodes) == 0 { // the replicas stay where they are until the rebalancer moves them
		p, _ := r.Meta.State().Partition(uint32(partition))
		ids, why = p.Nodes, ""
	}
	if err := r.checkSpace(ctx, uint32(partition), ids); err != nil {
		return err
	}
	return r.Meta.Operate(ctx, meta.PlaceArgs(uint32(partition), ids, why)...)
}

// checkSpace returns an error if one of the nodes lacks both a replica of the partition and the disk space for one.
func (r *Resharder) checkSpace(ctx context.Context, partition uint32, nodes []uint64) error {
	status := r.Observer.Poll(ctx)
	at := status.Group(partition + 1)
	for i := 0; at >= 0 && i < len(status.Nodes); i++ {
		n := &status.Nodes[i]
		if !slices.Contains(nodes, n.ID) || n.Replicas[at].Member {
			continue
		}
		if lack := LacksSpace(n, sizeOf(&status.Groups[at].Stats).Disk); lack != "" {
			return fmt.Errorf("not enough space for partition %d: %s", partition, lack)
		}
	}
	return nil
}

// CheckRemoval returns an error if the replicas of a running node do not fit on the nodes that could
// receive them. A node that is down can always be removed, because its replacement may be added afterwards.
func (r *Resharder) CheckRemoval(ctx context.Context, node uint64) error {
	status := r.Observer.Poll(ctx)
	if !slices.Contains(r.Links.UpNodes(), node) {
		return nil
	}
	nodes := slices.Clone(status.Nodes)
	for _, p := range r.Meta.State().Layout() {
		at := status.Group(p.Number + 1)
		if at < 0 || !slices.Contains(p.Nodes, node) {
			continue
		}
		to := mostFree(nodes, &p)
		if to == nil {
			continue
		}
		size := sizeOf(&status.Groups[at].Stats).Disk
		if lack := LacksSpace(to, size); lack != "" {
			return fmt.Errorf("not enough space for partition %d: %s. Free disk space or add a node first", p.Number, lack)
		}
		to.Load.Disk += size
	}
	return nil
}

// mostFree returns the node with the most free disk space that could receive a replica of p, or nil.
func mostFree(nodes []cluster.NodeStatus, p *meta.Partition) (best *cluster.NodeStatus) {
	free := func(n *cluster.NodeStatus) int64 { return n.Load.DiskSize - n.Load.Disk - n.Load.Reserve }
	for i := range nodes {
		n := &nodes[i]
		if n.Answered && n.Phase != meta.Leaving && !p.On(n.ID) && (best == nil || free(n) > free(best)) {
			best = n
		}
	}
	return best
}

// LacksSpace describes why a node cannot store that many more bytes. It returns "" if the node can, or if its disk size is unknown.
func LacksSpace(n *cluster.NodeStatus, bytes int64) string {
	free := n.Load.DiskSize - n.Load.Disk
	if n.Load.DiskSize == 0 || bytes == 0 || free-n.Load.Reserve >= bytes {
		return ""
	}
	return fmt.Sprintf("node %s has %s of free disk space, but needs %s for the replica and %s for its log", meta.FormatID(n.ID), display.Bytes(free),
		display.Bytes(bytes), display.Bytes(n.Load.Reserve))
}
