package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// A command trims only as much as it can at a small, constant cost, and leaves the rest to maintenance.

const (
	// maxCheckedGroups is the most groups that an XADD or XACK visits to learn what they hold.
	maxCheckedGroups = 32
	// fullPassEvery is after how many new entries XADD itself does the work of maintenance, which
	// thus keeps up with any rate.
	fullPassEvery = 1024
)

// hasManyGroups reports whether a stream has too many groups for a command to check.
func hasManyGroups(s *keyspace.StreamValue, level uint32) bool {
	return level >= feature.DeferredTrims && s.NumGroups() > maxCheckedGroups
}

// retainAdded enforces a stream's retention policy after an entry was added.
func retainAdded(c *Call, name []byte, s *keyspace.StreamValue) {
	r := s.Retention()
	if r == nil {
		return
	}

	skipBeforeTrim(c, s)
	if trimsAsFull(s, c.Level) {
		makeRoom(c, name, s)
		return
	}

	far := headOnly
	if s.EntriesAdded()%fullPassEvery == 0 {
		far = withoutDisk
	}
	visitsGroups := c.Level >= feature.MissedEntries || HoldersOf(s, c.Level) != NoGroups
	switch deferred := visitsGroups && hasManyGroups(s, c.Level); {
	case deferred && far == headOnly:
		if r.Trims() {
			retainSoon(c, s)
		}
	case deferred || !r.Acked:
		retainNow(c, name, s, far)
	case trimsNow(s, &trimOptions{Trim: streams.Trim{Kind: streams.TrimMaxLen, Approx: true}, refs: onlyAcked}):
		retainNow(c, name, s, everywhere)
	}
}

// makeRoom trims a full stream at once, because the next XADD would fail before maintenance could run.
func makeRoom(c *Call, name []byte, s *keyspace.StreamValue) {
	if s.HasPacks() && isLong(s) && !s.Retention().Acked {
		retainNow(c, name, s, withoutDisk)
	}
	if trimsAsFull(s, c.Level) {
		retainNow(c, name, s, waitingForDisk)
	}
}

// skipBeforeTrim moves groups past the entries that their filters reject. Maintenance does that too late
// for a group that keeps the stream full, or that the next trim would overtake.
func skipBeforeTrim(c *Call, s *keyspace.StreamValue) {
	if c.Level < feature.TrimAtRefuse || !s.HasRules() || hasManyGroups(s, c.Level) {
		return
	}
	isFull := checkCapacity(s) != nil
	if !isFull && !exceedsLimits(s, s.FirstID(), c.Now) {
		return
	}

	holders := HoldersOf(s, c.Level)
	for _, name := range s.RuleIndex().All {
		g := s.Group([]byte(name))
		from, more := g.LastID().Next()
		isOvertaken := !holders.Include(g) && g.LastID().Less(s.FirstID())
		isInMemory := !g.LastID().Less(s.LastPacked())
		if (isFull || isOvertaken) && more && isInMemory && g.Rules().MaySkip(c.Now) {
			skipSet(s, from, map[string]*groups.Rules{name: s.GroupForWrite([]byte(name)).Rules()}, groups.StepBudget/8)
		}
	}
}

// retainNow runs the first step of a pass within a command.
func retainNow(c *Call, name []byte, s *keyspace.StreamValue, far reach) {
	pass := newRetentionPass(c, s, far)
	pass.run(name)
	if !pass.rest.IsZero() {
		s.RequestMaintenance(c.Now)
	}
}

// retainLater schedules a retention pass, because some entries may have become acknowledged by all groups, or may exceed a limit.
func retainLater(c *Call, s *keyspace.StreamValue) {
	pruneNamesLater(c, s)
	switch {
	case s.Retention() == nil:
	case hasManyGroups(s, c.Level):
		retainSoon(c, s)
	default:
		s.RequestRetention(c.Now)
	}
}

// retainSoon schedules one pass for many commands. It does not keep producers waiting for it.
func retainSoon(c *Call, s *keyspace.StreamValue) {
	if checkCapacity(s) != nil {
		s.RequestRetention(c.Now)
	} else {
		s.RequestRetention(nextRulesTick(c.Now))
	}
}

// retainAcked enforces a stream's retention policy after a command has acknowledged entries.
func retainAcked(c *Call, name []byte, s *keyspace.StreamValue, ids []streams.ID) {
	dropAcked(c, name, s, ids)
	if len(ids) == 0 || !trimsAsFull(s, c.Level) || s.Retention().Acked || hasManyGroups(s, c.Level) {
		return
	}
	if exceedsLimits(s, s.FirstID(), c.Now) {
		makeRoom(c, name, s)
	}
}

// dropAcked removes entries that a group has just acknowledged, unless the retention policy or another group still needs them.
func dropAcked(c *Call, name []byte, s *keyspace.StreamValue, ids []streams.ID) {
	r := s.Retention()
	if len(ids) == 0 || HoldersOf(s, c.Level) == NoGroups {
		return
	}
	if !r.Acked || hasManyGroups(s, c.Level) {
		if exceedsLimits(s, s.FirstID(), c.Now) {
			retainSoon(c, s)
		}
		return
	}
	slices.SortFunc(ids, streams.ID.Compare)
	refs, before := newStreamRefs(s), s.Len()
	for _, id := range ids {
		over := exceedsLimits(s, id, c.Now)
		if over && retainsInOrder(s, c.Level) {
			s.RequestMaintenance(c.Now)
			return
		}
		if over && !refs.referenced(id) && !s.Lost(id, streams.PackIDs) {
			s.Drop(id)
			recordTrimmed(c, s, id)
		}
	}
	if s.Len() < before {
		noteTrimmed(c, name)
	}
}

// exceedsLimits reports whether a stream with retention is too large, or an entry too old.
func exceedsLimits(s *keyspace.StreamValue, id streams.ID, now int64) bool {
	r := s.Retention()
	tooLong := r.MaxLen >= 0 && s.Len() > uint64(r.MaxLen)
	tooLarge := r.MaxBytes >= 0 && s.EntryBytes() > r.MaxBytes
	tooOld := r.MaxAge >= 0 && id.Ms < uint64(max(0, now-r.MaxAge))
	return tooLong || tooLarge || tooOld
}
