package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// incrementCount is the count argument that increments an entry's delivery count instead of setting it.
const incrementCount = -1

// deliverEntry delivers an entry to a consumer. p is a pending entry, or a new entry with only its ID set. at is the delivery time in
// Unix ms, and count is the new delivery count. All deliveries pass through deliverEntry, except those that delivery rules select
// (stepHost.Send).
func deliverEntry(c *Call, g *groups.Group, p groups.Pending, to groups.ConsumerID, at, count int64) {
	countDeliveries(c, g, p.Count, 1)
	g.NoteTimeout(p, c.Now)
	if count == incrementCount {
		recordUnanswered(c, g, p)
	}
	assignEntry(c, g, p, to, at, count)
}

// countDeliveries adds n deliveries to the group's counters. before is the previous delivery count of the entries.
func countDeliveries(c *Call, g *groups.Group, before int64, n uint64) {
	if c.Level < feature.GroupCounters {
		return
	}
	t := g.Tally()
	t.Deliveries += n
	if before > 0 {
		t.Redeliveries += n
	}
}

// assignEntry makes the consumer the entry's owner without counting a delivery, as needed for JUSTID.
func assignEntry(c *Call, g *groups.Group, p groups.Pending, to groups.ConsumerID, at, count int64) {
	if p.Count > 0 {
		c.redelivered++
	}
	p = p.Redelivered(to, at)
	if count != incrementCount {
		p.Count = count
	}
	g.Put(p)
}
