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
	jobs := min(lagBound(s, g), s.MaxPartAfter(g.LastID()).Entries) + uint64(g.Len())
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
