package groups

import "github.com/millrace-io/millrace/streams"

// Missed counts the entries that retention has deleted before the group had finished them. The
// counts are upper bounds.
type Missed struct {
	Total  uint64
	Recent uint64 // the part of Total since the last ForgetRecent
	At     int64  // when Recent last rose, in Unix ms; 0 if Recent is 0
}

// Add counts n entries that were deleted at now.
func (m *Missed) Add(n uint64, now int64) {
	m.Total += n
	m.Recent += n
	m.At = max(now, 1)
}

// ForgetRecent keeps only the total.
func (m *Missed) ForgetRecent() { *m = Missed{Total: m.Total} }

// Unread returns an upper bound on the entries that a group had not reached, among those that a trim
// has just removed from the head of s. It reads no entry.
func Unread(g *Group, s *streams.Stream, trimmed streams.Span) uint64 {
	n := UnreadOf(g, trimmed)
	read := g.EntriesRead()
	if n == 0 || n == trimmed.Entries || read == unknown {
		return n
	}

	// The group is inside the span. Its counter may be wrong, since a command can set it.
	gone := s.EntriesAdded() - s.Len()
	if uint64(read) < gone {
		return min(n, gone-uint64(read))
	}
	return n
}

// UnreadOf returns an upper bound on the entries of a span that a group has not reached.
func UnreadOf(g *Group, span streams.Span) uint64 {
	switch at := g.LastID(); {
	case at.Less(span.First):
		return span.Entries
	case at.Less(span.Last):
		return span.Entries - 1
	}
	return 0
}
