package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// The lag is the number of entries not yet delivered to a group. The stream counts the entries ever added, and the group counts the
// entries ever read. The counters follow the same rules as in Redis, so the lag is unknown in the same cases; tests compare the
// replies.

// Deliver advances the group to an entry that was just delivered. It is a no-op if id is at or below the last-delivered ID.
func (g *Group) Deliver(s *streams.Stream, id streams.ID) {
	if !g.last.Less(id) {
		return
	}
	g.countRead(s, id, 1)
	g.last = id
}

// DeliverN is like Deliver, for the n live entries of s from first to last. first must be above the last-delivered ID.
func (g *Group) DeliverN(s *streams.Stream, first, last streams.ID, n int) {
	if n <= 0 {
		return
	}
	g.changed(first, last)
	g.Deliver(s, first)
	if n > 1 && g.last.Less(last) {
		// The entries between first and last can be counted in one step: an unknown entries-read counter can be derived only at the
		// ends of the stream.
		g.countRead(s, last, int64(n-1))
		g.last = last
	}
}

// countRead updates entriesRead for the next n entries, of which id is the last.
func (g *Group) countRead(s *streams.Stream, id streams.ID, n int64) {
	switch {
	case g.entriesRead != unknown && !deletedFrom(s, g.last):
		g.entriesRead += min(n, math.MaxInt64-g.entriesRead)
	case s.EntriesAdded() != 0:
		g.entriesRead = EntriesUpTo(s, id)
	}
}

// Advance is like DeliverN, but keeps a more accurate entries-read counter. It derives the counter from the stream where possible,
// because the old value may be wrong: a command may have set it, or a trim may have removed entries that the group had not read yet.
func (g *Group) Advance(s *streams.Stream, first, last streams.ID, n int) {
	if n <= 0 {
		return
	}
	g.changed(first, last)
	g.advance(s, first, 1)
	g.advance(s, last, int64(n-1))
}

func (g *Group) advance(s *streams.Stream, id streams.ID, n int64) {
	if !g.last.Less(id) {
		return
	}
	read, added := EntriesUpTo(s, id), int64(s.EntriesAdded())
	if read == unknown && g.entriesRead != unknown && !g.last.Less(s.FirstID()) && !deletedFrom(s, g.last) {
		read = min(g.entriesRead, added-n) + n
	}
	g.entriesRead, g.last = read, id
}

// Lag returns the number of entries of s not yet delivered to the group. The lag is unknown whenever Redis could not compute it from
// its counters. Otherwise Lag counts the entries in the stream, because the counters may be wrong: a command may have set them, and in
// Redis a trim that overtakes the group leaves them permanently wrong.
func (g *Group) Lag(s *streams.Stream) (lag int64, known bool) {
	if s.Len() == 0 {
		return 0, true
	}
	if !g.lagKnown(s) {
		return 0, false
	}
	return int64(Undelivered(g, s).Entries), true
}

func (g *Group) lagKnown(s *streams.Stream) bool {
	// If the last-delivered ID and all deletions precede the first entry, the lag is the length of the stream.
	first := s.FirstID()
	return g.last.Less(first) && s.MaxDeletedID().Less(first) ||
		g.entriesRead != unknown && !deletedFrom(s, g.last) ||
		EntriesUpTo(s, g.last) != unknown
}

// deletedFrom reports whether XDEL may have deleted an entry at or above id.
func deletedFrom(s *streams.Stream, id streams.ID) bool {
	deleted := s.MaxDeletedID()
	return s.Len() > 0 && !deleted.IsZero() && !deleted.Less(id)
}

// EntriesUpTo returns how many of the entries ever added are at or below id, or -1 if that
// is unknown.
func EntriesUpTo(s *streams.Stream, id streams.ID) int64 {
	added, length := int64(s.EntriesAdded()), int64(s.Len())
	deleted, first := s.MaxDeletedID(), s.FirstID()
	position := id.Compare(s.LastID())
	switch {
	case added == 0:
		return 0
	case length == 0 && position <= 0:
		return added
	case !id.IsZero() && id.Less(deleted):
		return unknown
	case position == 0:
		return added
	case position > 0:
		return unknown
	case !deleted.IsZero() && !deleted.Less(first):
		return unknown
	case id.Less(first):
		return added - length
	case id == first:
		return added - length + 1
	}
	return unknown
}
