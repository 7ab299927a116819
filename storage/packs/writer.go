package packs

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// maxFileBytes is the size at which a file counts as full.
const maxFileBytes = 64 << 20

// Pace controls throttling and compression while a file is written.
type Pace struct {
	Job   pacer.Job
	Alone bool // there are no concurrent log writes, so do not throttle
	// Compression, if set, returns the best algorithm that there is time for now.
	Compression func() Compression
}

// Writer writes one file. It is not safe for concurrent use. After an error, only Abort may be called.
type Writer struct {
	store  *Store
	pace   Pace
	number uint64
	path   string // current path of the file
	out    steps.Writer
	rows   []row
	spares [][]byte // the encoded IDs of each pack, to be written again as a redundant copy
	last   Copy     // its buffers are reused

	compressor compressor
}

// Create starts a new file.
func (s *Store) Create(pace Pace) (*Writer, error) {
	s.mu.Lock()
	s.last++
	w := &Writer{store: s, pace: pace, number: s.last, path: s.path(s.last, tempSuffix)}
	s.mu.Unlock()
	if err := s.ensureDirectory(); err != nil {
		return nil, fmt.Errorf("create pack file: %w", err)
	}
	f, err := s.fs.OpenFile(w.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create pack file: %w", err)
	}
	w.out = steps.Writer{File: f, Alone: pace.Alone, Run: s.pacer.Begin(pace.Job)}
	_ = w.out.Put(headerOf(format)) // errors are sticky, and Add returns them
	return w, nil
}

// Add adds a pack.
func (w *Writer) Add(p Pack) error {
	how := Zstd
	if w.pace.Compression != nil {
		how = w.pace.Compression()
	}
	w.last.set(p, &w.compressor, how)
	return w.AddCopy(w.last)
}

// AddCopy adds a pack copied from another file.
func (w *Writer) AddCopy(c Copy) error {
	r := row{c.key, c.size, extent{offset: w.out.Size(), ids: int64(len(c.ids) + 4), entries: int64(len(c.entries) + 4)}}
	w.rows, w.spares = append(w.rows, r), append(w.spares, bytes.Clone(c.ids))
	w.part(r.appendHead([]byte{codecPlain}))
	w.part(c.ids)
	w.part(c.entries)
	return w.err()
}

// part writes b followed by its checksum.
func (w *Writer) part(b []byte) {
	sum := checksum(w.number, w.out.Size(), b)
	_ = w.out.Put(b) // errors are sticky
	_ = w.out.Put(le.AppendUint32(nil, sum))
}

func (w *Writer) err() error {
	if err := w.out.Err(); err != nil {
		return fmt.Errorf("write packs: %w", err)
	}
	return nil
}

// Full reports whether the file has reached its target size.
func (w *Writer) Full() bool { return w.out.Size() >= maxFileBytes }

// Commit finishes the file, and returns the records of its packs in the order in which they were added.
func (w *Writer) Commit() ([]*Record, error) {
	f, err := w.publish()
	if err != nil {
		return nil, err
	}
	return w.store.add(f, w.rows), nil
}

// publish completes the file and makes it durable under its final name (invariants 1 and 2).
func (w *Writer) publish() (*file, error) {
	w.end()
	if w.out.Finish() != nil {
		return nil, w.err()
	}
	s := w.store
	f := &file{fs: s.fs, open: &s.open, path: s.path(w.number, fileSuffix), number: w.number, size: w.out.Size()}
	if err := readBack(w.out.File, w.path, f.number, f.size); err != nil {
		return nil, fmt.Errorf("pack file failed verification after it was written: %w", err)
	}
	if err := s.fs.Rename(w.path, f.path); err != nil {
		return nil, err
	}
	w.path = f.path // if a later step fails, Abort removes the file, which nothing has used yet
	if broken.Is(broken.SkipPackDirectorySync) {
		return f, w.close()
	}
	return f, errors.Join(s.fs.SyncDir(s.dir), w.close())
}

// end writes the rest of the file after the packs: the redundant copies of their IDs, the table of contents and the trailer.
func (w *Writer) end() {
	table := []byte{codecPlain}
	for i := range w.rows {
		w.rows[i].spare = w.out.Size()
		w.part(w.spares[i])
		table = w.rows[i].appendTo(table)
	}
	at := w.out.Size()
	w.part(table)
	trailer := le.AppendUint64(le.AppendUint64([]byte{codecPlain}, uint64(at)), uint64(w.out.Size()-at))
	_ = w.out.Put(make([]byte, -(w.out.Size()+trailerBytes)&(vfs.DirectAlign-1))) // errors are sticky
	w.part(trailer)
	_ = w.out.Put([]byte(endMagic))
}

func (w *Writer) close() error {
	f := w.out.File
	w.out.File = nil
	if f == nil {
		return nil
	}
	return f.Close()
}

// Abort removes the file. It must not be called after a successful Commit.
func (w *Writer) Abort() error { return errors.Join(w.close(), w.store.fs.Remove(w.path)) }
