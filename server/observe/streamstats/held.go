package streamstats

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// heldLimit returns GroupWarning.HeldLimit. A few slow or parked jobs hold only their own entries, and do
// not count, and with ACKED the user has asked for this. The result must not depend on the time, so ages
// count from the last ID: a stream that gets no entries does not grow.
func heldLimit(v *commands.View, s *keyspace.StreamValue, g *groups.Group) string {
	r := s.Retention()
	if !r.Trims() || r.Acked || !commands.HoldersOf(s, v.Level()).Include(g) {
		return ""
	}
	whole := streams.Part{Entries: s.Len(), Bytes: s.EntryBytes()}
	if s.Len() == 0 || exceededLimit(s, whole, s.FirstID()) == "" {
		return ""
	}
	if r.Keys.Compacts { // retention stops at the first unfinished entry
		if s.FirstID().Compare(commands.LastFinished(s, g)) <= 0 {
			return ""
		}
		return exceededLimit(s, whole, s.FirstID())
	}
	jobs := unfinishedBound(s, g)
	backlog := streams.Part{Entries: jobs, Bytes: int64(float64(whole.Bytes) * float64(jobs) / float64(whole.Entries))}
	_, oldest := commands.NextUnread(s.Stream, g)
	return exceededLimit(s, backlog, oldest)
}

// exceededLimit returns a retention limit that a part of a stream exceeds, or "". oldest is zero if the part has no age.
func exceededLimit(s *keyspace.StreamValue, p streams.Part, oldest streams.ID) string {
	switch r := s.Retention(); {
	case r.MaxLen >= 0 && p.Entries > uint64(r.MaxLen):
		return "MAXLEN"
	case r.MaxBytes >= 0 && p.Bytes > r.MaxBytes:
		return "MAXBYTES"
	case r.MaxAge >= 0 && !oldest.IsZero() && s.LastID().Ms-oldest.Ms > uint64(r.MaxAge):
		return "MAXAGE"
	}
	return ""
}

// fullBy returns GroupWarning.FullBy, and the group that is the cause, or "". It returns no option if
// maintenance is about to make room.
func fullBy(s *keyspace.StreamValue) (option, group string) {
	option = commands.RefusedBy(s)
	if option == "" {
		return "", ""
	}

	most := uint64(0)
	s.EachGroup(func(name string, g *groups.Group) bool {
		if n := unfinishedBound(s, g); n > most {
			most, group = n, name
		}
		return true
	})

	// Within its limits, a stream shrinks only if workers delete their jobs.
	exceeds := exceededLimit(s, streams.Part{Entries: s.Len(), Bytes: s.EntryBytes()}, s.FirstID()) != ""
	switch {
	case most > 0 && (exceeds || most > s.Len()/2):
		return option, group
	case exceeds && s.NumGroups() > 0:
		return "", ""
	}
	return option, ""
}

// unfinishedBound returns an upper bound on the entries that a group has not finished. It reads no pack.
func unfinishedBound(s *keyspace.StreamValue, g *groups.Group) uint64 {
	return min(lagBound(s, g), s.MaxPartAfter(g.LastID()).Entries) + uint64(g.Len())
}
