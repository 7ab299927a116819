package steps

import (
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Under a light load, the bytes that a step frees adapt, so that it takes about freeWithin. Even a fast step
// stays small, because part of its cost appears only in later syncs: see vfs.Drop.
const (
	minFreed, maxFreed = 512 << 10, 4 << 20
	freeWithin         = time.Millisecond
)

// Free frees the blocks of an unlinked file in steps, in turn with the node's other files, and closes it.
// The pacer may be nil.
func Free(f vfs.File, p *pacer.Pacer) error {
	if p == nil || vfs.Links(f) > 0 {
		return vfs.Drop(f)
	}
	run := p.Begin(pacer.Freeing)
	size, err := f.Size()
	for short := int64(minFreed); size > minFreed && err == nil; {
		step := short
		if p.Load() != pacer.Light || run.NeedsLongSteps() {
			step = maxFreed
		}
		var took time.Duration
		step = min(step, size)
		size -= step
		p.FreeInTurn(func() {
			began := time.Now()
			err = f.Truncate(size)
			took = time.Since(began)
		})
		time.Sleep(run.Step(took, step))
		short = min(max(step*int64(freeWithin)/int64(took+1), minFreed), maxFreed)
	}
	p.FreeInTurn(func() {
		began := time.Now()
		err = errors.Join(err, f.Close())
		run.Count(time.Since(began))
	})
	return err
}
