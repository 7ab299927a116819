package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/pending"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XAUTOCLAIM key group consumer min-idle-time start [COUNT n] [JUSTID]: scans the group's pending entries list (PEL) and claims the
// entries that have been idle for long enough.
// https://redis.io/docs/latest/commands/xautoclaim/
var xautoclaim = Parsed(Command{
	Name:    "xautoclaim",
	Syntax:  "XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]",
	Summary: "Finds pending entries that have been idle for at least min-idle-time, and transfers them to a consumer.",
	Since:   "6.2.0", Group: "stream",
	Complexity: "O(1) if COUNT is small.",
	History:    [][2]string{{"7.0.0", "Added an element to the reply array, containing deleted entries the command cleared from the PEL"}},
	Arguments: []Argument{
		KeyArgument, groupArgument, consumerArgument,
		{Name: "min-idle-time", Type: "string"},
		{Name: "start", Type: "string"},
		CountArgument,
		{Name: "justid", Type: "pure-token", Token: "JUSTID", Optional: true},
	},
	Arity: -6, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Tips:     []string{"nondeterministic_output"},
	Keys:     []KeySpec{{Flags: []string{"RW", "delete"}, Begin: 1, Step: 1, Returns: claimsContents}},
	Class:    Log,
	stores:   consumerOfClaim,
	Prefetch: prefetchXAutoClaim,
	// With more than 1024 pending entries, the call skips any number of entries that are not idle enough. In Redis, the cursor is the
	// first entry that the call has not scanned.
	Differences: differsInClaims,
}, parseAutoClaim, runXAutoClaim, quietXAutoClaim)

// autoClaimScanFactor is how many pending entries are scanned per entry that may be claimed. Clients can observe it through the
// returned cursor.
const autoClaimScanFactor = 10

// maxWalkedPEL is the largest pending entries list (PEL) that XAUTOCLAIM scans only in ID order. In a larger PEL, it also finds idle
// entries by delivery time, provided that there are at most maxWalkedPEL of them.
const maxWalkedPEL = 1024

// autoClaimOptions are XAUTOCLAIM's arguments.
type autoClaimOptions struct {
	minIdle int64
	start   streams.ID
	limit   int64 // at least 1
	justID  bool
}

func parseAutoClaim(args [][]byte) (o autoClaimOptions, err error) {
	minIdle, ok := ParseInt(args[4])
	if !ok {
		return o, errAutoClaimMinIdle
	}
	o.minIdle, o.limit = max(0, minIdle), 100
	if o.start, err = ParseRangeStart(args[5]); err != nil {
		return o, err
	}
	for i := 6; i < len(args); i++ {
		switch {
		case EqualFold(args[i], "justid"):
			o.justID = true
		case EqualFold(args[i], "count") && i+1 < len(args):
			i++
			o.limit, ok = ParseInt(args[i])
			if !ok || o.limit < 1 || o.limit > math.MaxInt64/16 {
				return o, ErrPositiveCount
			}
		default:
			return o, ErrSyntax
		}
	}
	return o, nil
}

// autoClaimWalk is the result of a scan over a group's pending entries.
type autoClaimWalk struct {
	found  []groups.Pending // entries to claim and entries missing from the stream, in ID order
	gone   []bool           // gone[i] is set if found[i] is no longer in the stream
	cursor streams.ID       // the first entry not scanned, or 0-0 at the end of the PEL
}

// scanLimit returns the maximum number of pending entries to scan.
func (o *autoClaimOptions) scanLimit() int64 {
	if o.limit > math.MaxInt64/autoClaimScanFactor {
		return math.MaxInt64
	}
	return o.limit * autoClaimScanFactor
}

// walk scans up to scanLimit pending entries from o.start, until it has found limit entries. It modifies nothing.
func (o *autoClaimOptions) walk(c *Call, s *keyspace.StreamValue, g *groups.Group, consumer groups.ConsumerID, limit int64) (w autoClaimWalk) {
	find := entryFinder{s: s.Stream, onlyIDs: true}
	may := claimRule{g: g, now: c.Now, ledSince: c.LeaderSince, minIdle: o.minIdle, capacity: g.Room()}
	rules := g.Rules().Admission(consumer, c.Now)
	budget, cold := o.scanLimit(), 0
	g.Ascend(o.start, func(p groups.Pending) bool {
		if budget == 0 || int64(len(w.found)) == limit {
			w.cursor = p.ID
			return false
		}
		budget--
		if mayStillRun(c, g, p.ID) || s.Lost(p.ID, streams.PackEntries) {
			return true
		}
		cur := find.find(p.ID)
		gone := cur == nil
		fatal := g.ShouldPark(p) && c.Level >= feature.ParkedJobs // the next read parks it
		if gone || !fatal && may.claim(p) && rules.Admit(p) {
			w.found, w.gone = append(w.found, p), append(w.gone, gone)
			if !gone && !o.justID {
				cold += cur.PackedSize()
			}
		}
		if cold >= maxColdReply && c.Level >= feature.ColdLimits {
			limit = int64(len(w.found)) // the pending entries may be larger than memory
		}
		return true
	})
	if int64(len(w.found)) == limit {
		return w
	}
	idle, ok := o.idleFrom(s, g, c.Now, w.cursor)
	if !ok {
		return w
	}
	w.cursor = streams.ID{}
	for _, p := range idle {
		if int64(len(w.found)) == limit {
			w.cursor = p.ID
			break
		}
		if !s.Lost(p.ID, streams.PackEntries) {
			w.found, w.gone = append(w.found, p), append(w.gone, find.find(p.ID) == nil)
		}
	}
	return w
}

