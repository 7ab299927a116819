package tiered

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"
	"weak"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/packs"
)

// maxReaderPause limits the pauses, which double, of a purge that waits for readers.
const maxReaderPause = 15 * time.Second

// Purge removes from the disk every pack that no replica references now. It calls replaceSnapshots,
// which must replace all snapshots of the node, and sweep. Calls must not overlap.
func (p *Packer) Purge(ctx context.Context, replaceSnapshots func(context.Context) error) error {
	if err := p.store.Flush(); err != nil {
		return err
	}
	unused := p.unreferenced()
	if err := replaceSnapshots(ctx); err != nil {
		return err
	}
	for k := range unused {
		if r := p.store.files.Find(k); r != nil {
			return fmt.Errorf("pack file %d is still needed, because a replica is being moved or is catching up", r.FileOf())
		}
	}
	if p.store.damaged.count() > 0 { // a repair may be writing a swept pack again
		return errors.New("a pack file is damaged: run millrace health for the next step")
	}
	purge := p.store.files.BeginPurge()
	if err := p.store.replaceFiles(ctx, purge); err != nil {
		return err
	}
	for _, r := range p.all() {
		p.oldViews.add(r)
	}
	return p.erase(ctx, purge)
}

func (p *Packer) unreferenced() map[packs.Key]bool {
	unused := map[packs.Key]bool{}
	for _, k := range p.store.files.Keys() { // before the views, so that new packs are not included
		unused[k] = true
	}
	for _, r := range p.all() {
		for _, pack := range r.partition.Commands().State().Packs() {
			delete(unused, keyOf(pack))
		}
	}
	return unused
}

// replaceFiles copies the live packs out of the files of a purge, and unlinks those.
func (s *Store) replaceFiles(ctx context.Context, purge *packs.Purge) error {
	defer s.hurryOnCancel(ctx)()
	for purge.Left() != "" {
		removed, err := purge.Compact(packs.Pace{Job: pacer.PackCompaction}, min(s.copySpace().Compact, s.LargestFile()))
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if path := purge.Left(); removed == 0 && path != "" {
			return fmt.Errorf("cannot copy %s: the disk is nearly full, or the file is damaged", path)
		}
		runtime.GC() // an operator waits, and the next copy may need the space
		s.files.FreeUnreachable(ctx)
		s.unlinked.Notify()
	}
	return nil
}

// oldViews tracks the views that were taken before a purge.
type oldViews []weak.Pointer[keyspace.Generation]

func (o *oldViews) add(r *Replica) {
	r.partition.WithWriteLock(func() { *o = append(*o, weak.Make(r.machine.State().EndGeneration())) })
}

func (o *oldViews) inUse() bool {
	runtime.GC()
	*o = slices.DeleteFunc(*o, func(g weak.Pointer[keyspace.Generation]) bool { return g.Value() == nil })
	return len(*o) > 0
}

// erase frees the unlinked files once no view can read them. It cannot leave that to the garbage
// collector, because spare capacity in B-trees keeps removed packs reachable indefinitely.
func (p *Packer) erase(ctx context.Context, purge *packs.Purge) error {
	for pause := pollBusy; ; pause *= 2 {
		if !p.oldViews.inUse() {
			purge.Erase()
		}
		p.store.files.FreeUnreachable(ctx)
		path, err := purge.InUse()
		switch {
		case path == "" || err != nil:
			return err
		case pause > maxReaderPause:
			return fmt.Errorf("%s is still in use, probably by a backup, an export or a long reply", path)
		case !syncx.Sleep(ctx, pause):
			return ctx.Err()
		}
	}
}
