package packs

import (
	"bytes"
	"io"

	"github.com/millrace-io/millrace/storage/vfs"
)

// Range returns a copy of what View reads.
func (r *Record) Range(offset, n int64) (b []byte, err error) {
	err = r.View(offset, n, func(read []byte) { b = bytes.Clone(read) })
	return b, err
}

// View reads a part of the entries of a pack that was added with frames, and passes it to use, which must not retain it. That takes
// one read, and another one in the first call for the pack.
func (r *Record) View(offset, n int64, use func([]byte)) error {
	if r.viewKept(func(f vfs.File) io.ReaderAt { return f }, offset, n, use) {
		return nil
	}
	return r.read(func(from *reader, at *location) error {
		err := r.view(from, at, offset, n, use)
		if f := at.file; err == nil && f.removed == nil {
			f.open.keep(f)
		}
		return err
	})
}

// ViewCached is like View, but fails rather than wait for the disk.
func (r *Record) ViewCached(offset, n int64, use func([]byte)) error {
	if !r.viewKept(vfs.Cached, offset, n, use) {
		return vfs.ErrNotCached
	}
	return nil
}

// UnreadableRange returns the smallest range of the entries outside of which View succeeds.
func (r *Record) UnreadableRange() (from, to int64) {
	var table *frameTable
	err := r.read(func(file *reader, at *location) (err error) {
		table, err = r.frameTable(file, at)
		return err
	})
	if err != nil {
		return 0, r.size
	}
	from, to = r.size, r.size
	start := int64(0)
	for _, f := range table.frames {
		if r.View(start, 1, func([]byte) {}) != nil {
			from, to = min(from, start), start+int64(f.size)
		}
		start += int64(f.size)
	}
	return from, to
}

func (r *Record) viewKept(through func(vfs.File) io.ReaderAt, offset, n int64, use func([]byte)) bool {
	return r.readKept(through, func(from *reader, at *location) error { return r.view(from, at, offset, n, use) })
}

// readKept calls read if the pack's file is kept open, and reports whether it has succeeded.
func (r *Record) readKept(through func(vfs.File) io.ReaderAt, read func(*reader, *location) error) bool {
	at := r.at.Load()
	if at == nil {
		return false
	}
	open := at.file.kept.Load()
	return open != nil && at.file.readFrom(through(*open), func(from *reader) error { return read(from, at) }) == nil
}

func (r *Record) view(from *reader, at *location, offset, n int64, use func([]byte)) error {
	table, err := r.frameTable(from, at)
	if err != nil {
		return err
	}
	if offset+n > r.size {
		return from.damage(at.entriesAt(), "the pack is shorter than the state expects")
	}
	run := table.covering(offset, n)
	stored, err := from.bytes(at.entriesAt()+run.at, run.stored)
	if err != nil {
		return err
	}
	if err := run.decode(stored, func(plain []byte) { use(plain[offset-run.offset:][:n]) }); err != nil {
		return from.damage(at.entriesAt()+run.at, err.Error())
	}
	return nil
}

func (r *Record) frameTable(from *reader, at *location) (*frameTable, error) {
	if known := at.frames.Load(); known != nil {
		return known, nil
	}
	b, err := from.bytes(at.entriesAt(), min(maxTableBytes(r.size), at.entries))
	if err != nil {
		return nil, err
	}
	table := parseFrameTable(b)
	if table == nil || table.size != r.size || tableChecksum(r.key, b[:table.bytes-4]) != le.Uint32(b[table.bytes-4:]) {
		return nil, from.damage(at.entriesAt(), "checksum mismatch")
	}
	at.frames.Store(table)
	return table, nil
}
