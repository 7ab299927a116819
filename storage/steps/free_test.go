package steps_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// disk takes some time for each MiB that it frees.
type disk struct {
	perMiB time.Duration
	client func() // is called during each step

	mu         sync.Mutex // guards the fields below
	busy       bool
	overlapped bool
	took       []time.Duration
}

type file struct {
	vfs.File
	disk   *disk
	size   int64
	closed bool
}

func (f *file) Size() (int64, error) { return f.size, nil }

func (f *file) Close() error {
	f.closed = true
	return f.Truncate(0)
}

func (f *file) Truncate(size int64) error {
	d := f.disk
	took := d.perMiB * time.Duration(f.size-size) >> 20
	d.mu.Lock()
	d.overlapped, d.busy, d.took = d.overlapped || d.busy, true, append(d.took, took)
	d.mu.Unlock()
	time.Sleep(took)
	d.client()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.busy, f.size = false, size
	return nil
}

func TestFilesAreFreedInTurnAndInShortSteps(t *testing.T) {
	for _, perMiB := range []time.Duration{0, time.Millisecond, 4 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			d, p := &disk{perMiB: perMiB}, pacer.New(time.Now)
			var all sync.WaitGroup
			d.client = func() { p.NoteWrites(1) }
			d.client()
			for range 3 {
				all.Go(func() {
					f := &file{disk: d, size: 64 << 20}
					must.OK(t, steps.Free(f, p))
					if !f.closed {
						t.Error("the file is still open")
					}
				})
			}
			all.Wait()
			if longest := slices.Max(d.took); d.overlapped || longest > 2*time.Millisecond {
				t.Errorf("%v for a MiB: steps take up to %v; at the same time: %v", perMiB, longest, d.overlapped)
			}
		})
	}
}
