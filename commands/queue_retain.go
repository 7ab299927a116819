package commands

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

var (
	errFullEntries = errors.New("FULL The stream has as many entries as REFUSE allows")
	errFullBytes   = errors.New("FULL The stream has as many bytes as REFUSEBYTES allows")
	errNeedsAcked  = errors.New("ERR MAXLEN 0 needs ACKED")
)

const (
	// maxRetainTrim roughly limits how many entries one pass trims from a stream that may lose only acknowledged entries (ACKED),
	// because each entry must be checked.
	maxRetainTrim = 10_000
	// From feature.BoundedSteps, a pass also checks only about maxRetainChecked entries, and removes only
	// maxRetainPending trimmed entries from the groups for each trim. The next step continues it.
	maxRetainChecked = 8192
	maxRetainPending = 2048
	// retainEvery is the interval at which a stream with MAXAGE is trimmed, in ms. retainSeldom is used instead while unacknowledged
	// entries block the trim.
	retainEvery  = 1000
	retainSeldom = 60_000
)

// retainAll has every option turned off.
var retainAll = keyspace.Retention{MaxLen: keyspace.Unlimited, MaxBytes: keyspace.Unlimited, MaxAge: keyspace.Unlimited}

// parseRetention parses the stream options of XQ.SET. Without options, the stream retains all entries.
// An option may lack one that it needs, because the stream may have that already.
func parseRetention(args [][]byte) (*keyspace.Retention, error) {
	if len(args) == 0 || len(args) == 1 && isPerShard(args) {
		return nil, nil
	}
	keep, r := new(retainAll), optionReader{args: args}
	given := r.readSettings(queueopts.Stream, keep)
	independent := given.Where(func(o *queueopts.Option) bool { return o.Needs == nil })
	if err := cmp.Or(r.err(), checkCombination(independent)); err != nil {
		return nil, err
	}
	if keep.MaxLen == 0 && !keep.Acked {
		return nil, errNeedsAcked
	}
	return keep, nil
}

// RetentionArgs returns the options of XQ.SET that set the retention.
func RetentionArgs(r *keyspace.Retention) (args []string) {
	if r == nil {
		return nil
	}
	for _, o := range queueopts.Stream {
		args = appendSetting(args, o, r, &retainAll)
	}
	return args
}

// checkCapacity returns an error if the stream accepts no more entries.
func checkCapacity(s *keyspace.StreamValue) error {
	if s == nil || s.Retention() == nil {
		return nil
	}
	switch r := s.Retention(); {
	case r.Refuse > 0 && s.Len() >= uint64(r.Refuse):
		return errFullEntries
	case r.RefuseBytes > 0 && s.EntryBytes() >= r.RefuseBytes:
		return errFullBytes
	}
	return nil
}

// RefusedBy returns REFUSE or REFUSEBYTES if a stream has reached that limit, and otherwise "".
func RefusedBy(s *keyspace.StreamValue) string {
	switch checkCapacity(s) {
	case errFullEntries:
		return "REFUSE"
	case errFullBytes:
		return "REFUSEBYTES"
	}
	return ""
}

// keepsEntry reports whether an entry added by XADD is guaranteed to be visible to the next command.
func keepsEntry(k *keyspace.Key) bool {
	s, err := k.Stream()
	if err != nil {
		return false
	}
	r := s.Retention()
	return r == nil || r.Refuse == 0 && r.RefuseBytes == 0 && r.MaxBytes < 0 && r.MaxAge < 0 && !r.Keys.Unique
}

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

// retainEntries enforces a stream's retention policy for a command, which leaves a long pass to maintenance.
func retainEntries(c *Call, name []byte, s *keyspace.StreamValue) {
	pass := retentionPass{c: c, s: s}
	pass.run(name)
	if !pass.rest.IsZero() {
		s.RequestMaintenance(c.Now)
	}
}

// maintainRetention runs a step of the retention policy.
func maintainRetention(c *Call, name []byte, s *keyspace.StreamValue, t *streamMaintenance) {
	pass := retentionPass{c: c, s: s, length: t.length, from: t.resume.from}
	if !s.TrimmedBelow().IsZero() {
		pass.dropTrimmed(topic.Lower(s.TrimmedBelow(), belowEntries(s))) // XSETID allows new entries below the bound
		refsDropped(c, name, s)
	}
	removed := pass.run(name)
	t.left.from = pass.rest
	switch {
	case !pass.rest.IsZero() && removed > 0:
		s.RequestMaintenance(c.Now)
	case !pass.rest.IsZero():
		s.RequestMaintenance(t.afterPause(c))
	case !pass.from.IsZero() && s.Retention() != nil: // entries that the pass had kept may be acknowledged by now
		s.RequestMaintenance(c.Now + retainSeldom)
	}
}

// retentionPass is one step of a stream's retention policy.
type retentionPass struct {
	c      *Call
	s      *keyspace.StreamValue
	length StepLength
	from   streams.ID // where the check for acknowledged entries starts
	rest   streams.ID // where the next step continues it, or zero if it has ended
}

