package commands

import (
	"cmp"
	"errors"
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

// retainEntries enforces a stream's retention policy, and schedules the next pass.
func retainEntries(c *Call, name []byte, s *keyspace.StreamValue) {
	r := s.Retention()
	if r == nil {
		return
	}
	removed := uint64(0)
	for _, t := range retentionTrims(r, c.Now) {
		if r.Acked {
			t.Approx, t.Limit = true, maxRetainTrim
		}
		if retentionMeetsLoss(c, s, t) {
			continue // a later trim that ends beyond the loss drops it without reading it
		}
		if !r.Acked {
			n := trimHead(c, s, t)
			if n > 0 {
				refs := newStreamRefs(s)
				refs.keepsRunning = c.Level >= feature.TrimKeepsRunning && r.Keys.Compacts // or a later change of their key could overtake them
				refs.dropBelow((&trimOptions{}).trimmedBelow(s))
			}
			removed += n
			continue
		}
		if s.NumGroups() == 0 {
			break // without groups, no entry has been acknowledged
		}
		if retainsInOrder(c, s) {
			t.Limit = -1 // the default, as for the other streams
			removed += trimEntries(c, s, t, lastUnneeded(s), func(streams.ID) bool { return true })
			continue
		}
		removed += trimStream(c, s, &trimOptions{Trim: t, refs: onlyAcked})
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

// retainLater schedules a retention pass, because some entries may have become acknowledged by all groups.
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
