package packs

import (
	"io"
	"os"
	"sync"

	"github.com/millrace-io/millrace/storage/vfs"
)

// KeepOpen sets how many files the store keeps open for Record.View and Record.IDs. Opening a file costs as much as reading a block.
func (s *Store) KeepOpen(files int) { s.open.setLimit(files) }

// CloseKept closes the files that are kept open. Reads open them again.
func (s *Store) CloseKept() {
	s.open.mu.Lock()
	defer s.open.mu.Unlock()
	s.open.shrinkLocked(0)
}

// readKeeping is like Record.read, but keeps the file open for later reads.
func (r *Record) readKeeping(read func(*reader, *location) error) error {
	if r.readKept(func(f vfs.File) io.ReaderAt { return f }, read) == nil {
		return nil
	}
	return r.read(func(from *reader, at *location) error {
		err := read(from, at)
		if f := at.file; err == nil && f.removed == nil {
			f.open.keep(f)
		}
		return err
	})
}

// readKept is like Record.read, but fails unless the file is kept open.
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

// openFiles is the set of files that are kept open.
type openFiles struct {
	mu    sync.Mutex // protects the fields below, and changes of file.kept
	files map[*file]struct{}
	limit int
}

// keep opens a file, and closes an arbitrary other one if necessary. The caller holds f.mu, and the file is not removed.
func (o *openFiles) keep(f *file) {
	open, err := f.fs.OpenFile(f.path, os.O_RDONLY, 0)
	if err != nil {
		return // reads open the file themselves
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.limit == 0 || !f.kept.CompareAndSwap(nil, &open) {
		_ = open.Close() // it was only read
		return
	}
	o.shrinkLocked(o.limit - 1)
	o.files[f] = struct{}{}
}

// drop closes a file if it is kept open. A concurrent read may fail, and must then open the file again.
func (o *openFiles) drop(f *file) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dropLocked(f)
}

func (o *openFiles) dropLocked(f *file) {
	delete(o.files, f)
	if open := f.kept.Swap(nil); open != nil {
		_ = (*open).Close() // it was only read
	}
}

func (o *openFiles) setLimit(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.limit = n
	o.shrinkLocked(n)
}

func (o *openFiles) shrinkLocked(n int) {
	for f := range o.files {
		if len(o.files) <= n {
			break
		}
		o.dropLocked(f)
	}
}
