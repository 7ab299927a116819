package commands

import (
	"encoding/binary"
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

var errRedriveFull = errors.New("FULL The stream's retention would delete unfinished jobs: " +
	"retry when workers have finished some, raise the limit, or add ACKED")

// redriveSpace keeps new entries within the limits of a retention policy without ACKED, which deletes
// the oldest entries even if a plain group has not finished them.
type redriveSpace struct {
	s           *keyspace.StreamValue
	held        bool       // retention keeps the entries until the group has finished them
	kept        streams.ID // the lowest entry that keep has counted for and accepted
	appendsRest bool       // the remaining dead letters become new entries

	measured bool
	after    streams.ID   // all groups have finished the entries up to this ID
	needed   streams.Part // the later entries; an upper bound
}

// limits returns the retention policy, or nil if it deletes no unfinished entry.
func (r *redriveSpace) limits() *keyspace.Retention {
	if limits := r.s.Retention(); limits != nil && !limits.Acked && !r.held {
		return limits
	}
	return nil
}

func (r *redriveSpace) fits(p streams.Part) bool {
	limits := r.limits()
	return (limits.MaxLen < 0 || p.Entries <= uint64(limits.MaxLen)) && (limits.MaxBytes < 0 || p.Bytes <= limits.MaxBytes)
}

// keep reports whether an entry of the stream will stay long enough to be delivered again: it must
// be within the newer half of each limit.
func (r *redriveSpace) keep(id streams.ID, now int64) bool {
	limits := r.limits()
	switch {
	case limits == nil:
		return true
	case r.appendsRest, limits.MaxAge >= 0 && id.Ms <= uint64(max(0, now-limits.MaxAge/2)):
		return false
	case r.fitsTwice(streams.Part{Entries: r.s.Len(), Bytes: r.s.EntryBytes()}):
	case r.kept.IsZero() || id.Less(r.kept):
		before, _ := id.Prev()
		if !r.fitsTwice(r.s.PartAfter(before)) {
			r.appendsRest = true // counting again for each dead letter would take too long
			return false
		}
		r.kept = id
	}
	r.measured = r.measured && r.after.Less(id)
	return true
}

func (r *redriveSpace) fitsTwice(p streams.Part) bool {
	return r.fits(streams.Part{Entries: 2 * p.Entries, Bytes: 2 * p.Bytes})
}

// reserve reports whether a new entry fits beside the unfinished ones, and then counts it.
func (r *redriveSpace) reserve(fields [][]byte) bool {
	if r.limits() == nil {
		return true
	}
	if !r.measured {
		r.measure()
	}
	r.needed.Entries++
	r.needed.Bytes += streams.MaxEntrySize(fields)
	return r.fits(r.needed) && r.limits().MaxAge != 0
}

func (r *redriveSpace) measure() {
	r.after = r.s.LastID()
	r.s.EachGroup(func(_ string, g *groups.Group) bool {
		first := nextUndelivered(g)
		g.Ascend(r.s.FirstID(), func(p groups.Pending) bool {
			if g.LastID() == streams.MaxID || p.ID.Less(first) {
				first = p.ID
			}
			return false
		})
		if before, ok := first.Prev(); ok && before.Less(r.after) {
			r.after = before
		}
		return true
	})
	r.needed, r.measured = r.s.PartAfter(r.after), true
	if r.limits().MaxBytes >= 0 {
		r.needed.Bytes += r.sharedNames()
	}
}

// sharedNames returns by how much a trim can enlarge the first unfinished entries. They share their
// field names with the first entry of their chunk, and may have to store them once it is gone.
func (r *redriveSpace) sharedNames() (size int64) {
	from, _ := r.after.Next()
	var fields [][]byte
	cur := r.s.Range(from, streams.MaxID)
	more := cur.Next()
	for end := cur.ChunkEnd(); more && !end.Less(cur.ID()); more = cur.Next() {
		fields = cur.AppendFields(fields[:0])
		for i := 0; i < len(fields); i += 2 {
			size += int64(len(fields[i])) + binary.MaxVarintLen32
		}
	}
	return size
}
