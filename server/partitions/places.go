package partitions

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/shares"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
)

// Wanted is a partition of the cluster.
type Wanted struct {
	ID    replication.PartitionID
	Share shares.Share // it may have a later one
}

// Lay says which partitions the cluster has.
func (s *Set) Lay(all []Wanted) {
	s.layout.Store(&all)
	s.cuts.Count(len(all))
	s.Mover.Look()
}

// places implements routing.Options.Places.
func (s *Set) places() (all []routing.Place) {
	layout := s.layout.Load()
	if layout == nil {
		return nil
	}
	for _, w := range *layout {
		pt := s.Get(w.ID)
		if pt == nil {
			continue
		}
		share := w.Share
		if own := pt.Holding().Share; own.Version > share.Version {
			share = own
		}
		if share.Len() > 0 {
			all = append(all, routing.Place{ID: w.ID, Share: share, To: pt.Partition})
		}
	}
	return all
}

// Holding returns what the replica's state knows of its slots.
func (pt *Partition) Holding() keyspace.Holding { return *pt.holding.Load() }

// noteHolding is called when the state's slots may have changed.
func (s *Set) noteHolding(pt *Partition) {
	h := pt.Machine.Holding()
	if was := pt.holding.Load(); was != nil && *was == h {
		return
	}
	pt.holding.Store(&h)
	s.parcels.Reached(uint32(pt.ID), h.Version)
	if s.Mover != nil {
		s.dropParcels()
		s.Mover.Look()
	}
}

// dropParcels drops the parcels that no replica here will take, and reports whether any is left.
func (s *Set) dropParcels() (left bool) {
	return len(s.parcels.Drop(func(p *keyspace.Parcel) bool {
		to := s.Get(replication.PartitionID(p.To))
		return to == nil || to.Holding().Taken.Compare(p.ID) >= 0
	})) > 0
}

// unsavedParcel reports whether the replica has taken a parcel since its newest snapshot. Its log can't run again without the giver's.
func (pt *Partition) unsavedParcel() bool {
	index, _ := pt.snapshots.Newest()
	return pt.Holding().TakenAt > index
}

// parcelsMove reports whether packs may be in a parcel, or in a state that no snapshot has.
func (s *Set) parcelsMove() bool {
	return s.dropParcels() || slices.ContainsFunc(s.All(), (*Partition).unsavedParcel)
}

func (s *Set) anyGives() bool {
	return slices.ContainsFunc(s.All(), func(pt *Partition) bool { return pt.Holding().Gives() })
}
