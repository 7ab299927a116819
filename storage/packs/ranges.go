package packs

import "github.com/millrace-io/millrace/storage/vfs"

// View reads a part of the entries of a pack that was added with frames, and passes it to use, which must not retain it. That takes
// one read, and another one in the first call for the pack.
func (r *Record) View(offset, n int64, use func([]byte)) error {
	return r.readKeeping(func(from *reader, at *location) error { return r.view(from, at, offset, n, use) })
}

// ViewCached is like View, but fails rather than wait for the disk.
func (r *Record) ViewCached(offset, n int64, use func([]byte)) error {
	return r.readKept(vfs.Cached, func(from *reader, at *location) error { return r.view(from, at, offset, n, use) })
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
