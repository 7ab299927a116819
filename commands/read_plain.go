package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// plainEngine delivers as Redis does: with CLAIM the pending entries that have been idle for long enough, and then new entries.
type plainEngine struct{}

func (plainEngine) deliver(c *Call, o readOptions, p groupPosition, r readReply) readReply {
	consumer := seeConsumer(c, p.g, p.key, o.group, o.consumer)
	claims := findClaims(c, &o, &p, &r.budget)
	from, more := p.g.LastID().Next()
	cur := p.s.Borrow(from, streams.MaxID)
	defer cur.Close()
	more = more && cur.Next()
	if len(claims) == 0 && !more {
		return r
	}
	r.stream(c, p.key)
	h := openHeader(&c.Out, o.limit)
	n := claimIdle(c, &r, &p, claims, consumer)
	active := n > 0
	if more && n != o.limit {
		fresh := deliverNew(c, &r, &o, &p, &cur, o.limit-n, consumer)
		active = active || fresh > 0 && !o.noAck
		n += fresh
	}
	h.close(&c.Out, '*', n)
	if active {
		p.g.SetActive(consumer, c.Now)
	}
	return r
}

func (plainEngine) hasWork(c *Call, o readOptions, p groupPosition) bool {
	return p.hasNew() || o.claim && anyClaim(p.s, p.g, o.minIdle, c.Now)
}

// pollIdle is the minimum interval, in ms, at which a blocked command with CLAIM polls for newly pending entries.
const pollIdle = 10

// nextWork is based on the oldest pending entry or, if there is none, on an entry that is delivered now.
func (plainEngine) nextWork(c *Call, o readOptions, p groupPosition) int64 {
	if !o.claim {
		return 0
	}
	at := c.Now + max(o.minIdle, pollIdle)
	eachClaim(p.s, p.g, math.MinInt64, c.Now, func(e groups.Pending) bool {
		at = e.Time + o.minIdle
		return false
	})
	if due, ok := p.g.NextHeldAfter(c.Now); ok { // a deleted entry stays due forever
		at = min(at, max(due, o.minIdle))
	}
	return at
}

// deliverNew delivers up to limit entries, starting at the cursor, and returns their number. A negative limit means no limit. It
// advances the group once, to the last entry delivered.
func deliverNew(c *Call, r *readReply, o *readOptions, p *groupPosition, cur *streams.Cursor, limit int64, consumer groups.ConsumerID) (n int64) {
	first := cur.ID()
	last := first
	for more := true; more && r.budget.entry(c); more = n != limit && cur.Next() {
		if o.claim {
			appendDelivered(c, cur, 0, 0)
		} else {
			c.appendEntry(cur)
		}
		last = cur.ID()
		if !o.noAck {
			deliverEntry(c, p.g, groups.Pending{ID: last}, consumer, c.Now, incrementCount)
			recordStart(c, p.g, cur)
		}
		n++
	}
	if o.noAck {
		countDeliveries(c, p.g, 0, uint64(n))
		retainLater(c, p.s)
	}
	if c.Level >= feature.ExactEntriesRead {
		p.g.Advance(p.s.Stream, first, last, int(n))
	} else {
		p.g.DeliverN(p.s.Stream, first, last, int(n))
	}
	return n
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

// eachClaim calls fn, in claim order, for the pending entries that have been idle for at least minIdle and are still in the stream and
// readable. It stops when fn returns false.
func eachClaim(s *keyspace.StreamValue, g *groups.Group, minIdle, now int64, fn func(groups.Pending) bool) {
	find := entryFinder{s: s.Stream}
	has := func(id streams.ID) bool { return s.Lost(id, streams.PackEntries) || find.find(id) != nil }
	g.AscendClaimsAt(now, has, func(e groups.Pending) bool {
		if now-e.Time < minIdle {
			return false // all later entries have been idle for less time
		}
		return s.Lost(e.ID, streams.PackEntries) || fn(e)
	})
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