// claimRule decides which pending entries XAUTOCLAIM may claim. In a work queue, only entries that are due for redelivery may be
// claimed.
type claimRule struct {
	g             *groups.Group
	now, ledSince int64
	minIdle       int64
	capacity      int64 // how many more entries may be in flight
}

func (r *claimRule) claim(p groups.Pending) bool {
	policy := r.g.Policy()
	switch {
	case p.Due > r.now || policy.UsedUp(p.Count):
		return false
	case p.Owner == groups.NoOwner:
		r.capacity--
		return r.capacity >= 0
	case policy.Queue() && r.now-max(p.Time, r.ledSince) < policy.AckWait:
		return false
	}
	return p.Claimable(r.now, r.minIdle)
}

// idleFrom finds the idle pending entries at or after cursor by delivery time, and returns them in ID order. It is for a huge pending
// entries list with few idle entries, where a consumer would otherwise need a thousand calls to learn that there is nothing to claim.
// ok is false if too many entries are idle, or if some may have been deleted from the stream, which only a scan detects. The next
// XAUTOCLAIM then resumes at the cursor. A returned entry may still have been deleted, because XSETID can set the highest deleted ID
// to any value.
func (o *autoClaimOptions) idleFrom(s *keyspace.StreamValue, g *groups.Group, now int64, cursor streams.ID) (idle []groups.Pending, ok bool) {
	lowest, _ := g.MinPending()
	if g.Policy().Queue() || g.Holds() || g.Rules().Paused(now) {
		return nil, false // not all idle entries are claimable
	}
	if cursor == (streams.ID{}) || g.Len() <= maxWalkedPEL || !s.MaxDeletedID().Less(lowest) || lowest.Less(s.FirstID()) {
		return nil, false
	}
	return pending.Filter{Start: cursor, End: streams.MaxID, MinIdle: o.minIdle}.Idle(g, now, int(min(o.scanLimit(), maxWalkedPEL)))
}

// end returns the cursor of a scan that finds nothing.
func (o *autoClaimOptions) end(s *keyspace.StreamValue, g *groups.Group, now int64) (cursor streams.ID) {
	budget := o.scanLimit()
	if int64(g.Len()) <= budget {
		return cursor
	}
	g.Ascend(o.start, func(p groups.Pending) bool {
		if budget == 0 {
			cursor = p.ID
			return false
		}
		budget--
		return true
	})
	if _, ok := o.idleFrom(s, g, now, cursor); ok {
		return streams.ID{}
	}
	return cursor
}

func runXAutoClaim(c *Call, o autoClaimOptions) error {
	_, s, err := c.streamOrMiss(c.Args[1])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	consumer := seeConsumer(c, g, c.Args[1], c.Args[2], c.Args[3])
	c.Out = wire.AppendArray(c.Out, 3)
	if !c.Applying { // the command runs as a read only if there is nothing to claim
		c.Out = appendID(c.Out, o.end(s, g, c.Now))
		c.Out = wire.AppendArray(c.Out, 0)
		c.Out = wire.AppendArray(c.Out, 0)
		return nil
	}
	c.Cost = int(min(o.scanLimit(), int64(g.Len())))
	if !o.justID && followsOtherShards(c, s, g) {
		o.limit = 0 // the cursor leads the next call here
	}
	w := o.walk(c, s, g, consumer, o.limit)
	c.Out = appendID(c.Out, w.cursor)
	gone := claimFound(c, s, g, &o, &w, consumer)
	c.Out = wire.AppendArray(c.Out, gone)
	for i, p := range w.found {
		if w.gone[i] {
			g.Ack(p.ID)
			c.Out = appendID(c.Out, p.ID)
		}
	}
	if gone > 0 {
		refsDropped(c, c.Args[1], s)
	}
	return nil
}

// claimFound claims the entries that the scan found. It returns how many of them are no longer in the stream.
func claimFound(c *Call, s *keyspace.StreamValue, g *groups.Group, o *autoClaimOptions, w *autoClaimWalk, consumer groups.ConsumerID) (gone int) {
	for _, isGone := range w.gone {
		if isGone {
			gone++
		}
	}
	claims := len(w.found) - gone
	c.Out = wire.AppendArray(c.Out, claims)
	find := entryFinder{s: s.Stream, onlyIDs: o.justID}
	for i, p := range w.found {
		if w.gone[i] {
			continue
		}
		if o.justID {
			assignEntry(c, g, p, consumer, c.Now, p.Count)
		} else {
			deliverEntry(c, g, p, consumer, c.Now, incrementCount)
		}
		g.Rules().Claimed(p.ID, c.Now)
		appendClaimed(c, find.find(p.ID), o.justID)
	}
	if claims > 0 {
		g.SetActive(consumer, c.Now)
	}
	return gone
}

// quietXAutoClaim reports whether the command is a no-op: the consumer exists and the scan finds nothing, or the command will fail.
// Consumers poll with XAUTOCLAIM, and usually there is nothing to claim.
func quietXAutoClaim(c *Call, o autoClaimOptions) bool {
	s, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	consumer, ok := g.Consumer(c.Args[3])
	if !ok {
		return false
	}
	return len(o.walk(c, s, g, consumer, 1).found) == 0
}
