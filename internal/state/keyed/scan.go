package keyed

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/streams"
)

// scan is the position of a visit to all entries of the stream. It fills an index that is not
// complete. In a complete one, it finds the tombstones after their field has changed.
type scan struct {
	running bool
	from    streams.ID
}

// rewind makes the scan visit a new entry, whose ID may be below that of a deleted one.
func (s *scan) rewind(id streams.ID) {
	if id.Less(s.from) {
		s.from = id
	}
}

// Building reports whether the index needs steps of Build before it can be used.
func (x *Index) Building() bool { return x.scan.running }

// Grows reports whether Build needs more memory. A search for tombstones does not.
func (x *Index) Grows() bool { return !x.complete }

// Build indexes the next entries of the stream. If reading one panics, the next call begins there.
func (x *Index) Build(s *streams.Stream, b Budget, level uint32) {
	x.added = s.EntriesAdded()
	ended := x.readUnindexed(s, b, func(id streams.ID, fields [][]byte) {
		x.index(id, fields, level)
		x.scan.from, _ = id.Next()
	})
	if ended {
		x.scan, x.complete = scan{}, true
	}
}

// PrefetchBuild reads the cold entries that Build would.
func (x *Index) PrefetchBuild(s *streams.Stream, b Budget) {
	if !s.LastPacked().Less(x.scan.from) {
		x.readUnindexed(s, b, func(streams.ID, [][]byte) {})
	}
}

// readUnindexed calls visit for the next entries, and reports whether they were the last.
func (x *Index) readUnindexed(s *streams.Stream, b Budget, visit func(streams.ID, [][]byte)) (ended bool) {
	cur := s.Borrow(x.scan.from, streams.MaxID)
	defer cur.Close()
	var fields [][]byte
	for b.left() {
		if !cur.Next() {
			return true
		}
		fields = cur.AppendFields(fields[:0])
		visit(cur.ID(), fields)
		if cur.ID() == streams.MaxID {
			return true
		}
		value, _ := filter.Value(fields, x.Field())
		b.spend(1 + (cur.PackedSize()+len(value)+len(fields))/bytesPerUnit)
	}
	return false
}

func (x *Index) index(id streams.ID, fields [][]byte, level uint32) {
	keyLevel := level
	if x.complete {
		keyLevel = feature.First // an entry of the ledger keeps its key
	}
	key, ok := x.KeyOf(fields, keyLevel)
	if !ok {
		return
	}
	want := x.stateOf(fields, level)
	if !x.complete {
		x.put(key, id, want)
		return
	}
	p, ok := x.ledger.findID(id)
	if ok && x.ledger.state(p).isLatest() && (x.ledger.state(p) == latest) != (want == latest) {
		x.setState(p, key, want)
	}
}
