package commands

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// groupRead is an XREADGROUP with streams in several partitions.
type groupRead struct {
	args  [][]byte
	o     readOptions
	proto wire.Proto
	// Totals delivered so far.
	entries int64
	bytes   int64
}

func newGroupRead(_ *Command, args [][]byte, proto wire.Proto) (Rounds, error) {
	o, err := parseXReadGroup(args)
	if err != nil {
		return nil, err
	}
	return &groupRead{args: args, o: o, proto: proto}, nil
}

// Blocks implements Rounds.
func (g *groupRead) Blocks() (time.Duration, bool) { return g.o.timeout, g.o.block }

// InTurn implements Rounds. Order matters if the streams share a limit, or if a stream is named twice.
func (g *groupRead) InTurn() bool {
	if g.o.bounded() {
		return true
	}
	for i, key := range g.o.keys {
		if slices.ContainsFunc(g.o.keys[:i], func(k []byte) bool { return bytes.Equal(k, key) }) {
			return true
		}
	}
	return false
}

// OneByOne implements Rounds. With MAXSIZE each key needs its own request, because a partition that has not delivered an entry yet
// would let its first stream exceed the limit.
func (g *groupRead) OneByOne() bool { return g.o.maxSize != unlimited }

// Probe implements Rounds.
func (g *groupRead) Probe(keys []int, left time.Duration) [][]byte {
	o := g.o
	const unit = time.Millisecond
	o.timeout = (left + unit - 1) / unit * unit // round up, because 0 means no timeout
	return o.appendArgs(g.args, keys)
}

// Consume implements Rounds. It returns nil when the limits are used up.
func (g *groupRead) Consume(keys []int) [][]byte {
	o := g.o
	if o.maxCount != unlimited {
		o.maxCount -= g.entries
		if o.maxCount <= 0 {
			return nil
		}
		o.limit = min(o.limit, o.maxCount)
	}
	if o.maxSize != unlimited {
		o.maxSize -= g.bytes
		if g.entries == 0 {
			o.maxSize = max(o.maxSize, 1) // the first entry may have any size
		} else if o.maxSize <= int64(streamHeader(g.args[keys[0]], o.limit, g.proto)) {
			return nil
		}
	}
	return o.appendArgs(g.args, keys)
}

// Consumed implements Rounds. It counts the entries and bytes that were delivered.
func (g *groupRead) Consumed(reply []byte) {
	if IsNull(reply) || IsError(reply) {
		return
	}
	_, body := wire.Head(reply)
	g.bytes += int64(len(body))
	eachStream(reply, g.proto, func(_, entries []byte) {
		n, _ := wire.Head(entries)
		g.entries += int64(n)
	})
}

// appendArgs returns the arguments of an XREADGROUP with these options for some of the keys
// in args.
func (o *readOptions) appendArgs(args [][]byte, keys []int) [][]byte {
	part := append(make([][]byte, 0, 16+2*len(keys)), args[0], []byte("GROUP"), o.group, o.consumer)
	option := func(name string, n int64) {
		part = append(part, []byte(name), strconv.AppendInt(nil, n, 10))
	}
	if o.limit != unlimited {
		option("COUNT", o.limit)
	}
	if o.maxCount != unlimited {
		option("MAXCOUNT", o.maxCount)
	}
	if o.maxSize != unlimited {
		option("MAXSIZE", o.maxSize)
	}
	if o.block {
		option("BLOCK", o.timeout.Milliseconds())
	}
	if o.claim {
		option("CLAIM", o.minIdle)
	}
	if o.noAck {
		part = append(part, []byte("NOACK"))
	}
	return appendStreamArgs(append(part, []byte("STREAMS")), args, keys, len(o.keys))
}

// minEntryBytes is a lower bound on the size of an entry in a reply. With MAXSIZE, it bounds the number of claims to search for.
const minEntryBytes = 16

// findClaims returns the pending entries for the CLAIM option, in claim order: unowned entries before owned ones, and longest idle
// first within each part. It collects all entries before any is claimed, so none is returned twice. Entries that are no longer in the
// stream are skipped and stay pending.
func findClaims(c *Call, o *readOptions, p *groupPosition, b *readBudget) (claims []groups.Pending) {
	if !o.claim {
		return nil
	}
	maxClaims := int64(unlimited)
	for _, limit := range []int64{o.limit, b.count} {
		if limit != unlimited && (maxClaims == unlimited || limit < maxClaims) {
			maxClaims = limit
		}
	}
	if b.size != unlimited && (maxClaims == unlimited || b.size/minEntryBytes < maxClaims) {
		maxClaims = b.size/minEntryBytes + 1
	}
	eachClaim(p.s, p.g, o.minIdle, c.Now, func(e groups.Pending) bool {
		claims = append(claims, e)
		return int64(len(claims)) != maxClaims
	})
	return claims
}

