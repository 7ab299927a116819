package vfs

import (
	"errors"
	"io"
	"time"
)

// ErrNotCached is returned by the reader of Cached for bytes that it cannot return at once.
var ErrNotCached = errors.New("not in the page cache")

// Cached returns a reader of f that does not wait for the disk. Where the platform lacks such reads, every
// read fails. Only a file of Watch is also safe from a disk that hangs.
func Cached(f File) io.ReaderAt { return cached{f} }

type cached struct{ f File }

func (c cached) ReadAt(b []byte, off int64) (int, error) {
	if f, ok := c.f.(interface{ readCached([]byte, int64) bool }); ok && f.readCached(b, off) {
		return len(b), nil
	}
	return 0, ErrNotCached
}

// On current Linux kernels, a read that misses the page cache submits I/O even with RWF_NOWAIT, and
// blocks if the device's queue is full. So a watched file tries none while that queue may be filling.
// mincore and cachestat would avoid the misses, but systemd's filter for services kills their callers.
const (
	// maxQueuedReads is well below the smallest usual queue, of 128 requests.
	maxQueuedReads = 16
	// congestedAfter is the age of an unfinished operation from which the queue may be full.
	congestedAfter = 100 * time.Millisecond
)

func (f *watchedFile) readCached(b []byte, off int64) bool {
	if f.fs.congested() {
		return false
	}
	_, err := cached{f.inner}.ReadAt(b, off)
	if err != nil {
		f.fs.misses.Add(1)
	}
	return err == nil
}

// noteRead is called when a blocking read has finished, as the I/O of an earlier miss probably has.
func (w *watchedFS) noteRead() {
	if n := w.misses.Load(); n > 0 {
		w.misses.CompareAndSwap(n, n-1) // if this fails, the next read makes up for it
	}
}

func (w *watchedFS) congested() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	queued := w.misses.Load()
	for _, op := range w.open {
		if time.Since(op.due) > congestedAfter {
			return true
		}
		if op.read {
			queued++
		}
	}
	return queued >= maxQueuedReads
}
