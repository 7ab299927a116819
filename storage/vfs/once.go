package vfs

import "io"

// onceReader is a file that can be read without filling the page cache.
type onceReader interface {
	readOnce(b []byte, off int64) (int, error)
}

// Once returns a reader for a single pass over f, in large page-aligned reads. Where the platform supports it, the reads do not add
// pages to the page cache. At startup this saves memory that the state will soon need, and obtaining fresh memory is slow (see
// contributing/decisions.md).
func Once(f File) io.ReaderAt {
	if o, ok := f.(onceReader); ok {
		return once{o}
	}
	return f
}

type once struct{ f onceReader }

func (o once) ReadAt(b []byte, off int64) (int, error) { return o.f.readOnce(b, off) }

// Direct is like Once, but bypasses the page cache if the platform supports it, and a read is aligned
// like one of WriteSync. That needs a sixth of the CPU time, and proves what the disk holds.
func Direct(f File) io.ReaderAt {
	if d, ok := f.(directReader); ok {
		return uncached{d}
	}
	return f
}

type directReader interface {
	readDirect(b []byte, off int64) (int, error)
}

type uncached struct{ f directReader }

func (u uncached) ReadAt(b []byte, off int64) (int, error) { return u.f.readDirect(b, off) }
