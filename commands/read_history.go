package commands

import (
	"cmp"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// historyBatch is how many pending entries are collected before they are modified, because a group must not change during iteration.
const historyBatch = 64

// readHistory appends the consumer's own pending entries after an ID. An entry that is still in the stream counts as redelivered. For
// a deleted entry the reply contains only the ID, and its delivery count and time are unchanged. A lost one is omitted.
func readHistory(c *Call, r *readReply, p *groupPosition, consumer groups.ConsumerID, limit int64) {
	h := openHeader(&c.Out, limit)
	n, sent := int64(0), streams.MinID
	from, more := p.after.Next()
	q := newQueueGroup(p.s, p.g, p.key, p.name)
	follows := p.g.Rules().Followers(consumer)
	batch := make([]groups.Pending, 0, historyBatch)
	note := topic.ParseNote(c.Note)
	full, last := false, cmp.Or(note.Last, streams.MaxID)
	unstarted := note.Follows && sharesFailures(c, p.s, p.g)
	lost := func(id streams.ID) bool { return p.s.Lost(id, streams.PackEntries) }
	first, exhausted := exhaustedFirst(p.g, consumer, p.after)
	if exhausted && c.Level >= feature.OrderedRereads && !unstarted && !lost(first.ID) && q.find.find(first.ID) != nil {
		deadLetterReread(c, q, first) // this releases the other entries, including those with lower IDs
	}
	for more && !full && n != limit {
		batch = batch[:0]
		p.g.AscendOwner(consumer, from, func(e groups.Pending) bool {
			if last.Less(e.ID) {
				return false
			}
			batch = append(batch, e)
			return len(batch) < historyBatch && n+int64(len(batch)) != limit
		})
		if len(batch) == 0 {
			break
		}
		for _, e := range batch {
			if q.skipped > 0 && !q.owns(consumer, e.ID) {
				continue // it was released with the BATCH of a dead letter
			}
			if lost(e.ID) {
				continue
			}
			count := int64(incrementCount)
			if follows(e.ID) || unstarted {
				count = e.Count // the consumer has not started it
			} else if p.g.Policy().UsedUp(e.Count) && q.find.find(e.ID) != nil {
				full = q.skipped >= maxSkipped
				if full {
					break // the remaining entries are dead-lettered when they are due
				}
				deadLetterReread(c, q, e)
				continue
			}
			full = !r.budget.entry(c)
			if full {
				break
			}
			redeliver(c, p.g, &q.find, e, count)
			sent = e.ID
			n++
		}
		from, more = batch[len(batch)-1].ID.Next()
	}
	released := n > 0 && c.Level >= feature.OrderedRereads && p.g.Rules().Reread(consumer, sent, c.Now)
	if released || q.skipped > 0 {
		c.Signal(p.key) // this read may have released entries for other readers
	}
	h.close(&c.Out, '*', n)
}

// exhaustedFirst returns the entry that the owner of an EXCLUSIVE group was processing, if it is after an ID and has no attempt left.
func exhaustedFirst(g *groups.Group, consumer groups.ConsumerID, after streams.ID) (groups.Pending, bool) {
	first, ok := g.Rules().FirstInFlight(consumer)
	return first, ok && after.Less(first.ID) && g.Policy().UsedUp(first.Count)
}

// deadLetterReread removes an entry on which a worker that rereads at startup would otherwise fail forever.
func deadLetterReread(c *Call, q *queueGroup, e groups.Pending) {
	q.Rules().AbandonRead(e)
	deadLetterEntry(c, q, e, release{count: e.Count})
}

func redeliver(c *Call, g *groups.Group, find *entryFinder, e groups.Pending, count int64) {
	cur := find.find(e.ID)
	if cur == nil {
		c.Out = wire.AppendArray(c.Out, 2)
		c.Out = appendID(c.Out, e.ID)
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return
	}
	c.appendEntry(cur)
	if c.Level >= feature.EndedAttempts {
		g.ClearProgress(e.ID) // also if the attempt does not count
	}
	deliverEntry(c, g, e, e.Owner, c.Now, count)
}
