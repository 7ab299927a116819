package reshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/routing"
)

const (
	// durableEvery is roughly how often the target partition saves the migrated batches in a snapshot. In between, the source
	// partition takes no snapshot and its log grows.
	durableEvery = time.Minute
	// durableEveryStalled replaces durableEvery while the migration waits for a node.
	durableEveryStalled = 5 * time.Second
	// stalledAfter is how long a migration may make no progress before it is reported as stalled.
	stalledAfter = 5 * time.Second
	// pollEvery is how often a blocked migration is retried.
	pollEvery = 100 * time.Millisecond
	// endWithin is how long the meta group may take to record the end of a migration.
	endWithin = 10 * time.Second
	// batchKeys is the approximate number of keys per batch. Moving that many blocks a partition for a few milliseconds.
	batchKeys = 1000
	// maxBehind is how many log entries a replica may lag when a batch is exported.
	maxBehind = 256
	// maxClockSkew is how far the clocks of two merging partitions may differ, in ms. After the merge, the later clock applies to all
	// their keys. Until then, the target's clock converges on the source's.
	maxClockSkew = 1000
)

// migration drives a slot migration on the leader of the source partition. The replicated states of the two partitions determine the
// next step, so a new leader can resume at any step.
type migration struct {
	*Resharder
	meta.Migration
	from, to  Replica          // set only during advance
	durableAt time.Time        // when this leader last knew that all exported batches were in snapshots of the target
	failing   time.Time        // since when every step has failed; zero if the last step succeeded
	together  []hashslot.Range // slot ranges whose keys are used together by scripts, as of the last prepare
	closed    [2]uint64        // an operation number, and an index in the source's log after that operation's last batch
}

// obstacle describes why a slot migration is blocked.
type obstacle struct {
	reason  string
	stalled bool // the migration has been blocked for stalledAfter or longer
}

