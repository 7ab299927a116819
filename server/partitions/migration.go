package partitions

import (
	"context"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
)

// Migration is a pending or running transfer of hash slots between two partitions, for a split or a merge.
type Migration struct {
	From, To replication.PartitionID
	Slots    hashslot.Range
}

type migrations struct {
	all   []Migration
	slots []hashslot.Range
}

// SetMigrations sets the cluster's current slot migrations. It must be called before the replicas of their target partitions are
// added.
func (l *Layout) SetMigrations(all []Migration) {
	if len(all) == 0 {
		l.migrations.Store(nil)
		return
	}
	known := &migrations{all: all}
	for _, m := range all {
		known.slots = append(known.slots, m.Slots)
	}
	l.migrations.Store(known)
}

// movingSlots implements routing.Options.Moving.
func (l *Layout) movingSlots() []hashslot.Range {
	if known := l.migrations.Load(); known != nil {
		return known.slots
	}
	return nil
}

// sourceOf returns the local replica from which a partition is receiving slots, or nil.
func (l *Layout) sourceOf(id replication.PartitionID) *Partition {
	if known := l.migrations.Load(); known != nil {
		for _, m := range known.all {
			if source := l.set.Get(m.From); m.To == id && source != nil {
				return source
			}
		}
	}
	return nil
}

// skewOf returns how far the cluster's clocks differ from wallOf.
func (l *Layout) skewOf(id replication.PartitionID) replication.Skew {
	if l.set.o.Skew == nil || l.sourceOf(id) != nil {
		return replication.Skew{}
	}
	return l.set.o.Skew()
}

// wallOf returns the wall-clock time toward which a partition's replicated clock is adjusted. The target of a slot migration uses the
// source's clock, so that moved keys keep their TTL regardless of the system clocks.
func (l *Layout) wallOf(id replication.PartitionID) time.Time {
	if source := l.sourceOf(id); source != nil {
		return time.UnixMilli(source.Now())
	}
	if l.set.o.Wall == nil {
		return time.Now()
	}
	return l.set.o.Wall()
}

// SaveBatch blocks until a migration batch is in a durable snapshot of the replica.
func (pt *Partition) SaveBatch(ctx context.Context, id keyspace.BatchID) error {
	for pt.set.Get(pt.ID) == pt {
		if pt.Ownership().Imported.Compare(id) >= 0 {
			if !pt.unsavedBatch() {
				return nil
			}
			if take := pt.set.Snapshotter.Begin([]*Partition{pt}); take != nil {
				if err := take(); err != nil {
					return err
				}
			}
		}
		if !syncx.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("the replica of partition %s was removed from this node", pt.ID)
}

// Rebuild rebuilds the state from the newest snapshot and the log.
func (pt *Partition) Rebuild() error {
	if pt.unsavedBatch() || pt.Ownership().HasPendingExport() {
		return fmt.Errorf("partition %s has a slot migration in progress: try again later", pt.ID)
	}
	return pt.Partition.Rebuild()
}
