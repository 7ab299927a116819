package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// maxSkipped limits how many entries of one stream an XREADGROUP may dead-letter, drop or skip in one call of deliverRound. Each
	// KiB of a dead-lettered entry counts as one more entry. At the limit, the command replies with the entries that it has so far.
	maxSkipped = 1000
	// maxEmptyRounds limits how often XREADGROUP repeats deliverRound while it has nothing to return. It keeps trying because a worker
	// would mistake an empty reply for an empty queue.
	maxEmptyRounds = 100
	// deadLetterRoundCost is how much a round that dead-letters entries counts against maxEmptyRounds, because such a round is slower.
	deadLetterRoundCost = 4
)

// queueEngine serves a work queue without delivery rules. Pending entries that are due for redelivery come first.
type queueEngine struct{}

func (queueEngine) deliver(c *Call, o readOptions, p groupPosition, r readReply) readReply {
	if awaitsUpgrade(c, p.g) || o.awaitsSorting(p.g) {
		return rulesEngine{}.deliver(c, o, p, r)
	}
	consumer := seeConsumer(c, p.g, p.key, o.group, o.consumer)
	at := len(c.Out)
	r.stream(c, p.key)
	h := openHeader(&c.Out, o.limit)
	q := newQueueGroup(p.s, p.g, p.key, p.name)
	n, active := deliverRound(c, &r, &o, &p, q, consumer)
	skipped := q.skipped
	for left := maxEmptyRounds; c.Level >= feature.PersistentReads && !r.budget.given && q.skipped >= maxSkipped && left > 0; left-- {
		q.skipped = 0
		dead := q.Tally().Dead
		n, active = deliverRound(c, &r, &o, &p, q, consumer)
		if q.Tally().Dead > dead {
			left -= deadLetterRoundCost - 1
		}
	}
	if skipped > 0 {
		c.Signal(p.key) // this read may have released entries for other readers
	}
	if n == 0 {
		r.streams--
		c.Out = c.Out[:at]
		return r
	}
	h.close(&c.Out, '*', n)
	if active {
		p.g.SetActive(consumer, c.Now)
	}
	return r
}

func (queueEngine) hasWork(c *Call, o readOptions, p groupPosition) bool {
	_, due := p.g.NextDue(c.Now, c.LeaderSince)
	fresh := p.hasNew() && (o.noAck || p.g.Room() > 0) && p.g.Waiting() < groups.MaxWaiting
	return due || fresh || awaitsUpgrade(c, p.g) || o.awaitsSorting(p.g)
}

func (queueEngine) nextWork(c *Call, _ readOptions, p groupPosition) int64 {
	at := c.Now + p.g.Policy().AckWait // an entry that is delivered in the meantime becomes due no sooner
	if next, ok := p.g.NextDueAt(c.LeaderSince); ok {
		at = min(at, max(next, atOnce))
	}
	return at
}

// deliverRound delivers entries until the reply is full or maxSkipped other entries have been skipped, and returns the number
// delivered. active is false if none of the delivered entries needs an acknowledgment.
func deliverRound(c *Call, r *readReply, o *readOptions, p *groupPosition, q *queueGroup, consumer groups.ConsumerID) (n int64, active bool) {
	n = deliverDue(c, r, o, q, consumer)
	active = n > 0
	if n != o.limit {
		fresh := deliverFresh(c, r, o, p, o.limit-n, consumer, &q.skipped)
		active = active || fresh > 0 && !o.noAck
		n += fresh
	}
	return n, active
}

// deliverDue delivers the pending entries that are due, and returns their number. Entries that have reached the delivery limit are
// dead-lettered instead.
func deliverDue(c *Call, r *readReply, o *readOptions, q *queueGroup, consumer groups.ConsumerID) (n int64) {
	for n != o.limit && q.skipped < maxSkipped {
		e, ok := q.NextDue(c.Now, c.LeaderSince)
		if !ok {
			return n
		}
		if q.s.Lost(e.ID, streams.PackEntries) {
			recordUnanswered(c, q.Group, e)
			q.Put(e.Held(e.Count, c.Now+groups.LostDelay))
			q.skipped++
			continue
		}
		cur := q.find.find(e.ID)
		switch {
		case cur == nil, c.Level >= feature.LostJobs && q.Aborted(e.ID): // see groups.Step.DropsAborted
			q.Ack(e.ID)
			q.skipped++
			continue
		case q.Policy().UsedUp(e.Count):
			deadLetterEntry(c, q, e, release{count: e.Count})
			continue
		case c.Level >= feature.ParkedJobs && q.ShouldPark(e):
			q.Put(e.Park())
			q.skipped++
			continue
		case !r.budget.entry(c):
			return n
		}
		if o.claim {
			appendDelivered(c, cur, e.Idle(c.Now), e.Count)
		} else {
			c.appendEntry(cur)
		}
		deliverEntry(c, q.Group, e, consumer, c.Now, incrementCount)
		recordStart(c, q.Group, cur)
		n++
	}
	return n
}

// deliverFresh delivers up to limit new entries, and returns their number. A negative limit means no limit.
func deliverFresh(c *Call, r *readReply, o *readOptions, p *groupPosition, limit int64, consumer groups.ConsumerID, skipped *int) (n int64) {
	if capacity := p.g.Room(); !o.noAck && (limit < 0 || capacity < limit) {
		limit = capacity
	}
	if p.g.Policy().Ordered {
		return deliverInOrder(c, r, o, p, limit, consumer, skipped)
	}
	for limit != 0 {
		from, more := p.g.LastID().Next()
		cur := p.s.Borrow(from, streams.MaxID)
		if !more || !cur.Next() {
			return n
		}
		highest, any := p.g.MaxPending()
		if !any || highest.Less(cur.ID()) {
			n += deliverNew(c, r, o, p, &cur, limit, consumer)
			cur.Close()
			return n
		}
		// The group was rewound, so some of these entries are already pending.
		id := cur.ID()
		if _, pending := p.g.Get(id); pending {
			*skipped++
			if *skipped > maxSkipped {
				return n
			}
			p.g.Advance(p.s.Stream, id, id, 1)
			continue
		}
		given := deliverNew(c, r, o, p, &cur, 1, consumer)
		if given == 0 {
			return n
		}
		n += given
		limit--
	}
	return n
}

// orderValue identifies the entry's sub-queue; see groups.Policy.ValueOf.
func orderValue(c *Call, g *groups.Group, cur *streams.Cursor) uint64 {
	if !groups.HasSubqueues(g) {
		return 0
	}
	c.scratch = cur.AppendFields(c.scratch[:0])
	if c.Level < feature.ClampedPriorities {
		return g.Policy().StrictValueOf(c.scratch)
	}
	return g.Policy().ValueOf(c.scratch)
}

// enterEntry makes an entry pending without delivering it. With ORDERBY, the entry may have to wait for earlier ones. ok is false if
// the entry is not in the stream.
func enterEntry(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID) (p groups.Pending, ok bool) {
	find := entryFinder{s: s.Stream}
	cur := find.find(id)
	if cur == nil {
		return p, false
	}

	p = g.Enter(id, orderValue(c, g, cur))
	if groups.SortsByType(g) {
		groups.NoteType(g, id, cur.AppendFields(c.scratch[:0]))
	}
	return p, true
}
