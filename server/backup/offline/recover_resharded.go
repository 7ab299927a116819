package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
)

// countSlotOwners returns how many partitions of the cluster owned slots, or the initial partition count if that can't be read.
func (r *recoverer) countSlotOwners(ctx context.Context) (n int) {
	state, err := r.metaState(ctx)
	if err != nil || !state.Begun() {
		return r.from[0].Node().Partitions
	}
	for _, p := range state.Layout() {
		if p.Len() > 0 {
			n++
		}
	}
	return min(n, config.MaxPartitions)
}

// redistribute fills the new directory with the keys of a resharded cluster. The logs are replayed concurrently, because one partition
// may need the migration batches of another. All states, without their packs, are in memory meanwhile.
func (r *recoverer) redistribute(ctx context.Context, to *newDir, made *Recovery) error {
	var ids []uint32
	for _, f := range r.from {
		ids = append(ids, f.replicas.Has...)
	}
	slices.Sort(ids)
	var all []*partitionReplay
	for _, id := range slices.Compact(ids) {
		switch p, err := r.newPartitionReplay(to, replication.PartitionID(id)); {
		case err == nil:
			all = append(all, p)
		case id == 0 || !errors.Is(err, errNotJoined):
			return err
		}
	}
	found, errs := make([]*replication.Recovered, len(all)), make([]error, len(all))
	var running sync.WaitGroup
	for i, p := range all {
		running.Go(func() { found[i], errs[i] = p.run(ctx) })
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	var owners slotOwners
	var last replication.Head
	var committed uint64
	for i, p := range all {
		completeBroadcast(p.Commands.State(), &committed)
		made.add(p, found[i])
		last = last.Later(found[i].Head)
		owners.claim(p.Commands.State(), p.Commands.Ownership())
	}
	for _, batch := range r.batches.Drop(func(*keyspace.MigrationBatch) bool { return false }) {
		if inFlight(batch, all) && !owners.supersedes(batch) {
			alone := keyspace.New(1)
			alone.ImportBatch(batch, hashslot.Assignment{Range: batch.Slots}, 0)
			sv := salvager{to: to.packs}
			if err := sv.copyPacks(alone); err != nil {
				return err
			}
			made.Lost = append(made.Lost, sv.lost...)
			owners.claim(alone, alone.Ownership())
		}
	}
	if err := owners.missing(); err != nil {
		return err
	}
	made.Keys = owners.keys()
	return to.distribute(owners.states, last, to.Node().Partitions, owners.has)
}

// inFlight reports whether a migration batch was exported but, as far as the supplied directories show, not yet imported, so that it
// holds the newest copy of its keys. The check is needed because a replay also recreates batches that were imported long ago by a
// partition that is in none of the directories.
func inFlight(batch *keyspace.MigrationBatch, all []*partitionReplay) bool {
	if i := slices.IndexFunc(all, func(p *partitionReplay) bool { return uint32(p.id) == batch.To }); i >= 0 {
		return all[i].Commands.Ownership().Imported.Compare(batch.ID) < 0
	}
	return slices.ContainsFunc(all, func(p *partitionReplay) bool { return p.Commands.Ownership().Exported.Operation == batch.ID.Operation })
}

// slotOwners tracks which state has the newest keys of each slot. The directories may date from different times, so several states may
// own a slot. The state that imported the latest migration batch wins.
type slotOwners struct {
	states []*keyspace.State
	of     [keyspace.Slots]int // for each slot, the owner's index in states plus one; 0 if the slot has no owner
}

func (o *slotOwners) has(state int, slot uint16) bool { return o.of[slot] == state+1 }

// importedSince reports whether the owner of a slot has imported the given batch or a later one.
func (o *slotOwners) importedSince(slot uint16, id keyspace.BatchID) bool {
	return o.of[slot] > 0 && o.states[o.of[slot]-1].Ownership().Imported.Compare(id) >= 0
}

func (o *slotOwners) claim(state *keyspace.State, h keyspace.Ownership) {
	o.states = append(o.states, state)
	for slot := h.First; slot < h.End; slot++ {
		if !o.importedSince(slot, h.Imported) {
			o.of[slot] = len(o.states)
		}
	}
}

// supersedes reports whether every slot of a batch has an owner that has imported this batch or a later one.
func (o *slotOwners) supersedes(p *keyspace.MigrationBatch) bool {
	for slot := p.Slots.First; slot < p.Slots.End; slot++ {
		if !o.importedSince(slot, p.ID) {
			return false
		}
	}
	return true
}

func (o *slotOwners) keys() (n int) {
	for i, state := range o.states {
		for db := range state.Databases() {
			state.DB(db).Each(func(k *keyspace.Key) bool {
				if !k.IsShard() && o.has(i, state.Sharding().Of(db).Slot([]byte(k.Name()))) {
					n++
				}
				return true
			})
		}
	}
	return n
}

// missing returns an error that names the slots without an owner.
func (o *slotOwners) missing() error {
	var ranges []string
	for slot := uint16(0); slot < keyspace.Slots; slot++ {
		first := slot
		for slot < keyspace.Slots && o.of[slot] == 0 {
			slot++
		}
		if slot > first {
			ranges = append(ranges, hashslot.Range{First: first, End: slot}.String())
		}
	}
	if ranges == nil {
		return nil
	}
	return fmt.Errorf("none of these directories contains hash slots %s: add the data directory of a node that had them, "+
		"or restore a backup", strings.Join(ranges, ", "))
}
