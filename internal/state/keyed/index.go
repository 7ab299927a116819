package keyed

import (
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/streams"
)

// Index finds the latest entry of a stream for each key.
type Index struct {
	Settings
	keys   table // the position of each key's latest entry
	ledger ledger
	swept  Key // where the next sweep of keys begins

	complete   bool // all entries that should be are in the ledger
	scan       scan
	pass       pass
	added      uint64 // the stream's EntriesAdded at the last step, less those that a pass has yet to make up for
	duplicates uint64
}

// New returns the index for a stream, or nil if the settings enable none. A compacted stream that has
// entries needs steps of Build.
func New(settings Settings, s *streams.Stream) *Index {
	if !settings.Enabled() {
		return nil
	}
	builds := settings.Compacts && s.Len() > 0
	return &Index{Settings: settings, complete: !builds, scan: scan{running: builds}, added: s.EntriesAdded()}
}

// With returns the index for other settings, which may be x after a change. Either may be nil.
func (x *Index) With(settings Settings, s *streams.Stream) *Index {
	if x == nil || settings.Unique != x.Unique || settings.Compacts != x.Compacts || settings.Field() != x.Field() {
		return New(settings, s)
	}
	if settings.HasTombstone != x.HasTombstone || settings.Tombstone != x.Tombstone {
		if !x.complete {
			return New(settings, s)
		}
		x.scan = scan{running: s.Len() > 0} // a new ledger would revive keys whose latest entry was deleted
		x.added = s.EntriesAdded()
	}
	if settings != x.Settings {
		x.Settings, x.pass = settings, pass{}
	}
	return x
}

// Clone returns a copy-on-write copy in constant time, or nil for nil. Afterwards, each index may be
// used by its own goroutine. Clone also writes to x, but to nothing that its readers use.
func (x *Index) Clone() *Index {
	if x == nil {
		return nil
	}
	x.keys.epoch++
	x.ledger.epoch++
	x.ledger.held.epoch++
	return new(*x)
}

// Bytes returns the memory that the index uses. x may be nil.
func (x *Index) Bytes() int64 {
	if x == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*x)) + int64(len(x.Field())+len(x.Tombstone)) + x.keys.bytes + x.ledger.memory()
}

// Stats are the counters of an index.
type Stats struct {
	Keys       int64 // keys that have a value, or open jobs
	Tombstones int64 // keys whose latest entry is a tombstone
	Replaced   int64 // replaced entries that are not deleted yet
	Unindexed  int64 // at least the number of entries that Build has yet to read; 0 only after its end
	Duplicates int64 // entries that were not added because of an open job
}

// Stats returns the counters for a stream. It reads no cold entries.
func (x *Index) Stats(s *streams.Stream) Stats {
	n := &x.ledger.counts
	stats := Stats{Keys: n[latest], Tombstones: n[tombstone] + n[ripe], Replaced: n[replaced] + n[held], Duplicates: int64(x.duplicates)}
	if x.scan.running {
		before, _ := x.scan.from.Prev()
		stats.Unindexed = max(1, int64(s.MaxPartAfter(before).Entries))
	}
	return stats
}

// Holder returns the first group that kept the last pass from deleting an entry.
func (x *Index) Holder() (group string, ok bool) {
	return x.pass.lastHolder.name, x.pass.lastHolder.set
}

// Latest returns the ID of a key's latest entry or open job, and whether that is a tombstone. The ID
// is 0-0 if there is none. The result is meaningless while the index is Building.
func (x *Index) Latest(key Key) (id streams.ID, isTombstone bool) {
	p, ok := x.find(key)
	if !ok {
		return id, false
	}
	e := x.ledger.at(p)
	return e.id, e.state != latest
}

// Orphaned reports whether an entry is replaced, and its key's latest entry was deleted. A new index
// of the same entries would give that key a value.
func (x *Index) Orphaned(id streams.ID, fields [][]byte) bool {
	p, ok := x.ledger.findID(id)
	if !ok || x.ledger.state(p).isLatest() {
		return false
	}
	key, _ := x.KeyOf(fields, feature.First) // it is indexed, at whichever level
	_, ok = x.find(key)
	return !ok
}

func (x *Index) find(key Key) (p place, ok bool) {
	position, ok := x.keys.get(key)
	if !ok {
		return p, false
	}
	return x.ledger.find(position)
}

// Add records an entry that was appended to the stream. With UNIQUEBY, the entry is not open, and
// closes the job of its key.
func (x *Index) Add(id streams.ID, fields [][]byte, level uint32) {
	if !x.complete {
		x.scan.rewind(id)
		return
	}
	key, ok := x.KeyOf(fields, level)
	switch {
	case !ok:
	case x.Compacts:
		x.pass.exclude(id)
		x.put(key, id, x.stateOf(fields, level))
	default:
		if p, open := x.find(key); open {
			x.ledger.remove(p)
		}
	}
}

// Open is like Add for an open job.
func (x *Index) Open(key Key, id streams.ID) { x.put(key, id, latest) }

// CountDuplicate counts an entry that was not added because of an open job.
func (x *Index) CountDuplicate() { x.duplicates++ }

func (x *Index) put(key Key, id streams.ID, s state) {
	previous, known := x.keys.put(key, x.ledger.append(id, key.fingerprint(), s))
	if !known {
		x.Sweep(1) // so that stale rows cannot accumulate between two steps
		return
	}
	p, ok := x.ledger.find(previous)
	switch {
	case !ok:
	case x.Unique:
		x.ledger.remove(p)
	default:
		x.setState(p, key, replaced)
	}
}

// setState changes the state of a key's latest entry.
func (x *Index) setState(p place, key Key, to state) {
	if x.ledger.state(p) == ripe {
		x.ledger.setTag(p, key.fingerprint())
	}
	x.ledger.set(p, to)
}

// Remove records that an entry was deleted, or closes a job.
func (x *Index) Remove(id streams.ID) {
	if p, ok := x.ledger.findID(id); ok {
		x.ledger.remove(p)
	}
}

// RemoveRange is like Remove for the IDs in [from, to]. It does not visit each entry.
func (x *Index) RemoveRange(from, to streams.ID) { x.ledger.removeRange(from, to) }

func (x *Index) latestEntries() int64 {
	n := &x.ledger.counts
	return n[latest] + n[tombstone] + n[ripe]
}

// Sweep frees the memory of removed keys, visiting about limit keys. It reports whether it should be
// called again. It changes no replicated state.
func (x *Index) Sweep(limit int) (more bool) {
	switch {
	case x.latestEntries() == 0:
		x.keys.clear()
	case x.needsSweep():
		x.swept = x.keys.sweep(x.swept, limit, func(r row) bool {
			_, ok := x.ledger.find(r.value)
			return !ok
		})
	}
	return x.needsSweep()
}

func (x *Index) needsSweep() bool {
	const tolerated = 16
	n := x.latestEntries()
	return int64(x.keys.rows) > n+n/4+tolerated
}
