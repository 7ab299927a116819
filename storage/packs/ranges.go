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

// Range is a part of a pack's entries, in bytes. It excludes To.
type Range struct{ From, To int64 }

// DamagedRanges returns the parts of the entries in which View fails because of damage. It returns an
// error if it cannot tell.
func (r *Record) DamagedRanges() (all []Range, err error) {
	var table *frameTable
	err = r.read(func(file *reader, at *location) (err error) {
		at.frames.Store(nil) // the next process will not have it either
		table, err = r.frameTable(file, at)
		if err != nil && at.hasIntactEntries(file) { // they have no frames
			table, err = new(frameTable), nil
		}
		return err
	})
	if IsDamage(err) {
		return []Range{{0, r.size}}, nil
	}
	if err != nil {
		return nil, err
	}
	end := int64(0)
	for _, f := range table.frames {
		start := end
		end += int64(f.size)
		switch err := r.View(start, 1, func([]byte) {}); {
		case err == nil:
		case !IsDamage(err):
			return nil, err
		case len(all) > 0 && all[len(all)-1].To == start:
			all[len(all)-1].To = end
		default:
			all = append(all, Range{start, end})
		}
	}
	return all, nil
}

func (at *location) hasIntactEntries(from *reader) bool {
	_, err := from.part(at.entriesAt(), at.entries)
	return err == nil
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
