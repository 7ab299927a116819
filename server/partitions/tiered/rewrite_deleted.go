package tiered

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// maxFutile is how many plans may fail to make progress, because clients rename or copy the streams.
const maxFutile = 5

var (
	errNoSpace      = errors.New("not enough free disk space to rewrite the packs")
	errNotRewritten = errors.New("cannot rewrite some packs: they are unreadable, the leader has changed, or their streams keep being renamed")
)

// RewriteDeleted rewrites the chunks and packs of a partition that this node leads, until its state
// references no bytes of the entries that were deleted before the call.
func (p *Packer) RewriteDeleted(ctx context.Context, of Partition) error {
	all := p.all()
	i := slices.IndexFunc(all, func(r *Replica) bool { return r.partition == of })
	if i < 0 {
		return errNotRewritten
	}
	w, r := &rewriter{Packer: p}, all[i]
	if err := w.packTombstones(ctx, r); err != nil {
		return err
	}
	dirty, err := w.dirtyPacks(ctx, of.Commands().State())
	if err != nil {
		return err
	}
	return w.rewriteAll(ctx, r, dirty)
}

// packTombstones packs the chunks in memory that have tombstones, which a rewrite then drops.
// Otherwise they would stay in the snapshots, and reach a pack later.
func (w *rewriter) packTombstones(ctx context.Context, r *Replica) error {
	plan, ids := planTombstones(r.partition.Commands().State(), nil)
	for tries := 0; len(plan) > 0; tries++ {
		if tries == maxFutile {
			return errNotRewritten
		}
		if err := w.offload(ctx, r, plan); err != nil {
			return err
		}
		plan, _ = planTombstones(r.partition.Commands().State(), ids)
	}
	return nil
}

// planTombstones returns the chunks in memory that have one of the given tombstones, or any if
// among is nil. It also returns one tombstone of each.
func planTombstones(v *keyspace.View, among map[streams.ID]bool) (plan []plannedRange, ids map[streams.ID]bool) {
	ids = map[streams.ID]bool{}
	v.EachTombstone(func(name keyspace.StreamName, t streams.Tombstone) {
		chunk := commands.PackRange{StreamName: name, From: t.From, To: t.To}
		if among != nil && !among[t.ID] || len(plan) > 0 && plan[len(plan)-1].PackRange == chunk {
			return
		}
		plan = append(plan, plannedRange{PackRange: chunk, bytes: int64(t.Bytes)})
		ids[t.ID] = true
	})
	return plan, ids
}

func (w *rewriter) offload(ctx context.Context, r *Replica, plan []plannedRange) error {
	for len(plan) > 0 {
		var ranges []commands.PackRange
		var bytes int64
		for ; len(plan) > 0 && bytes < rewrittenAtOnce && len(ranges) < commands.MaxPackRanges; plan = plan[1:] {
			ranges = append(ranges, plan[0].PackRange)
			bytes += plan[0].bytes + int64(len(plan[0].Name))
		}
		if bytes > w.o.Node.CopySpace().Rewrite {
			return errNoSpace
		}
		if err := w.propose(ctx, r, [][][]byte{commands.Offload(commands.BlockBytes, ranges...)}); err != nil {
			return err
		}
		if err := w.store.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// dirtyPacks returns the packs of a partition that hold anything but its live entries. That includes
// the packs that it shares with another partition after a split, which a node may not have.
func (w *rewriter) dirtyPacks(ctx context.Context, v *keyspace.View) (map[streams.PackNumber]bool, error) {
	if err := w.store.Flush(); err != nil {
		return nil, err
	}
	dirty := partlyUsed(v)
	for _, p := range v.Packs() {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if dirty[p.Number()] {
			continue
		}
		ids, err := p.Place().(location).read(streams.PackIDs)
		if err == nil {
			dirty[p.Number()], err = streams.HasTombstones(ids)
		}
		if err != nil {
			return nil, fmt.Errorf("read pack %v: %w", p.Number(), err)
		}
	}
	return dirty, nil
}

// partlyUsed reports for each pack whether entries or blocks were removed from it.
func partlyUsed(v *keyspace.View) map[streams.PackNumber]bool {
	type coverage struct {
		starts  []int64 // sorted; a block of a copied stream counts once
		missing int64
		edited  bool
	}
	all := map[streams.PackNumber]*coverage{}
	v.EachPack(func(_ keyspace.StreamName, h streams.Held) bool {
		c := all[h.Number()]
		if c == nil {
			c = &coverage{missing: h.Size()}
			all[h.Number()] = c
		}
		if i, seen := slices.BinarySearch(c.starts, h.Start); !seen {
			c.starts = slices.Insert(c.starts, i, h.Start)
			c.missing -= h.Occupied
		}
		c.edited = c.edited || h.Needed != h.Occupied
		return true
	})
	partly := make(map[streams.PackNumber]bool, len(all))
	for number, c := range all {
		partly[number] = c.edited || c.missing != 0
	}
	return partly
}

// rewriteAll rewrites packs until the partition references none of them.
func (w *rewriter) rewriteAll(ctx context.Context, r *Replica, dirty map[streams.PackNumber]bool) error {
	for futile, before := 0, 0; futile < maxFutile; {
		v, left := r.partition.Commands().State(), usage{}
		left.count(v, true)
		maps.DeleteFunc(left, func(number streams.PackNumber, _ *packUsage) bool { return !dirty[number] })
		switch len(left) {
		case 0:
			return nil
		case before:
			futile++
		}
		before = len(left)
		if !left.mark(slices.Collect(maps.Values(left)), w.o.Node.CopySpace().Rewrite) {
			return errNoSpace
		}
		marked := func(h streams.Held) bool { return left[h.Number()] != nil && left[h.Number()].sparse }
		plan := planRuns(v, 2*maxPlanned, 1, commands.MaxPackRanges, maxMerged, marked)
		for len(plan) > 0 && ctx.Err() == nil {
			if w.o.Node.CopySpace().Rewrite < plan[0].bytes { // other leaders write to this disk too
				return errNoSpace
			}
			plan = w.rewriteAtOnce(ctx, r, plan)
		}
		if err := errors.Join(ctx.Err(), w.store.Flush()); err != nil {
			return err
		}
	}
	return errNotRewritten
}
