package packs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/millrace-io/millrace/storage/vfs"
)

// ErrMissing is returned by reads of a record that RecordFor created, until the pack is written.
var ErrMissing = errors.New("the pack is not in any pack file on this node")

// Record is a pack on disk. It is safe for concurrent use.
type Record struct {
	key            Key
	size           int64
	at             atomic.Pointer[location] // changed by Compact; nil if the pack is missing
	lastReferenced uint64                   // the last sweep in which it was referenced; protected by Store.mu
}

type location struct {
	file *file
	extent
	frames atomic.Pointer[frameTable] // nil until a range is read
}

// file is a complete pack file. A store may have thousands, so most are opened for each read.
type file struct {
	fs       vfs.FS
	open     *openFiles
	kept     atomic.Pointer[vfs.File] // nil unless the file is in open
	path     string
	number   uint64
	size     int64
	tableErr error // error from reading the file's table of contents, if any

	stored    int64 // bytes of all its records; protected by Store.mu
	live      int64 // bytes of its live records; protected by Store.mu
	condemned bool  // the file is corrupt, and Compact is to replace it; protected by Store.mu

	mu      sync.RWMutex // protects removed and erased; held for reading during reads
	removed vfs.File     // kept open after the file is unlinked (invariant 3)
	erased  bool
}

// Key returns the key of the pack.
func (r *Record) Key() Key { return r.key }

// Size returns the size that the pack was added with.
func (r *Record) Size() int64 { return r.size }

// FileOf returns the number of the file that contains the pack, or 0 if the pack is missing.
func (r *Record) FileOf() uint64 {
	if at := r.at.Load(); at != nil {
		return at.file.number
	}
	return 0
}

// Entries reads the entries of the pack.
func (r *Record) Entries() (b []byte, err error) {
	err = r.read(func(from *reader, at *location) error {
		b, err = from.plain(at.entriesAt(), at.entries)
		return err
	})
	return b, err
}

// IDs reads the pack's IDs, falling back to the second copy if the first is corrupt.
func (r *Record) IDs() (b []byte, err error) {
	err = r.readKeeping(func(from *reader, at *location) error {
		b, err = at.readIDs(from.plain)
		return err
	})
	return b, err
}

// ViewCachedIDs is like ViewCached for the pack's IDs.
func (r *Record) ViewCachedIDs(use func([]byte)) error {
	return r.readKept(vfs.Cached, func(from *reader, at *location) error {
		part, err := from.part(at.idsAt(), at.ids)
		if err != nil {
			return err
		}
		buf := buffers.Get().(*[]byte)
		defer putBuffer(buf)
		*buf, err = decode(*buf, part)
		if err == nil {
			use(*buf)
		}
		return err
	})
}

func (e extent) readIDs(read func(offset, n int64) ([]byte, error)) ([]byte, error) {
	b, err := read(e.idsAt(), e.ids)
	if err != nil && e.spare != 0 {
		if b, second := read(e.spare, e.ids); second == nil {
			return b, nil
		}
	}
	return b, err
}

func (r *Record) read(fn func(*reader, *location) error) error {
	at := r.at.Load()
	if at == nil {
		return ErrMissing
	}
	err := at.file.read(func(from *reader) error { return fn(from, at) })
	if errors.Is(err, ErrErased) && r.at.Load() != at { // the pack has just moved
		return r.read(fn)
	}
	return err
}

// readKeeping is like read, but keeps the file open for later reads.
func (r *Record) readKeeping(read func(*reader, *location) error) error {
	if r.readKept(func(f vfs.File) io.ReaderAt { return f }, read) == nil {
		return nil
	}
	return r.read(func(from *reader, at *location) error {
		from.keep = true
		return read(from, at)
	})
}

// readKept is like read, but fails unless the file is kept open.
func (r *Record) readKept(through func(vfs.File) io.ReaderAt, read func(*reader, *location) error) error {
	at := r.at.Load()
	if at == nil {
		return ErrMissing
	}
	open := at.file.kept.Load()
	if open == nil {
		return os.ErrClosed
	}
	return at.file.readFrom(through(*open), func(from *reader) error { return read(from, at) })
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooled is the size of the largest buffer that is reused.
const maxPooled = 1 << 20

// read calls fn with a reader of the file. fn must not read any other (see openFiles).
func (f *file) read(fn func(*reader) error) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.erased {
		return ErrErased
	}
	if f.removed != nil {
		return f.readFrom(f.removed, fn)
	}
	d := f.open.acquire(f)
	defer f.open.release(d)
	if errors.Is(d.err, syscall.EIO) {
		return &DamageError{f.path, 0, d.err.Error()}
	}
	if d.err != nil {
		return fmt.Errorf("read packs: %w", d.err)
	}
	return f.readFrom(d.file, func(r *reader) error {
		err := fn(r)
		if err == nil && r.keep {
			f.open.keep(d)
		}
		return err
	})
}

func (f *file) readFrom(from io.ReaderAt, fn func(*reader) error) error {
	buf := buffers.Get().(*[]byte)
	r := reader{from: from, path: f.path, number: f.number, size: f.size, buf: *buf}
	err := fn(&r)
	*buf = r.buf
	putBuffer(buf)
	return err
}

func putBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooled {
		buffers.Put(buf)
	}
}