// RunMigrations drives the slot migrations out of partitions that this node leads, until ctx ends.
func (r *Resharder) RunMigrations(ctx context.Context) {
	mi := &migration{Resharder: r}
	for {
		var again <-chan time.Time
		changed := r.changed
		if operations := r.Meta.State().Migrations(); len(operations) > 0 {
			mi.Migration = operations[0]
			again, changed = time.After(mi.advance(ctx)), nil
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
	}
}

// advance performs the next step, and returns the delay before the following one.
func (mi *migration) advance(ctx context.Context) time.Duration {
	mi.from, mi.to = mi.replica(mi.From), mi.replica(mi.To)
	defer func() { mi.from, mi.to = nil, nil }() // a reference to a dropped replica would pin its memory and its pack files
	if mi.from == nil || !mi.from.Leads() {
		mi.waits.Store(nil)
		mi.durableAt, mi.failing = time.Now(), time.Time{}
		return pollEvery / 2
	}
	began := time.Now()
	pause, err := mi.step(ctx)
	if err != nil {
		mi.failing = cmp.Or(mi.failing, began)
		mi.waits.Store(&obstacle{strings.ReplaceAll(err.Error(), "\n", ": "), time.Since(mi.failing) >= stalledAfter})
		return pollEvery
	}
	mi.waits.Store(nil)
	mi.failing = time.Time{}
	return pause
}

func (mi *migration) step(ctx context.Context) (pause time.Duration, err error) {
	source := mi.from.Ownership()
	left := source.Intersect(mi.Slots)
	over := left.Len() == 0 || mi.Cancelled
	if !source.HasPendingExport() {
		mi.durableAt = time.Now()
	}
	switch {
	case source.ClosedOperation >= mi.Operation:
		return 0, mi.end(ctx, source)
	case source.HasPendingExport() && mi.to == nil:
		return 0, fmt.Errorf("target partition %d has no replica on the source partition's leader", mi.To)
	case source.HasPendingExport() && mi.to.Ownership().Imported.Compare(source.Exported) < 0:
		return 0, mi.importBatch(ctx, source)
	case over || time.Since(mi.durableAt) > durableEvery:
		return 0, mi.markDurable(ctx, source, over)
	}
	if err := mi.prepare(ctx, source); err != nil {
		if time.Since(mi.durableAt) > durableEveryStalled {
			_ = mi.markDurable(ctx, source, false) // retried later; the error from prepare is more informative
		}
		return 0, err
	}
	began := time.Now()
	err = mi.exportBatch(ctx, left)
	if err == nil {
		// Another leader may have completed the migration meanwhile, and exported a batch for the next target.
		if given := mi.from.Ownership(); given.HasPendingExport() && given.Exported.Operation == mi.Operation {
			err = mi.importBatch(ctx, given)
		}
	}
	return mi.Pacer.Step(pacer.Migration, time.Since(began)), err
}

// exportBatch makes the source partition export the next batch of the remaining slots. Slots whose keys are used together by scripts
// stay in one batch.
func (mi *migration) exportBatch(ctx context.Context, left hashslot.Range) error {
	var args [][]byte
	low := mi.exportsLowFirst()
	// If the operator's split divides a range, its scripts fail anyway, and one large batch would only add a pause.
	mi.together = slices.DeleteFunc(mi.together, func(r hashslot.Range) bool { return mi.Why == meta.ByOperator && mi.Slots.Intersect(r) != r })
	mi.from.WithMachine(func(m *commands.Machine) {
		id := keyspace.BatchID{Operation: mi.Operation, Version: m.Ownership().Version + 1}
		args = commands.ExportBatch(id, mi.To, m.State().NextBatchSlots(left, low, batchKeys).Including(mi.together, left))
	})
	return mi.from.Propose(ctx, &replication.Request{Args: args})
}

// importBatch makes the target import the last batch that the source has exported.
func (mi *migration) importBatch(ctx context.Context, source keyspace.Ownership) error {
	return mi.to.Propose(ctx, &replication.Request{Args: commands.ImportBatch(mi.From, source), Awaits: true})
}

// exportsLowFirst reports whether the source exports its lowest slots first. The slots of both partitions must stay contiguous.
func (mi *migration) exportsLowFirst() bool {
	state := mi.Meta.State()
	source, _ := state.Partition(mi.From)
	if target, _ := state.Partition(mi.To); target.Len() > 0 {
		return target.End == mi.Slots.First
	}
	return source.First == mi.Slots.First
}

// prepare returns nil if all voters of both partitions are ready to export and import a batch, and no node is running a command that
// writes to all partitions.
func (mi *migration) prepare(ctx context.Context, source keyspace.Ownership) error {
	if mi.to == nil || mi.from.Level() < feature.SlotMigration || mi.to.Level() < feature.SlotMigration {
		return fmt.Errorf("partition %d is being created", mi.To)
	}
	needed := slices.Concat(mi.from.Voters(), mi.to.Voters(), mi.learners())
	up := mi.Links.UpNodes()
	for _, node := range needed {
		if !slices.Contains(up, node) {
			return fmt.Errorf("node %s is down", meta.FormatID(node))
		}
	}
	if err := mi.checkPlaced(); err != nil {
		return err
	}
	began, ends := time.Now(), [2]uint64{mi.from.LastIndex(), mi.to.LastIndex()}
	before, target := mi.from.Clock(), int64(0)
	mi.together = nil
	for _, result := range prepareBatch.All(ctx, mi.RPC, up, batchRequest{mi.Operation, source.Version}) {
		node, a := result.Node, result.Value
		target = max(target, a.Clock)
		mi.together = append(mi.together, a.Together...)
		switch {
		case result.Err != nil && (slices.Contains(needed, node) || !errors.Is(result.Err, rpc.ErrNotReady)):
			return fmt.Errorf("node %s is not responding: %w", meta.FormatID(node), result.Err)
		case !slices.Contains(needed, node):
		case a.NeedsSnapshot:
			return fmt.Errorf("node %s must take a snapshot, because it has lost pack files", meta.FormatID(node))
		case !a.HasBoth:
			return fmt.Errorf("node %s does not have replicas of both partitions %d and %d", meta.FormatID(node), mi.From, mi.To)
		case a.Applied[0] == 0 || a.Applied[0]+maxBehind < ends[0] || a.Applied[1]+maxBehind < ends[1]:
			return fmt.Errorf("node %s has not caught up", meta.FormatID(node))
		}
	}
	ahead, behind := target-mi.from.Clock(), before-target
	targetSpec, _ := mi.Meta.State().Partition(mi.To)
	switch {
	case time.Since(began) > routing.PauseDuration/2:
		return errors.New("the nodes are responding too slowly")
	case target == 0 && targetSpec.Founders != nil && mi.to.Ownership().Len() == 0:
		return fmt.Errorf("partition %d is electing its first leader", mi.To)
	case target == 0:
		return fmt.Errorf("partition %d has no leader", mi.To)
	case targetSpec.Founders != nil: // a split needs no clock check: the target's clock started from the source's
	case ahead > maxClockSkew, behind > maxClockSkew && targetSpec.Len() > 0:
		apart := time.Duration(max(ahead, behind)) * time.Millisecond
		return fmt.Errorf("the partitions' clocks differ by %v, which would expire keys early; they converge in about %v, "+
			"or cancel the merge and run millrace cluster sync-clock",
			apart, (10 * apart).Round(time.Second))
	}
	return nil
}

// learners returns the target's permanent learners. They serve clients, so they need each batch as the voters do.
func (mi *migration) learners() []uint64 { return cluster.LearnersOf(mi.Meta.State(), mi.To) }

// checkPlaced returns an error while a voter is still to be removed from the target partition. That node may have dropped its replica
// of the source already. Its replica of the target would then never receive the batch, and its clients would time out.
func (mi *migration) checkPlaced() error {
	target, _ := mi.Meta.State().Partition(mi.To)
	for _, node := range mi.to.Voters() {
		if !target.On(node) {
			return fmt.Errorf("partition %d is moving away from node %s", mi.To, meta.FormatID(node))
		}
	}
	return nil
}

// markDurable waits until a majority of the target's voters have saved the batches so far, and records that in the source's log. If
// last is set, it also closes the operation.
func (mi *migration) markDurable(ctx context.Context, source keyspace.Ownership, last bool) error {
	id := keyspace.BatchID{Operation: mi.Operation, Version: source.Version}
	if source.HasPendingExport() {
		if mi.failing.IsZero() { // do not overwrite the reported cause of earlier failures
			mi.waits.Store(&obstacle{reason: fmt.Sprintf("the nodes are taking snapshots of partition %d", mi.To)})
		}
		if err := mi.save(ctx, source.Exported); err != nil {
			return err
		}
	}
	return mi.from.Propose(ctx, &replication.Request{Args: commands.MarkBatchDurable(id, last)})
}

// save returns nil once a majority of the target's voters have a snapshot that contains the batch. Before returning, it waits for the
// other replicas about as long again as the majority took. One that is slower, or has left the partition, is skipped: if that replica
// loses the batch, the leader sends it a snapshot.
func (mi *migration) save(ctx context.Context, id keyspace.BatchID) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	voters, began := mi.to.Voters(), time.Now()
	outcomes := make(chan error, len(voters))
	for _, node := range voters {
		go func() {
			_, err := saveBatch.Call(ctx, mi.RPC, node, batchRequest{id.Operation, id.Version})
			if err != nil {
				err = fmt.Errorf("node %s failed to take a snapshot of partition %d: %w", meta.FormatID(node), mi.To, err)
			}
			outcomes <- err
		}()
	}
	var learners sync.WaitGroup
	for _, node := range mi.learners() {
		learners.Go(func() { _, _ = saveBatch.Call(ctx, mi.RPC, node, batchRequest{id.Operation, id.Version}) })
	}
	var failed error
	saved := 0
	for range voters {
		if err := <-outcomes; err != nil {
			failed = err
		} else {
			saved++
			if saved == len(voters)/2+1 {
				enough := time.AfterFunc(time.Since(began)+stepWithin, cancel)
				defer enough.Stop()
			}
		}
	}
	if saved > len(voters)/2 {
		learners.Wait()
		return nil
	}
	return cmp.Or(failed, errors.New("the partition has no voters yet"))
}

