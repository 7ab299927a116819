package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Retention does not wait for a group that holds no entries. The group counts what it has thus
// missed, since neither its lag nor its pending entries show that afterwards.

// missedRecentFor is how long after the last of them missed entries count as recent, in ms. The
// state decides that, because health warnings are cached until a stream changes.
const missedRecentFor = 3_600_000

// countMissed adds the result of unread to the missed entries of each group but the holders.
func countMissed(c *Call, s *keyspace.StreamValue, holders Holders, unread func(*groups.Group) uint64) {
	if c.Level < feature.MissedEntries {
		return
	}
	s.EachGroup(func(name string, g *groups.Group) bool {
		if holders.Include(g) {
			return true
		}
		if n := unread(g); n > 0 {
			noteMissed(c, s, s.GroupForWrite([]byte(name)), n)
		}
		return true
	})
}

// noteMissed counts entries for a group that may be modified.
func noteMissed(c *Call, s *keyspace.StreamValue, g *groups.Group, n uint64) {
	if c.Level >= feature.MissedEntries {
		g.Tally().Missed.Add(n, c.Now)
		s.RequestMaintenance(c.Now + missedRecentFor)
	}
}

// forgetMissed ends the periods of recently missed entries. It returns when the next one ends, or 0.
func forgetMissed(c *Call, s *keyspace.StreamValue) (next int64) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		missed := g.Tally().Missed
		switch end := missed.At + missedRecentFor; {
		case missed.Recent == 0:
		case end <= c.Now:
			s.GroupForWrite([]byte(name)).Tally().Missed.ForgetRecent()
		case next == 0 || end < next:
			next = end
		}
		return true
	})
	return next
}
