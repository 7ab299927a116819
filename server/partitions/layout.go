package partitions

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
)

// Placement describes a partition of the cluster, and how this node serves it.
type Placement struct {
	ID    replication.PartitionID
	Share hashslot.Assignment // the partition's slots; may be stale
	Local bool                // this node's replica serves its clients
	Full  bool                // another node with a replica is above maxmemory
}

// Layout records which partitions the cluster has, and whether this node serves each from its own replica or by forwarding.
type Layout struct {
	set        *Set
	migrations atomic.Pointer[migrations]
	layout     atomic.Pointer[[]Placement]
	known      map[replication.PartitionID]hashslot.Assignment // the newest known slots of each partition; accessed only by the routes method
	refusing   atomic.Pointer[[]replication.PartitionID]       // the partitions for which Placement.Full is set
}

// Update sets which partitions the cluster has, and how this node reaches them. Forwarding clients for remote partitions run in wg until
// ctx ends. It returns false if it must be called again, to stop a client that is still in use.
func (l *Layout) Update(ctx context.Context, wg *sync.WaitGroup, all []Placement) (done bool) {
	var full []replication.PartitionID
	for _, w := range all {
		if !w.Local {
			l.set.Forwarder.Connect(ctx, wg, w.ID)
		}
		if w.Full {
			full = append(full, w.ID)
		}
	}
	if full == nil {
		l.refusing.Store(nil)
	} else {
		l.refusing.Store(&full)
	}
	if was := l.layout.Swap(&all); was == nil || !slices.Equal(*was, all) {
		l.set.cuts.Count(len(all))
		l.set.ClusterRouter.Refresh()
	}
	return l.set.Forwarder.Reconcile()
}

// AnyFull reports whether Placement.Full is set for any partition.
func (l *Layout) AnyFull() bool { return l.refusing.Load() != nil }

// placement returns a partition's Placement from the last Update.
func (l *Layout) placement(id replication.PartitionID) (w Placement, there bool) {
	layout := l.layout.Load()
	if layout == nil || l.set.Follows() {
		return Placement{ID: id, Local: true}, true
	}
	at, there := slices.BinarySearchFunc(*layout, id, func(w Placement, id replication.PartitionID) int { return cmp.Compare(w.ID, id) })
	if there {
		w = (*layout)[at]
	}
	return w, there
}

// Serving returns the replicas that serve this node's clients. The others are still catching up, or about to be removed.
func (s *Set) Serving() []*Partition {
	return slices.DeleteFunc(slices.Clone(s.All()), func(pt *Partition) bool { return !pt.Serving() })
}

// routes implements routing.Options.Routes.
func (l *Layout) routes() (all []routing.Route) {
	layout := l.layout.Load()
	switch {
	case l.set.switching.Load():
		return nil
	case l.set.Follows():
		return l.standbyRoutes()
	case layout == nil:
		return nil
	}
	known := make(map[replication.PartitionID]hashslot.Assignment, len(*layout))
	for _, w := range *layout {
		route := routing.Route{ID: w.ID, Assignment: w.Share.Newer(l.known[w.ID])}
		if a := l.set.Forwarder.Clients()[w.ID]; a != nil {
			route.Assignment, route.To = route.Newer(a.Share()), a
		}
		if pt := l.set.Get(w.ID); pt != nil && w.Local {
			route.Assignment, route.To = route.Newer(pt.Ownership().Assignment), pt.Partition
		}
		known[w.ID] = route.Assignment
		if route.Len() > 0 && route.To != nil {
			all = append(all, route)
		}
	}
	l.known = known
	return all
}

// standbyRoutes returns the routes on a standby. It keeps no earlier slot assignments, because their versions decrease when the
// standby is reloaded from a backup.
func (l *Layout) standbyRoutes() (all []routing.Route) {
	l.known = nil
	for _, pt := range l.set.All() {
		if share := pt.Ownership().Assignment; share.Len() > 0 {
			all = append(all, routing.Route{ID: pt.ID, Assignment: share, To: pt.Partition})
		}
	}
	return all
}

// leads implements routing.Options.Leads.
func (s *Set) leads(id replication.PartitionID) bool {
	pt := s.Get(id)
	return pt != nil && pt.Leads()
}

// InUse reports whether clients of any node still need a replica.
func (s *Set) InUse(pt *Partition) bool {
	if w, _ := s.Layout.placement(pt.ID); w.Local || s.ClusterRouter.Uses(pt.Partition) {
		return true
	}
	if pt.forwardServer.SessionCount() > 0 {
		return true
	}
	pt.ReturnWaiters() // reroute the blocked requests that were about to be served when the router switched away
	return !pt.Idle()
}

// IsReady reports whether a replica in a cluster has all writes that were acknowledged before it started.
func (pt *Partition) IsReady() bool {
	return syncx.Closed(pt.ready) && pt.unready == nil
}

// Ownership returns the slot ownership in the replica's state.
func (pt *Partition) Ownership() keyspace.Ownership { return *pt.ownership.Load() }

// ownershipChanged is called when the state's slots may have changed.
func (s *Set) ownershipChanged(pt *Partition) {
	h := pt.Machine.Ownership()
	if was := pt.ownership.Load(); was != nil && *was == h {
		return
	}
	pt.ownership.Store(&h)
	s.Modes.coordinator.Notify() // it ignores replicas without slots
	s.batches.Reached(uint32(pt.ID), h.Version)
	if s.ClusterRouter != nil {
		s.dropBatches()
		s.ClusterRouter.Refresh()
		pt.forwardServer.Moved()
	}
}

// dropBatches drops the migration batches that no local replica will import, and reports whether any remain.
func (s *Set) dropBatches() (left bool) {
	return len(s.batches.Drop(func(p *keyspace.MigrationBatch) bool {
		to := s.Get(replication.PartitionID(p.To))
		return to == nil || to.Ownership().Imported.Compare(p.ID) >= 0
	})) > 0
}

// unsavedBatch reports whether the replica has imported a migration batch since its newest snapshot. If so, its log cannot be replayed
// without the log of the source partition.
func (pt *Partition) unsavedBatch() bool {
	index, _ := pt.snapshots.Newest()
	return pt.Ownership().ImportIndex > index
}

// packerNode implements tiered.Node.
type packerNode struct{ *Set }

func (n packerNode) Snapshotting() bool { return n.Snapshotter.Stats().Running }

// PacksInTransit implements tiered.Node.
func (s *Set) PacksInTransit() bool {
	return s.resting.Load() || s.dropBatches() || slices.ContainsFunc(s.All(), (*Partition).unsavedBatch)
}

func (s *Set) anyExporting() bool {
	return slices.ContainsFunc(s.All(), func(pt *Partition) bool { return pt.Ownership().HasPendingExport() })
}
