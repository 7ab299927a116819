package commands

import "github.com/millrace-io/millrace/streams"

// entryFinder looks up entries of a stream. It is optimized for ascending IDs, as in a group's pending entries list: it steps from one
// entry to the next if they are close together, which is much cheaper than a seek. It also works for IDs in any other order.
type entryFinder struct {
	s *streams.Stream
	// onlyIDs is set if the caller needs no fields, so cold entries load only their IDs.
	onlyIDs bool
	// cur points at the first entry at or after low. ended is set if there is no such entry.
	cur            streams.Cursor
	low            streams.ID
	started, ended bool
}

// maxFinderSteps is how many entries the finder steps over before it seeks instead.
const maxFinderSteps = 8

// find returns a cursor at the entry with that ID, or nil. The cursor is valid until the
// next call.
func (f *entryFinder) find(id streams.ID) *streams.Cursor {
	if f.s.HasLosses() {
		return f.findAlone(id)
	}
	if !f.started || id.Less(f.low) || f.isFarBefore(id) {
		f.seek(id)
	}
	for steps := 0; !f.ended && f.cur.ID().Less(id); steps++ {
		if steps == maxFinderSteps || f.cur.InBlockBefore(id) {
			f.seek(id)
			break
		}
		f.ended = !f.cur.Next()
	}
	f.low = id
	if f.ended || f.cur.ID() != id {
		return nil
	}
	return &f.cur
}

// findAlone is like find, but reads no block other than that of the ID, as its neighbors may be lost.
func (f *entryFinder) findAlone(id streams.ID) *streams.Cursor {
	f.cur, f.started = f.cursor(id, id), false
	if !f.cur.Next() {
		return nil
	}
	return &f.cur
}

// isFarBefore reports whether steps are unlikely to reach id.
func (f *entryFinder) isFarBefore(id streams.ID) bool {
	return !f.ended && id.Seq > maxFinderSteps && (id.Ms > f.low.Ms || id.Seq-f.low.Seq > maxFinderSteps) && f.cur.PackedSize() == 0
}

func (f *entryFinder) cursor(from, to streams.ID) streams.Cursor {
	if f.onlyIDs {
		return f.s.RangeIDs(from, to)
	}
	return f.s.Range(from, to)
}

func (f *entryFinder) seek(id streams.ID) {
	f.cur = f.cursor(id, streams.MaxID)
	f.started, f.ended, f.low = true, !f.cur.Next(), id
}
