package tiered

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/packs"
)

const (
	// repairEvery is how often the store checks for missing files, and retries failed repairs.
	repairEvery = 5 * time.Second
	// repairBackoff is the delay after a failed repair, as a multiple of the time that the repair took. New damage is repaired at
	// once.
	repairBackoff = 10
)

// Repair rewrites missing or damaged packs from other nodes or the archive, and replaces each damaged file once it has no lost
// pack, until ctx ends. The replicas must already have been restored from their snapshots.
func (s *Store) Repair(ctx context.Context) {
	m := newRepairer(s)
	tick := time.NewTicker(repairEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.damaged.found:
			m.try(ctx)
		case now := <-tick.C:
			s.CheckFiles()
			if now.After(m.again) {
				s.recheckLost()
				m.try(ctx)
			}
		}
	}
}

type repairer struct {
	*Store
	failed string    // the error of the last attempt
	again  time.Time // the earliest time of the next attempt
	// examined has the files that were read whole. Without a source of copies, once is enough.
	examined map[uint64]bool
}

func newRepairer(s *Store) *repairer { return &repairer{Store: s, examined: map[uint64]bool{}} }

// Unrepairable reports whether there are damaged packs that the last repair found neither on another node nor in the archive.
func (s *Store) Unrepairable() bool {
	return s.unrepairable.Load() && slices.ContainsFunc(s.damaged.list(), func(d damage) bool { return d.pack != nil })
}

// CheckFiles marks pack files that were deleted from outside the process as damaged.
func (s *Store) CheckFiles() {
	gone, _ := s.files.RemovedExternally() // after an error the next check may succeed
	for _, f := range gone {
		s.files.CloseKept() // or it would stay readable for some seconds
		s.noteDamage(damage{file: f.Number}, fmt.Errorf("%s is missing", f.Path))
		if s.hasCopies() {
			continue
		}
		for _, r := range s.files.Unreadable(f.Number) {
			s.damaged.add(damage{pack: r})
			s.noteLost(r)
		}
	}
}

func (re *repairer) try(ctx context.Context) {
	if re.damaged.count() == 0 {
		return
	}
	if re.hasReplicas() && len(re.reachable()) == 0 && !re.hasArchive() { // unreachable nodes are logged elsewhere
		return
	}
	began := time.Now()
	switch err := re.repair(ctx); {
	case err == nil:
		re.failed = ""
	case ctx.Err() == nil:
		if err.Error() != re.failed && (re.hasCopies() || !errors.Is(err, errNowhere)) {
			re.logger.Error("cannot repair cold entries", "code", "pack-repair-failed", "err", err)
		}
		re.failed, re.again = err.Error(), time.Now().Add(repairBackoff*time.Since(began))
	}
}

func (re *repairer) repair(ctx context.Context) error {
	files := re.examine(ctx)
	var keys []packs.Key
	for _, d := range re.damaged.list() {
		if d.pack != nil {
			keys = append(keys, d.pack.Key())
		}
	}
	// Repair packs in creation order, so that packs of similar age share a file, and trimming a stream frees whole files.
	slices.SortFunc(keys, func(a, b packs.Key) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Count, b.Count))
	})
	err := re.fetchAll(ctx, keys)
	re.unrepairable.Store(errors.Is(err, errNowhere))
	for _, d := range re.damaged.list() {
		if d.pack != nil {
			delete(files, d.pack.FileOf()) // do not replace this file yet: it still has an unreadable pack
			re.noteLost(d.pack)
		}
	}
	for number := range files {
		err = errors.Join(err, re.files.Condemn(number))
	}
	re.forgetGone()
	re.swept.Notify()
	return err
}

// examine returns the numbers of the damaged files, and records all unreadable packs in them.
func (re *repairer) examine(ctx context.Context) map[uint64]bool {
	files := map[uint64]bool{}
	for _, d := range re.damaged.list() {
		number := d.file
		if d.pack != nil {
			number = d.pack.FileOf()
		}
		if number == 0 || files[number] || ctx.Err() != nil {
			continue
		}
		files[number] = true
		re.damaged.add(damage{file: number}) // the file counts as damaged until it is replaced
		if re.examined[number] && !re.hasCopies() {
			continue
		}
		for _, r := range re.files.Unreadable(number) {
			re.damaged.add(damage{pack: r})
		}
	}
	re.examined = maps.Clone(files)
	return files
}

func (re *repairer) fetchAll(ctx context.Context, keys []packs.Key) error {
	lost := 0
	for rest := keys; len(rest) > 0; {
		tried, nowhere, err := re.fetchIntoFile(ctx, rest, 0, packs.Pace{Job: pacer.Repairs})
		if err != nil {
			return err
		}
		rest, lost = rest[tried:], lost+nowhere
	}
	if lost < len(keys) {
		re.logger.Info("repaired cold entries from other nodes or the archive", "packs", len(keys)-lost)
	}
	if lost > 0 {
		return fmt.Errorf("%d packs are unreadable, and %w", lost, errNowhere)
	}
	return nil
}
