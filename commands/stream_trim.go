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

// trimStream trims a stream by the options, and returns the number of removed entries.
func trimStream(c *Call, s *keyspace.StreamValue, o *trimOptions) uint64 {
	if o.refs == keepRefs {
		t := o.trim()
		t.WholeBlocks = c.Level >= feature.WholeBlockTrim
		removed := trimHead(c, s, t).Entries
		if removed > 0 {
			last, _ := o.trimmedBelow(s).Prev()
			dropParked(c, s, streams.MinID, last)
		}
		return removed
	}
	refs := newStreamRefs(s)
	if o.refs == dropRefs && c.Level >= feature.TrimDropsOldRefs {
		removed := trimEntries(c, s, o.trim(), streams.MaxID, func(streams.ID) bool { return true })
		refs.dropBelow(o.trimmedBelow(s), math.MaxInt)
		return removed
	}
	if o.refs == dropRefs {
		return trimEntries(c, s, o.trim(), streams.MaxID, func(id streams.ID) bool {
			refs.drop(id)
			return true
		})
	}
	walk := newPendingWalk(s)
	return trimEntries(c, s, o.trim(), refs.delivered, func(id streams.ID) bool { return !walk.has(id) })
}

// trimmedBelow returns the ID below which a trim may drop all pending entries from the groups. The IDs below it are within the trim's
// range and no longer in the stream, whether this trim or another command removed them.
func (o *trimOptions) trimmedBelow(s *keyspace.StreamValue) streams.ID {
	below := streams.MaxID
	if s.Len() > 0 {
		below = s.FirstID()
	}
	if o.Kind == streams.TrimMinID && o.MinID.Less(below) {
		return o.MinID
	}
	return below
}

// pendingWalk reports whether IDs are pending in any group. IDs must be queried in ascending order. It iterates over each group's
// pending entries in step with the queries, which is several times faster than a lookup per ID.
type pendingWalk struct{ pels []pelWalk }

func newPendingWalk(s *keyspace.StreamValue) (w pendingWalk) {
	s.EachGroup(func(_ string, g *groups.Group) bool {
		w.add(g)
		return true
	})
	return w
}

func (w *pendingWalk) add(g *groups.Group) {
	if g.Len() > 0 {
		w.pels = append(w.pels, pelWalk{g: g})
	}
}

func (w *pendingWalk) has(id streams.ID) bool {
	for i := range w.pels {
		if w.pels[i].has(id) {
			return true
		}
	}
	return false
}

// pelWalk iterates over the pending entries list (PEL) of one group.
type pelWalk struct {
	g    *groups.Group
	ids  []streams.ID // IDs of the next pending entries
	step int          // number of IDs to read at a time; starts small, because most walks are short
	end  bool         // no pending entries follow ids
}

const maxPELStep = 256

func (w *pelWalk) has(id streams.ID) bool {
	for {
		for len(w.ids) > 0 && w.ids[0].Less(id) {
			w.ids = w.ids[1:]
		}
		if len(w.ids) > 0 {
			return w.ids[0] == id
		}
		if w.end {
			return false
		}
		w.read(id)
	}
}

// read reads the next batch of IDs, starting at from.
func (w *pelWalk) read(from streams.ID) {
	w.step = min(2*w.step+2, maxPELStep)
	w.ids, w.end = make([]streams.ID, 0, w.step), true
	w.g.Ascend(from, func(p groups.Pending) bool {
		w.ids = append(w.ids, p.ID)
		w.end = len(w.ids) < w.step
		return w.end
	})
}

// maxPendingSkips is how many pending entries the trim of an XADD may have to skip on average; see trimsNow.
const maxPendingSkips = 256

// trimsNow reports whether this XADD should attempt a trim. With ~ and ACKED, every trim has to skip all pending entries, so the more
// entries are pending, the less often XADD trims. The stream then exceeds its limit by one entry per 256 pending entries. The decision
// must be the same on every replica, so it depends only on the state. It is derived from the total number of added entries rather than
// from a call counter, because producers may alternate between XADDs with and without a trim.
func trimsNow(s *keyspace.StreamValue, o *trimOptions) bool {
	if o.Kind == streams.TrimNone {
		return false
	}
	if !o.Approx || o.refs != onlyAcked {
		return true
	}
	pending := uint64(0)
	s.EachGroup(func(_ string, g *groups.Group) bool {
		pending += uint64(g.Len())
		return true
	})
	return pending < 2*maxPendingSkips || scatter(s.EntriesAdded())%(pending/maxPendingSkips) == 0
}

