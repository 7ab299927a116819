package cluster

import (
	"context"
	"maps"
	"time"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/placement"
)

// placed adjusts the reconciler's input s for a partition that is placed on a subset of the nodes. A leaving node keeps its replica
// until a placement operation assigns that replica elsewhere.
func (r *reconciler) placed(ctx context.Context, s *situation, g *group, state *meta.State, p *meta.Partition) {
	s.moves, s.wanted = true, p.Nodes
	s.gone = func(node uint64) bool { return !p.On(node) }
	if g.unwanted == nil {
		g.unwanted = map[uint64]time.Time{}
	}
	maps.DeleteFunc(g.unwanted, func(node uint64, _ time.Time) bool { return p.On(node) || !s.has(node) })
	s.held = func(node uint64) bool {
		if g.unwanted[node].IsZero() {
			g.unwanted[node] = time.Now()
		}
		if !s.up(node) || time.Since(g.unwanted[node]) > leaveWithin {
			return false
		}
		there, err := r.progressOf(ctx, g, node)
		return err != nil || there.Stats != nil && there.Stats.InUse
	}
}

// hasLeftAllPartitions reports whether a leaving node neither has nor is assigned a replica of any partition.
func (r *reconciler) hasLeftAllPartitions(ctx context.Context, state *meta.State, node uint64) bool {
	standby := len(r.c.Groups.groups()) == 1 // its partitions have no Raft groups
	for _, p := range state.Layout() {
		if p.Nodes != nil && p.On(node) || p.Nodes == nil && !standby && !r.hasLeft(p.Number+1, node) {
			return false
		}
	}
	var status Status
	for _, p := range state.Layout() {
		if p.Nodes == nil {
			continue
		}
		if status.Groups == nil {
			status = r.c.Status(ctx)
		}
		at := status.Group(p.Number + 1)
		if at < 0 || !lacks(status.Groups[at].Members, node) {
			return false
		}
	}
	return true
}

// spreadLeader returns the node that leads a partition when leaders are balanced, or 0 if there is none.
func spreadLeader(state *meta.State, partition uint32, members []member, wanted []uint64) uint64 {
	if p, _ := state.Partition(partition); p.Nodes == nil {
		return preferredLeader(partition, members, wanted)
	}
	var holders [][]uint64
	at := -1
	for _, p := range state.Layout() {
		if nodes := state.Holders(&p); p.Nodes != nil && len(nodes) > 0 {
			if p.Number == partition {
				at = len(holders)
			}
			holders = append(holders, nodes)
		}
	}
	if at < 0 {
		return 0
	}
	return placement.Leaders(holders)[at]
}
