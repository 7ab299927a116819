package vfs

import (
	"errors"
	"io"
)

// ErrNotCached is returned by the reader of Cached for bytes that it cannot return at once.
var ErrNotCached = errors.New("not in the page cache")

// Cached returns a reader of f that never waits for the disk. Where the platform cannot guarantee that, every read fails.
func Cached(f File) io.ReaderAt { return cached{f} }

type cached struct{ f File }

func (c cached) ReadAt(b []byte, off int64) (int, error) {
	if f, ok := c.f.(interface{ readCached([]byte, int64) bool }); ok && f.readCached(b, off) {
		return len(b), nil
	}
	return 0, ErrNotCached
}
