package partitions

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions/tiered"
)

// ErrBack is returned by Drop if the replica has received new log entries, and so may have rejoined its Raft group.
var ErrBack = errors.New("the replica has received new log entries")

var errStopped = errors.New("the node is stopping")

// Add adds a replica to a running cluster node. member is nil on a standby.
func (s *Set) Add(ctx context.Context, id replication.PartitionID, member func(group uint32) replication.Membership) (*Partition, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.stopped {
		return nil, errStopped
	}
	s.resharded.Store(true)
	r, err := s.o.Disk.AddReplica(id)
	if err != nil {
		return nil, err
	}
	pt, err := s.open(r)
	if err == nil {
		pt.watcher.of.Store(s.front)
		err = s.start(ctx, pt, member)
	}
	if err != nil {
		s.batches.Gone(uint32(id))
		return nil, err
	}
	delete(s.remains, id)
	defer s.resting.Store(false)
	s.runs(pt)
	s.list(append(slices.Clone(s.All()), pt))
	s.ConfigureNotifications(s.o.Live.Config())
	return pt, nil
}

func (s *Set) list(all []*Partition) {
	slices.SortFunc(all, func(a, b *Partition) int { return cmp.Compare(a.ID, b.ID) })
	s.setAll(all)
	s.ClusterRouter.Refresh()
}

func (s *Set) setAll(all []*Partition) {
	packs := make([]*tiered.Replica, len(all))
	for i, pt := range all {
		packs[i] = pt.packs
	}
	s.all.Store(&all)
	s.Packer.SetReplicas(packs)
}

// Drop stops a replica that the router no longer uses, and deletes its data and the packs that no other replica needs. If its log has
// grown past upto, Drop keeps the data and returns ErrBack; Add can then reopen it.
func (s *Set) Drop(ctx context.Context, pt *Partition, upto uint64) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.stopped {
		return errStopped
	}
	s.resharded.Store(true)
	pt.End()
	if err := s.Snapshotter.await(ctx); err != nil { // wait for a running snapshot, and keep pack cleanup from running meanwhile
		return err
	}
	s.list(slices.DeleteFunc(slices.Clone(s.All()), func(other *Partition) bool { return other == pt }))
	err := s.retire(pt)
	if pt.group.End() > upto {
		s.resting.Store(true)
		return errors.Join(ErrBack, s.Snapshotter.take(nil))
	}
	if err == nil {
		s.o.Disk.Packs.DropOffer(uint32(pt.group.ID()), math.MaxUint64)
		err = s.o.Disk.DropReplica(pt.ID)
	}
	if err == nil {
		err = pt.Diverged.Remove()
	}
	s.o.Memory.Counted()
	return errors.Join(err, s.Snapshotter.take(nil))
}

// retire stops a replica while its node keeps running.
func (s *Set) retire(pt *Partition) error {
	pt.end()
	pt.End()
	pt.running.Wait()
	pt.opened = false
	err := pt.Stop()
	s.remains[pt.ID] = pt.Retire()
	s.batches.Gone(uint32(pt.ID))
	return err
}