// eachClaim calls fn, in claim order, for the pending entries that have been idle for at least minIdle and are still in the stream. It
// stops when fn returns false.
func eachClaim(s *keyspace.StreamValue, g *groups.Group, minIdle, now int64, fn func(groups.Pending) bool) {
	find := entryFinder{s: s.Stream}
	has := func(id streams.ID) bool { return find.find(id) != nil }
	g.AscendClaimsAt(now, has, func(e groups.Pending) bool {
		return now-e.Time >= minIdle && fn(e) // all later entries have been idle for less time
	})
}

// pollIdle is the minimum interval, in ms, at which a blocked command with CLAIM polls for newly pending entries.
const pollIdle = 10

// waitForPending makes a blocked XREADGROUP also wake up for pending entries: with CLAIM, for entries that have been idle long enough,
// and in a work queue, for entries that are due for redelivery. The caller has checked that there are none yet.
func waitForPending(c *Call, o *readOptions, list []groupPosition) {
	w := c.Wait
	w.Addressed = true
	for i := range list {
		var at int64
		p := &list[i]
		exclusive := p.g.Policy().Exclusive
		w.Addressed = w.Addressed && p.g.Rules() != nil && exclusive == list[0].g.Policy().Exclusive
		if exclusive {
			w.Exclusive, w.Member = true, string(o.consumer)
		}
		switch {
		case isAssigned(p.s, p.g) && c.Command.Name == SpanRead:
			at = nextForAssignee(c, o, p)
		case isAssigned(p.s, p.g):
			at, w.AcceptsReleased = assignmentOf(c, p.s, p.g, o.group, o.consumer).nextPoll(o, p), true
		case p.g.Rules() != nil:
			at = nextByRules(c, o, p)
			w.AcceptsReleased = w.AcceptsReleased || p.g.Policy().Queue() || o.claim && o.minIdle <= c.Now
		case p.g.Policy().Queue():
			at, w.AcceptsReleased = dueAt(c, p.g), true
		case o.claim:
			at = claimableAt(c, o, p)
			w.AcceptsReleased = w.AcceptsReleased || o.minIdle <= c.Now // an unowned entry counts as idle since the Unix epoch
		case p.g.Policy().LongestAway() == 0:
			continue
		}
		if idleTimeout := p.g.Policy().LongestAway(); idleTimeout > 0 {
			// A blocked consumer polls within half of the idle timeout. Each poll counts as activity, so the consumer is not deleted
			// as idle.
			w.Member = string(o.consumer)
			if seen := c.Now + idleTimeout/2; at == 0 || seen < at {
				at = seen
			}
		}
		w.Claim, w.MinIdle = true, o.minIdle
		// at is negative on overflow, in which case the entry never becomes idle enough.
		if at > 0 && (w.PollAt == 0 || at < w.PollAt) {
			w.PollAt = at
		}
	}
}

// claimableAt returns the earliest time at which a pending entry will be idle long enough for CLAIM. It is based on the oldest pending
// entry or, if there is none, on an entry that is delivered now.
func claimableAt(c *Call, o *readOptions, p *groupPosition) int64 {
	at := c.Now + max(o.minIdle, pollIdle)
	eachClaim(p.s, p.g, math.MinInt64, c.Now, func(e groups.Pending) bool {
		at = e.Time + o.minIdle
		return false
	})
	if due, ok := p.g.NextHeld(); ok {
		at = min(at, max(due, o.minIdle))
	}
	return at
}

func anyClaim(s *keyspace.StreamValue, g *groups.Group, minIdle, now int64) (found bool) {
	eachClaim(s, g, minIdle, now, func(groups.Pending) bool {
		found = true
		return false
	})
	return found
}

// claimIdle assigns the entries in claims to the consumer, as far as the reply's limits allow. It appends them with their previous
// idle times and delivery counts, and returns their number.
func claimIdle(c *Call, r *readReply, p *groupPosition, claims []groups.Pending, consumer groups.ConsumerID) (n int64) {
	find := entryFinder{s: p.s.Stream}
	for _, e := range claims {
		if !r.budget.entry(c) {
			break
		}
		appendDelivered(c, find.find(e.ID), e.Idle(c.Now), e.Count)
		deliverEntry(c, p.g, e, consumer, c.Now, incrementCount)
		n++
	}
	return n
}

// appendDelivered appends the current entry in the format of XREADGROUP with CLAIM, which adds the idle time and the delivery count.
func appendDelivered(c *Call, cur *streams.Cursor, idle, count int64) {
	at := len(c.Out)
	c.appendEntry(cur)
	if !c.DiscardReply {
		c.Out[at+1] = '4' // change the array header from "*2" to "*4"
	}
	c.Out = wire.AppendInt(c.Out, idle)
	c.Out = wire.AppendInt(c.Out, count)
}