// scatter is the splitmix64 finalizer. It maps consecutive numbers to pseudo-random ones.
func scatter(n uint64) uint64 {
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

// trimOptions are the options that XADD and XTRIM share:
//
//	MAXLEN|MINID [=|~] threshold [LIMIT n] [KEEPREF|DELREF|ACKED]
type trimOptions struct {
	streams.Trim
	limitGiven bool
	refs       refPolicy
	refsGiven  bool
}

// parse parses the option at args[i] and returns the index after it. It returns i if args[i] is not such an option, or if its value is
// missing.
func (o *trimOptions) parse(args [][]byte, i int) (int, error) {
	if policy, ok := parseRefPolicy(args[i]); ok && !o.refsGiven {
		o.refs, o.refsGiven = policy, true
		return i + 1, nil
	}
	more := len(args) - 1 - i
	if more == 0 {
		return i, nil
	}
	switch {
	case EqualFold(args[i], "maxlen"):
		return o.parseStrategy(args, i, streams.TrimMaxLen)
	case EqualFold(args[i], "minid"):
		return o.parseStrategy(args, i, streams.TrimMinID)
	case EqualFold(args[i], "limit"):
		limit, err := ParseInteger(args[i+1])
		if err != nil {
			return i, err
		}
		if limit < 0 {
			return i, errNegativeLimit
		}
		o.Limit, o.limitGiven = limit, true
		return i + 2, nil
	}
	return i, nil
}

func (o *trimOptions) parseStrategy(args [][]byte, i int, kind streams.TrimKind) (int, error) {
	if o.Kind != streams.TrimNone {
		return i, errTwoStrategies
	}
	i++
	// '~' and '=' are operators only if a threshold follows. In XTRIM k MAXLEN ~, the '~' is parsed as the threshold.
	if i+1 < len(args) && len(args[i]) == 1 && (args[i][0] == '~' || args[i][0] == '=') {
		o.Approx = args[i][0] == '~'
		i++
	}
	switch kind {
	case streams.TrimMaxLen:
		n, err := ParseInteger(args[i])
		if err != nil {
			return i, err
		}
		if n < 0 {
			return i, errNegativeMaxLen
		}
		o.MaxLen = uint64(n)
	case streams.TrimMinID:
		id, err := parseID(args[i])
		if err != nil {
			return i, err
		}
		o.MinID = id
	}
	o.Kind = kind
	return i + 1, nil
}

// check rejects the option combinations that Redis rejects after parsing. XTRIM sets needStrategy.
func (o *trimOptions) check(needStrategy bool) error {
	none := o.Kind == streams.TrimNone
	switch {
	case none && o.limitGiven && o.Limit != 0:
		return errLimitWithoutStrategy
	case none && needStrategy:
		return errNoStrategy
	case o.limitGiven && !o.Approx:
		return errLimitWithoutApprox
	}
	return nil
}

// trim converts the options to a streams.Trim.
func (o *trimOptions) trim() streams.Trim {
	t := o.Trim
	if !o.limitGiven {
		t.Limit = -1
	}
	return t
}

// trimHead is like Stream.Trim, and calls recordTrimmed with an upper bound of the removed IDs.
func trimHead(c *Call, s *keyspace.StreamValue, t streams.Trim) (trimmed streams.Span) {
	trimmed.First = s.FirstID()
	if s.Shard() == nil {
		trimmed.Entries, trimmed.Last = s.Trim(t, c.Limits)
		return trimmed
	}

	before := s.Len()
	if c.Level >= feature.ColdTrimmed {
		t, trimmed.Last = streams.TrimPacks(s.Stream, t, c.Limits)
		recordTrimmed(c, s, trimmed.Last)
	}

	first, bound := s.FirstID(), topic.Lower(s.LastID(), lastToTrim(s, t))
	removed, last := s.Trim(t, c.Limits)
	if removed == 1 {
		recordTrimmed(c, s, first)
	} else if removed > 1 {
		beforeKept, _ := cmp.Or(s.FirstID(), streams.MaxID).Prev()
		recordTrimmed(c, s, topic.Lower(bound, beforeKept))
	}

	trimmed.Entries, trimmed.Last = before-s.Len(), cmp.Or(last, trimmed.Last)
	return trimmed
}

// lastToTrim returns an upper bound of the IDs that a trim may remove. It is exact if that is cheap.
func lastToTrim(s *keyspace.StreamValue, t streams.Trim) streams.ID {
	const maxSkipped = 1024
	bound, kept := streams.MaxID, uint64(0)
	switch {
	case t.Kind == streams.TrimMinID && s.FirstID().Less(t.MinID):
		bound, _ = t.MinID.Prev()
	case t.Kind == streams.TrimMaxLen && !t.Approx && t.MaxLen <= maxSkipped && s.Len() > t.MaxLen+1:
		kept = t.MaxLen
	default:
		return bound
	}
	if s.Packed().Packs > 0 {
		return bound
	}
	for cur := s.RevRange(streams.ID{}, bound); cur.Next(); kept-- {
		if kept == 0 {
			return cur.ID()
		}
	}
	return bound
}

// trimEntries is like Stream.TrimEntries, and calls recordTrimmed.
func trimEntries(c *Call, s *keyspace.StreamValue, t streams.Trim, upTo streams.ID, removes func(streams.ID) bool) uint64 {
	removed, _ := trimPart(c, s, t, streams.TrimRange{UpTo: upTo, MaxVisited: math.MaxUint64}, removes)
	return removed
}

// trimPart is like streams.TrimPart, and calls recordTrimmed.
func trimPart(c *Call, s *keyspace.StreamValue, t streams.Trim, p streams.TrimRange, removes func(streams.ID) bool) (removed uint64, rest streams.ID) {
	var last streams.ID
	removed, rest = s.TrimPart(t, c.Limits, p, func(id streams.ID) bool {
		if !removes(id) {
			return false
		}
		last = id
		return true
	})
	if removed > 0 {
		recordTrimmed(c, s, last)
	}
	return removed, rest
}
