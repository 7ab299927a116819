package groups

import (
	"strconv"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// ConsumerID identifies a consumer within its group. It is stable for the lifetime of the consumer, including in clones and snapshots.
type ConsumerID uint32

// NoOwner is the owner of a pending entry that is assigned to no consumer, for example after XNACK has released it.
const NoOwner ConsumerID = 0

// never is the active time of a consumer that has not received any entry.
const never = -1

func (id ConsumerID) String() string { return "consumer " + strconv.FormatUint(uint64(id), 10) }

// consumer is one consumer of a group. If its owner token differs from the group's, it is shared with a clone and must be copied
// before it is modified.
type consumer struct {
	owner   *token
	name    string
	id      ConsumerID
	pending int   // number of its entries in the PEL
	seen    int64 // Unix ms of its last attempt to get entries
	active  int64 // Unix ms at which it last received an entry, or never
}

// Items of the two consumer indexes. consumerByName holds no pointer, which would have to be updated whenever the consumer is copied.
type (
	consumerByID struct {
		id ConsumerID
		*consumer
	}
	consumerByName struct {
		name string
		id   ConsumerID
	}
)

// consumerOverhead is the memory used by a consumer, excluding its name.
const consumerOverhead = int64(unsafe.Sizeof(consumer{}) + (unsafe.Sizeof(consumerByID{})+unsafe.Sizeof(consumerByName{}))*3/2)

// consumers holds a group's consumers by ID and by name.
type consumers struct {
	byID   *trees.Tree[consumerByID]
	byName *trees.Tree[consumerByName]
	token  *token
	next   ConsumerID // where the search for a free ID begins; not NoOwner
	bytes  int64
}

func newConsumers() consumers {
	return consumers{
		byID:   trees.New(func(a, b consumerByID) bool { return a.id < b.id }),
		byName: trees.New(func(a, b consumerByName) bool { return a.name < b.name }),
		token:  new(token),
		next:   1,
	}
}

// clone returns a copy that shares everything with cs. It also writes to cs.
func (cs *consumers) clone() consumers {
	c := *cs
	c.byID, c.byName = trees.Copy(cs.byID), trees.Copy(cs.byName)
	cs.token, c.token = new(token), new(token)
	return c
}

// get returns the consumer for reading, or nil if it does not exist.
func (cs *consumers) get(id ConsumerID) *consumer {
	c, _ := trees.Of(cs.byID).Get(consumerByID{id: id})
	return c.consumer
}

// getMutable returns the consumer for writing, or nil if it does not exist.
func (cs *consumers) getMutable(id ConsumerID) *consumer {
	c := cs.get(id)
	if c == nil || c.owner == cs.token {
		return c
	}
	own := *c
	own.owner = cs.token
	trees.Of(cs.byID).Set(consumerByID{id, &own})
	return &own
}

// find returns the ID of the consumer with that name.
func (cs *consumers) find(name []byte) (ConsumerID, bool) {
	// The tree only compares the string and does not retain it, so the name need not be copied.
	c, ok := trees.Of(cs.byName).Get(consumerByName{name: unsafe.String(unsafe.SliceData(name), len(name))})
	return c.id, ok
}

func (cs *consumers) add(c *consumer) {
	trees.Of(cs.byID).Set(consumerByID{c.id, c})
	trees.Of(cs.byName).Set(consumerByName{c.name, c.id})
	cs.bytes += consumerOverhead + int64(len(c.name))
}

func (cs *consumers) remove(c *consumer) {
	trees.Of(cs.byID).Delete(consumerByID{id: c.id})
	trees.Of(cs.byName).Delete(consumerByName{name: c.name})
	cs.bytes -= consumerOverhead + int64(len(c.name))
}

// freeID returns an unused ID. IDs increase and wrap around, so an ID is not reused soon.
func (cs *consumers) freeID() ConsumerID {
	for {
		id := cs.next
		cs.next++
		if cs.next == NoOwner {
			cs.next++
		}
		if cs.get(id) == nil {
			return id
		}
	}
}

// Consumer returns the ID of the consumer with that name.
func (g *Group) Consumer(name []byte) (ConsumerID, bool) { return g.consumers.find(name) }

// CreateConsumer creates a consumer that was seen at nowMs and never active, and returns its ID. If the name exists, it returns that
// consumer unchanged.
func (g *Group) CreateConsumer(name []byte, nowMs int64) ConsumerID {
	if id, ok := g.consumers.find(name); ok {
		return id
	}
	c := &consumer{owner: g.consumers.token, name: string(name), id: g.consumers.freeID(), seen: nowMs, active: never}
	g.consumers.add(c)
	g.See(nowMs)
	return c.id
}

// DeleteConsumer removes the consumer and all its pending entries, and returns their number, or 0 if the consumer does not exist. In a
// work queue (see Policy.Queue), the caller first releases the entries for redelivery.
func (g *Group) DeleteConsumer(id ConsumerID) (dropped int) {
	c := g.consumers.get(id)
	if c == nil {
		return 0
	}
	if g.subs != nil || g.records.count() > 0 {
		dropped = g.ReleaseConsumer(id) // release the entries instead of dropping them, because sub-queues and records refer to them
	} else {
		dropped = g.pel.dropOwner(id)
		if dropped > 0 {
			g.changed(streams.MinID, streams.MaxID)
		}
	}
	if id == g.rules.Owner() {
		g.rules.owner = NoOwner
	}
	g.consumers.remove(c)
	return dropped
}

// ReleaseConsumer releases all pending entries of a consumer for redelivery, in ID order, and returns their number. Their delivery
// counts are unchanged, except that only the first entry of a batch counts as an attempt.
func (g *Group) ReleaseConsumer(id ConsumerID) (released int) {
	released = g.PendingOf(id)
	if first, ok := g.rules.FirstInFlight(id); ok {
		g.rules.AbandonRead(first)
	}
	g.pel.emptyOwner(id, func(entry streams.ID) {
		p, _ := g.Get(entry)
		if p.Owner != id { // it was released with an earlier entry of its sub-queue
			return
		}
		g.Put(p.Released(p.Count))
		if g.subs != nil && id == g.rules.Owner() {
			g.subs.promote(p.ID) // the next owner begins with these entries
		}
	})
	return released
}

// Consumers returns the number of consumers.
func (g *Group) Consumers() int { return trees.Of(g.consumers.byID).Len() }

// Name returns the consumer's name, or "" for NoOwner and for a consumer that does not exist.
func (g *Group) Name(id ConsumerID) string {
	if c := g.consumers.get(id); c != nil {
		return c.name
	}
	return ""
}

// SeenTime returns when the consumer last tried to get entries, in Unix ms, or -1 if the consumer does not exist.
func (g *Group) SeenTime(id ConsumerID) int64 {
	if c := g.consumers.get(id); c != nil {
		return c.seen
	}
	return never
}

// ActiveTime returns when the consumer last received an entry, in Unix ms, or -1 if it never did.
func (g *Group) ActiveTime(id ConsumerID) int64 {
	if c := g.consumers.get(id); c != nil {
		return c.active
	}
	return never
}

// Touch sets the consumer's seen time.
func (g *Group) Touch(id ConsumerID, seen int64) {
	if c := g.consumers.getMutable(id); c != nil {
		c.seen = seen
		g.See(seen)
	}
}

// SetActive sets the consumer's active time.
func (g *Group) SetActive(id ConsumerID, t int64) {
	if c := g.consumers.getMutable(id); c != nil {
		c.active = t
	}
}

// PendingOf returns the number of the consumer's pending entries. For NoOwner it counts the entries that are assigned to no consumer.
func (g *Group) PendingOf(id ConsumerID) int {
	if id == NoOwner {
		return g.nacked
	}
	if c := g.consumers.get(id); c != nil {
		return c.pending
	}
	return 0
}

// EachConsumer calls fn for each consumer, in byte order of the names, until fn returns false.
func (g *Group) EachConsumer(fn func(ConsumerID) bool) {
	trees.Of(g.consumers.byName).Scan(func(c consumerByName) bool { return fn(c.id) })
}

// EachConsumerFrom is like Group.EachConsumer, but skips the first consumers.
func EachConsumerFrom(g *Group, skipped int, fn func(ConsumerID) bool) {
	byName := trees.Of(g.consumers.byName)
	if first, ok := byName.GetAt(skipped); ok {
		byName.Ascend(first, func(c consumerByName) bool { return fn(c.id) })
	}
}

func (g *Group) consumerIDs() (all []ConsumerID) {
	g.EachConsumer(func(id ConsumerID) bool {
		all = append(all, id)
		return true
	})
	return all
}
