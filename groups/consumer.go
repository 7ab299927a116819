package groups

import (
	"strconv"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// ConsumerID names a consumer within its group. It stays the same as long as the consumer
// exists, also in clones and snapshots.
type ConsumerID uint32

// NoOwner is the owner of a pending entry that was released and waits in the NACK zone.
const NoOwner ConsumerID = 0

// never is the active time of a consumer that has not been given any entry.
const never = -1

func (id ConsumerID) String() string { return "consumer " + strconv.FormatUint(uint64(id), 10) }

// consumer is one consumer of a group. When its token is older, a clone shares it.
type consumer struct {
	owner   *token
	name    string
	id      ConsumerID
	pending int   // rows of this owner in the PEL
	seen    int64 // Unix ms of its last attempt to get entries
	active  int64 // Unix ms of the last time it was given an entry, or never
}

// The items of the two trees that find a consumer. byName holds no pointer, as that would have to be replaced
// whenever the consumer is copied.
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

// consumerOverhead is the memory of a consumer beside its name.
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

// get returns the consumer for reading, nil when there is none.
func (cs *consumers) get(id ConsumerID) *consumer {
	c, _ := trees.Of(cs.byID).Get(consumerByID{id: id})
	return c.consumer
}

// change returns the consumer for writing, nil when there is none.
func (cs *consumers) change(id ConsumerID) *consumer {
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
	// The tree only compares the string and does not keep it, so the name need not be
	// copied.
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

// freeID returns an ID that no consumer has. IDs go up and begin again after the highest,
// so that an ID is not soon used again.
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

// CreateConsumer makes a consumer that was seen at nowMs and never active, and returns its
// ID. A consumer with that name stays as it is.
func (g *Group) CreateConsumer(name []byte, nowMs int64) ConsumerID {
	if id, ok := g.consumers.find(name); ok {
		return id
	}
	c := &consumer{owner: g.consumers.token, name: string(name), id: g.consumers.freeID(), seen: nowMs, active: never}
	g.consumers.add(c)
	g.See(nowMs)
	return c.id
}

// DeleteConsumer removes the consumer with all its pending entries, and returns their number; 0 when there is no
// such consumer. In a queue group the caller releases the entries first.
func (g *Group) DeleteConsumer(id ConsumerID) (dropped int) {
	c := g.consumers.get(id)
	if c == nil {
		return 0
	}
	if g.order != nil {
		dropped = g.ReleaseConsumer(id) // entries of the same ORDERBY value wait for them
	} else {
		dropped = g.pel.dropOwner(id)
	}
	g.consumers.remove(c)
	return dropped
}

// ReleaseConsumer releases all pending entries of a consumer, in the order of their IDs, and returns their number.
// Their counts stay.
func (g *Group) ReleaseConsumer(id ConsumerID) (released int) {
	for g.PendingOf(id) > 0 {
		var batch []Pending // the group must not change during a walk
		g.AscendOwner(id, streams.MinID, func(p Pending) bool {
			batch = append(batch, p)
			return len(batch) < maxRows
		})
		for _, p := range batch {
			g.Put(p.Released(p.Count))
		}
		released += len(batch)
	}
	return released
}

// Consumers returns the number of consumers.
func (g *Group) Consumers() int { return trees.Of(g.consumers.byID).Len() }

// Name returns the consumer's name; "" for NoOwner and for a consumer that does not exist.
func (g *Group) Name(id ConsumerID) string {
	if c := g.consumers.get(id); c != nil {
		return c.name
	}
	return ""
}

// SeenTime returns when the consumer last tried to get entries, in Unix ms; -1 if it does
// not exist.
func (g *Group) SeenTime(id ConsumerID) int64 {
	if c := g.consumers.get(id); c != nil {
		return c.seen
	}
	return never
}

// ActiveTime returns when the consumer was last given an entry, in Unix ms; -1 for never.
func (g *Group) ActiveTime(id ConsumerID) int64 {
	if c := g.consumers.get(id); c != nil {
		return c.active
	}
	return never
}

// Touch sets the consumer's seen time.
func (g *Group) Touch(id ConsumerID, seen int64) {
	if c := g.consumers.change(id); c != nil {
		c.seen = seen
		g.See(seen)
	}
}

// SetActive sets the consumer's active time.
func (g *Group) SetActive(id ConsumerID, t int64) {
	if c := g.consumers.change(id); c != nil {
		c.active = t
	}
}

// PendingOf returns the number of the consumer's pending entries. For NoOwner it counts the
// NACK zone.
func (g *Group) PendingOf(id ConsumerID) int {
	if id == NoOwner {
		return g.nacked
	}
	if c := g.consumers.get(id); c != nil {
		return c.pending
	}
	return 0
}

// EachConsumer calls fn with every consumer, in byte order of the names, until it returns false.
func (g *Group) EachConsumer(fn func(ConsumerID) bool) {
	trees.Of(g.consumers.byName).Scan(func(c consumerByName) bool { return fn(c.id) })
}
