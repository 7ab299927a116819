package groups

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/streams"
)

// skipMarks let AscendClaimsAt skip pending entries that have been deleted from the stream but remain in the PEL. There is one mark for
// the released entries and one for the delivered entries: the key below which all entries are deleted. Iteration starts at the mark,
// so that a polling consumer does not scan a million deleted entries on every request.
//
// The marks are only an optimization and not part of the replicated state: no result depends on them, snapshots omit them, and
// read-only iteration also updates them.
type skipMarks struct {
	nacked    atomic.Pointer[key] // first key to visit among the released entries; nil if unknown
	delivered atomic.Pointer[key] // first key to visit among the delivered entries; nil if unknown
}

func (m *skipMarks) clone() *skipMarks {
	c := &skipMarks{}
	c.nacked.Store(m.nacked.Load())
	c.delivered.Store(m.delivered.Load())
	return c
}

// of returns the skip position that applies to key k: that of the released entries, or that of the delivered entries.
func (m *skipMarks) of(k *key) *atomic.Pointer[key] {
	if k[0] == 0 {
		return &m.nacked
	}
	return &m.delivered
}

// put lowers the skip position to the key k of a newly inserted pending entry, so that iteration does not miss the entry.
func (m *skipMarks) put(k key) {
	at := m.of(&k)
	if mark := at.Load(); mark != nil && k.compare(mark) < 0 {
		lower := k // store a copy: taking the address of k would allocate on every call
		at.Store(&lower)
	}
}

// ForgetGone resets the record of pending entries known to be deleted from the stream. It must be called when the stream's last ID is
// lowered, because deleted IDs can then be reused.
func (g *Group) ForgetGone() {
	g.skip.nacked.Store(nil)
	g.skip.delivered.Store(nil)
}

// AscendClaimsAt calls fn in claim order for each pending entry that still exists in the stream, until fn returns false. Released
// entries (the NACK zone) come first, in order of release, and then the delayed entries that are due at now. The other entries follow by
// delivery time, with ties in order of Put.
//
// The callback has reports whether an entry exists in the stream. A false result must stay valid until ForgetGone is called, because
// deleted entries at the head of the released or the delivered entries are checked only once and skipped by later calls. AscendClaimsAt
// may be called concurrently as long as the group is not modified.
func (g *Group) AscendClaimsAt(now int64, has func(streams.ID) bool, fn func(Pending) bool) {
	if g.ascendPart(key{}, has, fn) && g.ascendHeld(now, has, fn) {
		g.ascendPart(key{1}, has, fn)
	}
}

func (g *Group) ascendHeld(now int64, has func(streams.ID) bool, fn func(Pending) bool) bool {
	more := true
	next := g.pel.resolver(fn)
	if g.pel.held.rows > 0 {
		g.pel.held.ascend(key{}, func(r *row) bool {
			if unordered(r[0]) > now {
				return false
			}
			more = !has(streams.ID{Ms: r[timeMs], Seq: r[timeSeq]}) || next(r[timeMs], r[timeSeq])
			return more
		})
	}
	return more
}

// ascendPart implements AscendClaimsAt for either the released entries, if from[0] is 0, or the delivered entries. It returns false if
// fn stopped the iteration.
func (g *Group) ascendPart(from key, has func(streams.ID) bool, fn func(Pending) bool) bool {
	mark := g.skip.of(&from)
	known := mark.Load()
	if known != nil {
		from = *known
	}
	next := g.pel.resolver(fn)
	zone := from[0] == 0
	head, more := true, true
	at, passed := from, 0
	g.pel.byTime.ascend(from, func(r *row) bool {
		if zone != (r[0] == 0) {
			return false
		}
		if !has(streams.ID{Ms: r[timeMs], Seq: r[timeSeq]}) {
			if head {
				at = key{r[0], r[1] + 1}
				passed++
			}
			return true
		}
		head = false
		more = next(r[timeMs], r[timeSeq])
		return more
	})
	if passed > 0 {
		// Concurrent readers may race to store the skip position. Any of their values is valid.
		mark.Store(&at)
	}
	return more
}
