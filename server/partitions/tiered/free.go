package tiered

import (
	"context"
	"runtime"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
)

// freeEvery is how often the store checks whether its unlinked files have become unreachable.
const freeEvery = 250 * time.Millisecond

// freeUnlinked frees the disk blocks of unlinked files once no view references them, until ctx ends.
// Only a garbage collection shows that, so it forces one after files were unlinked.
func (s *Store) freeUnlinked(ctx context.Context) {
	var collected uint64 // the files that were unlinked before the last forced collection
	for ctx.Err() == nil {
		total, left := s.files.Unlinked()
		if left == 0 {
			select {
			case <-ctx.Done():
			case <-s.unlinked:
			}
			continue
		}
		if total > collected && s.pacer.MayCollect() {
			collected = total
			began := time.Now()
			runtime.GC()
			s.pacer.Count(pacer.Freeing, time.Since(began))
		}
		if s.files.FreeUnreachable(ctx) > 0 {
			s.swept.Notify() // there is space for further copies
			continue
		}
		select {
		case <-ctx.Done():
		case <-s.unlinked:
		case <-syncx.NextTick(freeEvery):
		}
	}
}
