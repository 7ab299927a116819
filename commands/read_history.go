package commands

import (
	"cmp"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// historyBatch is how many pending entries are collected before they are modified, because a group must not change during iteration.
const historyBatch = 64

// readHistory appends the consumer's own pending entries after an ID. An entry that is still in the stream counts as redelivered. For
// a deleted entry the reply contains only the ID, and its delivery count and time are unchanged.
func readHistory(c *Call, r *readReply, p *groupPosition, consumer groups.ConsumerID, limit int64) {
	h := openHeader(&c.Out, limit)
	n := int64(0)
	from, more := p.after.Next()
	q := newQueueGroup(p.s, p.g, p.key, p.name)
	batch := make([]groups.Pending, 0, historyBatch)
	full, last := false, cmp.Or(topic.ParseNote(c.Note).Last, streams.MaxID)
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
			if p.g.Policy().UsedUp(e.Count) && q.find.find(e.ID) != nil {
				full = q.skipped >= maxSkipped
				if full {
					break // the remaining entries are dead-lettered when they are due
				}
				deadLetterEntry(c, q, e, release{count: e.Count}) // otherwise a worker that rereads its pending entries at startup would fail on this entry forever
				continue
			}
			full = !r.budget.entry(c)
			if full {
				break
			}
			redeliver(c, p.g, &q.find, e)
			n++
		}
		from, more = batch[len(batch)-1].ID.Next()
	}
	if q.skipped > 0 {
		c.Signal(p.key) // this read may have released entries for other readers
	}
	h.close(&c.Out, '*', n)
}

func redeliver(c *Call, g *groups.Group, find *entryFinder, e groups.Pending) {
	cur := find.find(e.ID)
	if cur == nil {
		c.Out = wire.AppendArray(c.Out, 2)
		c.Out = appendID(c.Out, e.ID)
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return
	}
	c.appendEntry(cur)
	deliverEntry(c, g, e, e.Owner, c.Now, incrementCount)
}
