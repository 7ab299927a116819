package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// orderValue identifies the entry's sub-queue; see groups.Policy.ValueOf.
func orderValue(c *Call, g *groups.Group, cur *streams.Cursor) uint64 {
	if !hasSubqueues(g) {
		return 0
	}
	c.scratch = cur.AppendFields(c.scratch[:0])
	return g.Policy().ValueOf(c.scratch)
}

func hasSubqueues(g *groups.Group) bool {
	_, sorts := g.Policy().SortedBy()
	return sorts
}

// enterEntry makes an entry pending without delivering it. With ORDERBY, the entry may have to wait for earlier ones. ok is false if
// the entry is not in the stream.
func enterEntry(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID) (p groups.Pending, ok bool) {
	find := entryFinder{s: s.Stream}
	cur := find.find(id)
	if cur == nil {
		return p, false
	}
	return g.Enter(id, orderValue(c, g, cur)), true
}

// deliverInOrder delivers up to limit new entries to a consumer of a group with ORDERBY, below levelRules. It holds back those
// whose ORDERBY value is already pending.
func deliverInOrder(c *Call, r *readReply, o *readOptions, p *groupPosition, limit int64, consumer groups.ConsumerID, skipped *int) (n int64) {
	from, more := p.g.LastID().Next()
	cur := p.s.Range(from, streams.MaxID)
	for more && n != limit && *skipped < maxSkipped && p.g.Waiting() < groups.MaxWaiting && cur.Next() {
		id := cur.ID()
		_, pending := p.g.Get(id)
		value := orderValue(c, p.g, &cur)
		if pending || p.g.Taken(value) {
			if !pending {
				p.g.Enter(id, value)
			}
			*skipped++
			p.g.Advance(p.s.Stream, id, id, 1)
			continue
		}
		if !o.noAck {
			p.g.Enter(id, value)
		}
		if deliverNew(c, r, o, p, &cur, 1, consumer) == 0 {
			p.g.Ack(id) // the reply is full, so remove the undelivered entry from the pending entries again
			return n
		}
		n++
	}
	return n
}
