package groups

import (
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// unknown is the value of entriesRead when the number of entries is unknown.
const unknown = -1

// Group is a consumer group: its position in the stream, its consumers and its pending entries. It is not safe for concurrent use; see
// Clone.
type Group struct {
	last        streams.ID // the last entry examined; the last-delivered ID, unless the rules have a lookahead
	entriesRead int64      // entries ever added up to last, or unknown
	nextOrder   uint64     // sequence number for the next Put; breaks ties between entries with the same time
	nacked      int        // number of pending entries that are assigned to no consumer
	since       int64      // lower bound on the delivery times of owned entries, in Unix ms (oldest.go)
	pel         pel
	consumers   consumers
	policy      *Policy // immutable, replaced by SetPolicy; nil for the default policy
	tally       Tally
	seen        int64      // when any consumer was last seen, in Unix ms; see Seen
	freeAt      int64      // earliest time at which an idle consumer may be deleted; see TakeFree
	subs        *subqueues // nil without ORDERBY, FAIRBY and PRIORITYBY, unless the group sorts by type
	types       *jobTypes  // nil before the first one
	rules       *Rules
	records     *records // nil before the first one
	observer    Observer
	skip        *skipMarks
	timeouts    *timeouts // nil before the first one
	runs        *runs     // nil before the first heartbeat
	returns     *returns  // nil before the first one
	load        *loader   // nil once a restored group is complete
}

// groupOverhead is the memory used by an empty group: the struct and six trees.
const groupOverhead = int64(unsafe.Sizeof(Group{})+unsafe.Sizeof(skipMarks{})) + 6*128

// New returns a group whose last-delivered ID is last. entriesRead is the number of entries up to last, or -1 if it is unknown.
func New(last streams.ID, entriesRead int64) *Group {
	return &Group{last: last, entriesRead: max(entriesRead, unknown), pel: newPEL(), consumers: newConsumers(), skip: &skipMarks{}}
}

// Clone returns a copy-on-write copy of g in constant time: the two groups share their blocks, and copy a block before first modifying
// it. Only the goroutine that modifies g may call Clone. Afterwards another goroutine may read the clone while g is modified, or
// modify the clone while g is only read.
func (g *Group) Clone() *Group {
	c := *g
	c.pel = g.pel.clone()
	c.consumers = g.consumers.clone()
	c.subs, c.rules = g.subs.clone(&c), g.rules.clone(&c)
	c.records, c.types, c.observer = g.records.clone(), g.types.clone(), nil
	c.skip, c.runs = g.skip.clone(), g.runs.clone()
	if g.load != nil {
		c.load = new(*g.load)
	}
	return &c
}

// LastID returns the last-delivered ID. Sub-queues may have delivered later entries.
func (g *Group) LastID() streams.ID {
	if g.rules != nil && !g.rules.ahead.empty() {
		return g.rules.ahead.floor
	}
	return g.last
}

// SetLastID moves the last-delivered ID forwards or backwards. All later entries count as undelivered. The PEL is unchanged.
func (g *Group) SetLastID(id streams.ID) {
	g.changed(streams.MinID, streams.MaxID)
	g.last = id
	if r := g.rules; r != nil && !r.ahead.empty() {
		g.entriesRead = g.EntriesRead()
		r.ahead = newLookahead()
		r.clearQueued()
		g.editEachType(func(t *jobType) { t.queued = 0 })
	}
}

// EntriesRead returns how many entries were ever delivered or skipped, or -1 if that is unknown.
func (g *Group) EntriesRead() int64 {
	if g.rules == nil || g.entriesRead == unknown {
		return g.entriesRead
	}
	return max(0, g.entriesRead-int64(g.rules.ahead.queued.rows))
}

// SetEntriesRead sets the number of entries ever delivered. A negative number means that it is
// unknown.
func (g *Group) SetEntriesRead(n int64) { g.entriesRead = max(n, unknown) }

// Bytes returns the memory used by the group, in O(1).
func (g *Group) Bytes() int64 {
	return groupOverhead + g.pel.byID.bytes + g.pel.byOwner.bytes + g.pel.byTime.bytes + g.pel.held.bytes + g.pel.unowned.bytes +
		g.consumers.bytes + g.policy.bytes() + g.subs.bytes() + g.rules.bytes() + g.records.memory() + g.types.bytes()
}

// Len returns the number of pending entries, including unowned ones.
func (g *Group) Len() int { return g.pel.byID.rows }

// Nacked returns the number of unowned pending entries.
func (g *Group) Nacked() int { return g.nacked }

// Get returns the pending entry with that ID.
func (g *Group) Get(id streams.ID) (Pending, bool) {
	k := idKey(id)
	r, ok := g.pel.byID.get(&k)
	if !ok {
		return Pending{}, false
	}
	return r.pending(), true
}

// Put inserts a pending entry, or replaces the entry with the same ID, whichever consumer owns it. In the time order, the entry
// follows all entries with the same time. An entry without an owner is queued for redelivery, immediately or at its Due time, and its
// Time is set to 0; if it was aborted, it is removed instead.
//
// The owner must be NoOwner or a consumer of the group. Otherwise Put panics before it changes anything, because no command could
// reach an entry of a missing consumer.
func (g *Group) Put(p Pending) { g.put(p, class{}, noDelivery) }

// put implements Put. of selects the sub-queue of an entry that is not pending yet.
func (g *Group) put(p Pending, of class, how delivery) {
	if p.Owner == NoOwner {
		p.Time = 0
	} else {
		if g.consumers.get(p.Owner) == nil {
			panic("groups: put of a pending entry for " + p.Owner.String() + ", which does not exist")
		}
		p.Due = 0
	}
	r := pendingRow(p, g.nextOrder)
	g.nextOrder++
	g.changed(p.ID, p.ID)
	g.skip.put(r.timeKey())
	g.noteDelivery(p)
	g.runs.end(p.ID)
	old, replaced := g.pel.put(&r)
	switch was := ConsumerID(old[idOwner]); {
	case !replaced:
		g.countPending(p.Owner, 1)
	case was != p.Owner:
		g.countPending(was, -1)
		g.countPending(p.Owner, 1)
	}
	if g.rules != nil {
		g.rules.indexExpiry(p)
		if queued, ok := g.rules.dequeue(p.ID); ok && !g.rules.ahead.resort.awaits(p.ID) {
			of = queued
		}
	}
	switch {
	case g.subs == nil:
	case replaced:
		g.subs.replaced(old.pending(), p, how)
	default:
		g.subs.inserted(p, of, how)
	}
	if replaced && p.Owner == NoOwner && ConsumerID(old[idOwner]) != NoOwner {
		g.rules.releaseLater(old.pending())
	}
	if g.records != nil {
		g.recordPut(old.pending(), p, replaced)
	}
}

// Ack removes the pending entry with this ID, whichever consumer owns it. It returns false if there is no such entry.
func (g *Group) Ack(id streams.ID) bool {
	_, ok := g.removePending(id)
	g.recordRemoval(id)
	return ok
}

// removePending is like Ack, but leaves the records to the caller.
func (g *Group) removePending(id streams.ID) (Pending, bool) {
	old, ok := g.pel.remove(id)
	if !ok {
		return Pending{}, false
	}
	g.changed(id, id)
	g.runs.end(id)
	g.countPending(ConsumerID(old[idOwner]), -1)
	if g.rules != nil {
		g.rules.forgetExpiry(id)
	}
	if g.subs != nil {
		g.subs.removed(old.pending())
	}
	return old.pending(), true
}

// countPending adds n to the pending count of a consumer or, for NoOwner, to the count of unassigned entries.
func (g *Group) countPending(owner ConsumerID, n int) {
	if owner == NoOwner {
		g.nacked += n
	} else if c := g.consumers.getMutable(owner); c != nil {
		c.pending += n
		if c.pending == 0 {
			g.noteFree(c)
		}
	}
}

// MinPending returns the lowest pending ID. It returns false if the PEL is empty.
func (g *Group) MinPending() (streams.ID, bool) {
	r, ok := g.pel.byID.min()
	return streams.ID{Ms: r[idMs], Seq: r[idSeq]}, ok
}

// MaxPending returns the highest pending ID. It returns false if the PEL is empty.
func (g *Group) MaxPending() (streams.ID, bool) {
	r, ok := g.pel.byID.max()
	return streams.ID{Ms: r[idMs], Seq: r[idSeq]}, ok
}

// Ascend calls fn for each pending entry at or above from, in ID order, until fn returns false. As with all iteration methods, fn must
// not modify the group.
func (g *Group) Ascend(from streams.ID, fn func(Pending) bool) {
	g.pel.byID.ascend(idKey(from), func(r *row) bool { return fn(r.pending()) })
}

// AscendOwner calls fn for each of a consumer's pending entries at or above from, in ID order, until fn returns false. For NoOwner it
// visits the entries that are assigned to no consumer, and not parked.
func (g *Group) AscendOwner(owner ConsumerID, from streams.ID, fn func(Pending) bool) {
	next := g.pel.resolver(fn)
	g.pel.byOwner.ascend(key{uint64(owner), from.Ms, from.Seq}, func(r *row) bool {
		return r[ownerID] == uint64(owner) && next(r[ownerMs], r[ownerSeq])
	})
}

// AscendTime calls fn for each pending entry in claim order, until fn returns false. Released entries come first, in order of release;
// then the delayed entries, by due time; then the others by delivery time, with ties in order of Put.
func (g *Group) AscendTime(fn func(Pending) bool) {
	more := true
	next := g.pel.resolver(func(p Pending) bool {
		more = fn(p)
		return more
	})
	g.pel.byTime.ascend(key{}, func(r *row) bool { return r[0] == 0 && next(r[timeMs], r[timeSeq]) })
	if more && g.pel.held.rows > 0 {
		g.pel.held.ascend(key{}, func(r *row) bool { return next(r[timeMs], r[timeSeq]) })
	}
	if more {
		g.pel.byTime.ascend(key{1}, func(r *row) bool { return next(r[timeMs], r[timeSeq]) })
	}
}
