package tiered

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/packs"
)

// Every file is scrubbed once in 30 days, so that damage is found while a backup still has the entries. The schedule depends only on
// the clock and the file number, so a restart does not reset it.
const (
	verifyEvery = 10 * time.Minute
	verifyTurns = uint64(30 * 24 * time.Hour / verifyEvery)
)

// scrub compacts sparse files, and verifies all files periodically, until ctx ends.
func (s *Store) scrub(ctx context.Context) {
	tick := time.NewTicker(verifyEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.swept:
			s.compact(ctx)
		case now := <-tick.C:
			turn := uint64(now.UnixNano()/int64(verifyEvery)) % verifyTurns
			s.Verify(func(f packs.File) bool { return f.Number%verifyTurns == turn && ctx.Err() == nil })
			s.pacer.Count(pacer.Scrubbing, time.Since(now))
		}
	}
}

// hurryOnCancel hurries the compaction of pack files from the end of ctx until stop is called, because
// a copy cannot be interrupted.
func (s *Store) hurryOnCancel(ctx context.Context) (stop func()) {
	stopped := make(chan struct{}) // closed by stop
	cancel := context.AfterFunc(ctx, func() {
		defer s.pacer.Hurry(pacer.PackCompaction)()
		<-stopped
	})
	return func() {
		cancel()
		close(stopped)
	}
}

func (s *Store) compact(ctx context.Context) {
	defer s.hurryOnCancel(ctx)()
	for ctx.Err() == nil {
		space, garbage := s.copySpace(), busyGarbage
		if space.Scarce {
			garbage = scarceGarbage
		}
		removed, err := s.files.Compact(packs.Pace{Job: pacer.PackCompaction}, garbage, min(space.Compact, s.LargestFile()))
		if err != nil {
			s.logger.Error("cannot reclaim the disk space of deleted cold entries", "code", "pack-write-failed", "err", err)
		}
		if err != nil || removed == 0 {
			return
		}
		s.forgetGone()
		s.unlinked.Notify()
	}
}

// Verify reads the wanted files completely, and returns the errors that it finds.
func (s *Store) Verify(wanted func(packs.File) bool) (faults []error) {
	for _, f := range s.files.Files() {
		if !wanted(f) {
			continue
		}
		s.files.Verify(f.Number, func(err error, lost *packs.Record) {
			d := damage{pack: lost}
			if lost == nil {
				d.file = f.Number
			}
			if packs.IsDamage(err) {
				s.noteDamage(d, err)
			}
			faults = append(faults, err)
		})
	}
	return faults
}