// end records the new slot ranges of both partitions in the meta group. It first waits briefly for the routers to stop using the
// source, which may be dropped afterwards.
func (mi *migration) end(ctx context.Context, source keyspace.Ownership) error {
	if mi.closed[0] != mi.Operation {
		mi.closed = [2]uint64{mi.Operation, mi.from.Applied()}
	}
	if source.Len() == 0 && mi.From != 0 && mi.from.Unarchived(mi.closed[1]) { // an empty source is dropped with its log, so that log must be archived first
		return fmt.Errorf("the last log entries of partition %d are not archived yet", mi.From)
	}
	state := mi.Meta.State()
	before, _ := state.Partition(mi.From)
	target, _ := state.Partition(mi.To)
	if given := exportedSince(before.Range, source.Range); given.Len() > 0 {
		target.Range, _ = target.With(given)
		target.Version += source.Version - before.Version // the target has imported every batch
	}
	awaitVersion.All(ctx, mi.RPC, mi.Links.UpNodes(), batchRequest{mi.Operation, source.Version})
	ctx, cancel := context.WithTimeout(ctx, endWithin)
	defer cancel()
	err := mi.Meta.Operate(ctx, meta.HandedArgs(mi.Operation, source.Assignment, target.Assignment)...)
	if err == nil {
		mi.Logger.Info("slot migration completed", "from", mi.From, "to", mi.To, "has", target.Range.String(), "why", mi.Why)
	}
	return err
}

// exportedSince returns the slots that are in had but not in has.
func exportedSince(had, has hashslot.Range) hashslot.Range {
	given, _ := had.Without(has)
	return given
}
