package commands

import (
	"cmp"
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

const (
	// maxRetainPending is how many trimmed entries a pass removes from the groups for each trim, from
	// feature.BoundedSteps on. The next step continues it.
	maxRetainPending = 2048
	// retainEvery is the interval at which a stream with MAXAGE is trimmed, in ms. retainSeldom is used instead while unacknowledged
	// entries block the trim.
	retainEvery  = 1000
	retainSeldom = 60_000
)

// retentionTrims returns the trims that enforce the retention policy at time now.
func retentionTrims(r *keyspace.Retention, now int64) (trims []streams.Trim) {
	if r.MaxLen >= 0 {
		trims = append(trims, streams.Trim{Kind: streams.TrimMaxLen, MaxLen: uint64(r.MaxLen)})
	}
	if r.MaxBytes >= 0 {
		trims = append(trims, streams.Trim{Kind: streams.TrimMaxBytes, MaxBytes: r.MaxBytes})
	}
	if r.MaxAge >= 0 {
		trims = append(trims, streams.Trim{Kind: streams.TrimMinID, MinID: streams.ID{Ms: uint64(max(0, now-r.MaxAge))}})
	}
	return trims
}

// maintainRetention runs a step of the retention policy.
func maintainRetention(c *Call, name []byte, s *keyspace.StreamValue, t *streamMaintenance) {
	pass := newRetentionPass(c, s, everywhere)
	pass.length, pass.from = t.length, t.resume.from
	if pass.from.IsZero() {
		s.BeginRetention()
	}
	if !s.TrimmedBelow().IsZero() {
		pass.dropTrimmed(topic.Lower(s.TrimmedBelow(), belowEntries(s))) // XSETID allows new entries below the bound
		refsDropped(c, name, s)
	}
	removed := pass.run(name)
	t.left.from = pass.rest
	s.RequestMaintenance(forgetMissed(c, s))
	switch {
	case !pass.rest.IsZero() && removed > 0:
		s.RequestMaintenance(c.Now)
	case !pass.rest.IsZero():
		s.RequestMaintenance(t.afterPause(c))
	case !pass.from.IsZero() && s.Retention() != nil: // entries that the pass had kept may be free by now
		s.RequestMaintenance(cmp.Or(s.RetentionRequest(), c.Now+retainSeldom))
	}
}

// retentionPass is one step of a stream's retention policy.
type retentionPass struct {
	c       *Call
	s       *keyspace.StreamValue
	length  StepLength
	reach   reach
	full    bool       // trimsAsFull was true when the step began
	long    bool       // likewise isLong
	from    streams.ID // where the check for held entries starts
	rest    streams.ID // where the next step continues it, or zero if it has ended
	checked uint64     // the entries that the check has removed
}

func newRetentionPass(c *Call, s *keyspace.StreamValue, far reach) retentionPass {
	return retentionPass{c: c, s: s, reach: far, full: trimsAsFull(s, c.Level), long: isLong(s)}
}

// reach is how far a pass trims after a held entry. It leaves the rest to maintenance.
type reach uint8

const (
	everywhere     reach = iota // it reads only as many packs as the leader can load for a step
	waitingForDisk              // it reads many more
	withoutDisk                 // it reads no pack
	headOnly                    // without ACKED, it stops at the held entry
)

// trimsAsFull reports whether a stream rejects entries, and may have finished ones beyond its limits.
func trimsAsFull(s *keyspace.StreamValue, level uint32) bool {
	if level < feature.TrimAtRefuse || checkCapacity(s) == nil {
		return false
	}
	r := s.Retention()
	ackDeletesAll := r.Acked && r.MaxLen == 0 && !hasManyGroups(s, level)
	return !ackDeletesAll
}

// run trims the stream, and schedules the next pass.
func (p *retentionPass) run(name []byte) (removed uint64) {
	c, s, r := p.c, p.s, p.s.Retention()
	if r == nil {
		return 0
	}
	for _, t := range retentionTrims(r, c.Now) {
		if r.Acked {
			removed += p.trimAcked(t)
		} else {
			removed += p.trimOldest(t)
		}
	}
	if removed > 0 {
		noteTrimmed(c, name)
		refsDropped(c, name, s)
	}
	at := int64(0)
	switch {
	case p.checked >= maxRetainTrim/2:
		at = c.Now // there may be more to trim
	case r.MaxAge >= 0 && s.Len() > 0:
		at = int64(s.FirstID().Ms) + r.MaxAge + 1
		if at <= c.Now {
			at = c.Now + retainSeldom
		}
		at = max(at, c.Now+retainEvery)
	}
	s.RequestMaintenance(at)
	return removed
}

// limit returns a bound of the step, which earlier levels lack.
func (p *retentionPass) limit(normal int) int {
	if p.c.Level < feature.BoundedSteps {
		return math.MaxInt
	}
	return p.length.limit(normal)
}

// trimOldest applies a limit without ACKED. It removes the entries that it would remove from a stream
// without groups, except those that groups hold.
func (p *retentionPass) trimOldest(t streams.Trim) (removed uint64) {
	c, s := p.c, p.s
	holders := HoldersOf(s, c.Level)
	head := holders.bound(s, t)
	if retentionMeetsLoss(c, s, head) {
		return 0 // a later trim that ends beyond the loss drops it without reading it
	}

	trimmed := trimHead(c, s, head)
	removed = trimmed.Entries
	if removed > 0 {
		countMissed(c, s, holders, func(g *groups.Group) uint64 { return groups.Unread(g, s.Stream, trimmed) })
		p.dropTrimmed(belowEntries(s))
	}

	switch {
	case holders == NoGroups || !streams.Exceeds(s.Stream, t) || retainsInOrder(s, c.Level):
	case p.reach == headOnly:
		retainSoon(c, s)
	default:
		removed += p.trimBeyondHeld(t, holders)
	}
	return removed
}

// trimBeyondHeld continues trimOldest after the first held entry. That leaves gaps, which it records as
// XDEL does: the first entry does not show a reader that it has missed any.
func (p *retentionPass) trimBeyondHeld(t streams.Trim, holders Holders) uint64 {
	removed := p.sweep(newSweep(p.s, t, holders, heldAside))
	removed.releaseFrom(p.c, p.s, holders)
	p.recordGap(removed.last())
	if !p.full || t.Kind == streams.TrimMinID {
		return removed.count()
	}

	// The held jobs would keep the stream full. Entries that no group needs make room for them.
	finished := p.sweep(newSweep(p.s, t, AllGroups, heldCounted))
	p.recordGap(finished.last())
	return removed.count() + finished.count()
}

func (p *retentionPass) recordGap(last streams.ID) {
	if p.s.MaxDeletedID().Less(last) {
		p.s.SetMaxDeletedID(last)
	}
}

// trimAcked applies a limit with ACKED.
func (p *retentionPass) trimAcked(t streams.Trim) uint64 {
	c, s := p.c, p.s
	t.Approx, t.Limit = true, maxRetainTrim
	switch {
	case retentionMeetsLoss(c, s, t):
		return 0
	case s.NumGroups() == 0: // no entry has been acknowledged
		return 0
	case !retainsInOrder(s, c.Level):
		return p.sweep(ackedSweep(s, t, c.Level)).count()
	}

	t.Limit = -1 // the default, as for the other streams
	part := streams.TrimRange{UpTo: AllGroups.lastUnneeded(s), MaxVisited: uint64(p.limit(maxRetainChecked))}
	walk := newPendingWalk(s)
	return p.trimPart(t, part, func(id streams.ID) bool { return !walk.has(id) })
}

func (p *retentionPass) trimPart(t streams.Trim, part streams.TrimRange, removes func(streams.ID) bool) uint64 {
	removed, rest := trimPart(p.c, p.s, t, part, removes)
	p.continueAt(rest)
	p.checked += removed
	return removed
}

// continueAt keeps the lowest ID of its calls, other than zero.
func (p *retentionPass) continueAt(id streams.ID) {
	if !id.IsZero() && (p.rest.IsZero() || id.Less(p.rest)) {
		p.rest = id
	}
}

// belowEntries returns the ID below which the stream has no entry.
func belowEntries(s *keyspace.StreamValue) streams.ID { return (&trimOptions{}).trimmedBelow(s) }

// dropTrimmed removes the trimmed entries below an ID from the groups. If some are left for the next step,
// the stream records that, so that the work survives a restart, a move and a change of the policy.
func (p *retentionPass) dropTrimmed(below streams.ID) {
	c, s := p.c, p.s
	refs := streamRefs{s: s}
	refs.keepsRunning = c.Level >= feature.TrimKeepsRunning && s.Index() != nil && s.Index().Compacts // or a later change of their key could overtake them
	if c.Level >= feature.TrimSparesJobs {
		refs.missed = func(g *groups.Group) { noteMissed(c, s, g, 1) }
	}
	if refs.dropBelow(below, p.limit(maxRetainPending)) {
		s.SetTrimmedBelow(streams.ID{})
		return
	}
	if next, ok := s.LastID().Next(); ok && below == streams.MaxID { // the stream is empty, and later jobs must stay pending
		below = next
	}
	s.SetTrimmedBelow(below)
	s.RequestMaintenance(c.Now)
}

// noteTrimmed marks the key as modified and emits the xtrim event.
func noteTrimmed(c *Call, name []byte) {
	c.DB.Touch(c.DB.GetForWrite(name, c.Now))
	c.Notify(EventStream, "xtrim", name)
}