// run trims the stream, and schedules the next pass.
func (p *retentionPass) run(name []byte) (removed uint64) {
	c, s, r := p.c, p.s, p.s.Retention()
	if r == nil {
		return 0
	}
	for _, t := range retentionTrims(r, c.Now) {
		if r.Acked {
			t.Approx, t.Limit = true, maxRetainTrim
		}
		switch {
		case retentionMeetsLoss(c, s, t): // a later trim that ends beyond the loss drops it without reading it
		case !r.Acked:
			removed += p.trimHead(t)
		case s.NumGroups() > 0: // without groups, no entry has been acknowledged
			removed += p.trimAcked(t)
		}
	}
	if removed > 0 {
		noteTrimmed(c, name)
		refsDropped(c, name, s)
	}
	at := int64(0)
	switch {
	case r.Acked && removed >= maxRetainTrim/2:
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

func (p *retentionPass) trimHead(t streams.Trim) (removed uint64) {
	removed = trimHead(p.c, p.s, t)
	if removed > 0 {
		p.dropTrimmed(belowEntries(p.s))
	}
	return removed
}

// belowEntries returns the ID below which the stream has no entry.
func belowEntries(s *keyspace.StreamValue) streams.ID { return (&trimOptions{}).trimmedBelow(s) }

// dropTrimmed removes the trimmed entries below an ID from the groups. If some are left for the next step,
// the stream records that, so that the work survives a restart, a move and a change of the policy.
func (p *retentionPass) dropTrimmed(below streams.ID) {
	c, s := p.c, p.s
	refs := newStreamRefs(s)
	refs.keepsRunning = c.Level >= feature.TrimKeepsRunning && s.Index() != nil && s.Index().Compacts // or a later change of their key could overtake them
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

func (p *retentionPass) trimAcked(t streams.Trim) uint64 {
	c, s := p.c, p.s
	part := streams.TrimRange{UpTo: newStreamRefs(s).delivered, MaxVisited: uint64(p.limit(maxRetainChecked))}
	walk := newPendingWalk(s)
	switch {
	case retainsInOrder(c, s):
		t.Limit = -1 // the default, as for the other streams
		part.UpTo = lastUnneeded(s)
	case c.packs.lost.declared(): // retentionMeetsLoss has checked only a trim from the head
		part.MaxVisited = math.MaxUint64
	default:
		part.From = p.from
	}
	removed, rest := trimPart(c, s, t, part, func(id streams.ID) bool { return !walk.has(id) })
	if !rest.IsZero() && (p.rest.IsZero() || rest.Less(p.rest)) {
		p.rest = rest
	}
	return removed
}

// retainsInOrder reports whether ACKED retention may delete only the oldest entries. In a compacted stream,
// an entry that outlasted a later one of its key would revive the key, or its former value.
func retainsInOrder(c *Call, s *keyspace.StreamValue) bool {
	return c.Level >= feature.RetentionInOrder && s.Index() != nil && s.Index().Compacts && !broken.Is(broken.RetentionOutOfOrder)
}

// lastUnneeded returns the ID up to which every group has acknowledged or passed all entries.
func lastUnneeded(s *keyspace.StreamValue) streams.ID {
	last := newStreamRefs(s).delivered
	s.EachGroup(func(_ string, g *groups.Group) bool {
		g.Ascend(s.FirstID(), func(p groups.Pending) bool {
			before, _ := p.ID.Prev()
			last = topic.Lower(last, before)
			return false
		})
		return true
	})
	return last
}

// noteTrimmed marks the key as modified and emits the xtrim event.
func noteTrimmed(c *Call, name []byte) {
	c.DB.Touch(c.DB.GetForWrite(name, c.Now))
	c.Notify(EventStream, "xtrim", name)
}

// retainLater schedules a retention pass, because some entries may have become acknowledged by all groups, or may exceed a limit.
func retainLater(c *Call, s *keyspace.StreamValue) {
	pruneNamesLater(c, s)
	if s.Retention() != nil {
		s.RequestMaintenance(c.Now)
	}
}

// dropAcked removes entries that a group has just acknowledged, unless the retention policy or another group still needs them.
func dropAcked(c *Call, name []byte, s *keyspace.StreamValue, ids []streams.ID) {
	r := s.Retention()
	if r == nil || !r.Acked || len(ids) == 0 {
		return
	}
	slices.SortFunc(ids, streams.ID.Compare)
	refs, before := newStreamRefs(s), s.Len()
	for _, id := range ids {
		over := r.MaxLen >= 0 && s.Len() > uint64(r.MaxLen) || r.MaxBytes >= 0 && s.EntryBytes() > r.MaxBytes ||
			r.MaxAge >= 0 && id.Ms < uint64(max(0, c.Now-r.MaxAge))
		if over && retainsInOrder(c, s) {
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
