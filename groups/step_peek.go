package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// The methods in this file predict what a step would do. They modify neither the group nor the stream.

// HasWork reports whether Read would deliver an entry, or has other work that cannot be left to Maintain. It needs no Host.
func (st *Step) HasWork(r *Rules, to Reader) bool {
	st.begin(r)
	if st.g.Policy().Exclusive && r.leaseDue(to.Consumer, st.Began) <= st.Now {
		return true
	}
	if r.standsBy(to.Consumer) || r.Allowance(st.Now) == 0 {
		return false
	}
	if r.rebuilding() || st.hidesByTrimmed() || (st.sortsRetries() && st.nextEvent() <= st.Now) {
		return true
	}
	if c, ok := st.nextExamined(); ok {
		return st.admits(c, to)
	}
	if !st.admits(candidate{source: inStream}, to) {
		return false
	}
	if _, ok := st.nextWaiting(); ok {
		return true
	}
	if r.ahead.queued.rows >= st.affordable() {
		return false
	}
	for !st.Exhausted() && st.advance() {
		matches, cost := st.examine(&st.cursor)
		if matches && st.mayAccept() {
			return true
		}
		st.Budget -= cost
	}
	return st.Exhausted()
}

// NextWork returns when HasWork may become true by time alone, or math.MaxInt64 for never. It needs no Host.
func (st *Step) NextWork(r *Rules, consumer ConsumerID) int64 {
	st.begin(r)
	policy, at := st.g.Policy(), int64(math.MaxInt64)
	if policy.Exclusive {
		at = r.leaseDue(consumer, st.Began)
	}
	allowed, until := r.window.allowance(policy.Rate, st.Now)
	switch {
	case r.standsBy(consumer):
		return at
	case r.Paused(st.Now):
		return min(at, r.pausedUntil)
	case allowed == 0:
		return min(at, until)
	case st.sortsRetries():
		return min(at, st.nextEvent())
	}
	if due, ok := st.g.NextDueAt(st.Began); ok && policy.Queue() {
		return due
	}
	return at
}

// nextEvent returns when a retry becomes due, or KEYRATE may release a sub-queue.
func (st *Step) nextEvent() int64 {
	_, at := st.nextTimer()
	if s := st.g.subs; s != nil && s.throttled > 0 {
		return min(at, s.window.nextExpiry(st.g.policy.KeyRate))
	}
	return at
}

// Prefetch reads the cold entries that a Read of limit entries would probably need, or Maintain if limit is 0. It needs no Host.
func (st *Step) Prefetch(r *Rules, limit int64) {
	st.begin(r)
	if r.Paused(st.Now) && !r.requeue.running {
		return
	}
	if r.reindex.running {
		st.prefetchRows(&st.g.pel.byID, r.reindex.from, math.MaxInt64)
	}
	if resort := r.ahead.resort; resort.running {
		st.prefetchResorted(resort.from)
	}
	if r.requeue.running && !st.Stream.MaxDeletedID().Less(r.requeue.from) {
		st.prefetchRows(&st.g.pel.byID, r.requeue.from, math.MaxInt64)
	}
	if st.g.AwaitsDeadLetters() {
		st.g.ascendParked(func(id streams.ID) bool { return !st.Exhausted() && st.prefetchOne(id) })
	}
	st.prefetchRows(&r.expirable, streams.MinID, st.Now)
	st.prefetchRows(&r.ahead.queued, streams.MinID, st.Now)
	st.prefetchExamined(limit)
	st.prefetchNew(limit)
}

// prefetchOne reads an entry if it is cold.
func (st *Step) prefetchOne(id streams.ID) (cold bool) {
	st.Budget -= costRow
	if st.Stream.LastPacked().Less(id) {
		return false
	}
	if st.g.Policy().Queue() && st.Stream.Lost(id, streams.PackEntries) { // the step postpones it
		return true
	}
	if at := st.Stream.Range(id, id); at.Next() {
		st.Budget -= at.PackedSize() / bytesFromDisk
	}
	return true
}

// prefetchRows reads the entries of a table by ID, as long as they expire by the given time.
func (st *Step) prefetchRows(t *table, from streams.ID, expiry int64) {
	t.ascend(idKey(from), func(r *row) bool {
		return !st.Exhausted() && st.r.expiry(r.id(0)) <= expiry && st.prefetchOne(r.id(0))
	})
}

// prefetchResorted reads what resort examines again. That cannot avoid unreadable entries.
func (st *Step) prefetchResorted(from streams.ID) {
	if !st.Stream.HasLosses() {
		st.prefetchRows(&st.r.ahead.queued, from, math.MaxInt64)
		return
	}
	for more := true; more && !st.Exhausted(); {
		first, last, _, ok := st.r.ahead.next(from)
		if !ok {
			return
		}
		st.Budget -= costRow
		for at := st.Stream.Range(first, last); !st.Exhausted() && at.Next(); {
			st.Budget -= 1 + at.PackedSize()/bytesFromDisk
		}
		from, more = last.Next()
	}
}

func (st *Step) prefetchExamined(limit int64) {
	c, ok := st.nextExamined()
	if !ok || limit == 0 {
		return
	}
	st.prefetchOne(c.ID)
	s := st.g.subs
	if oldest, ok := st.r.ahead.oldest(); s == nil || s.unownedEntries() == 0 && (!ok || st.Stream.LastPacked().Less(oldest.ID)) {
		return
	}
	st.eachAcceptedTurn(limit, func(q *subqueue) {
		if c, ok := s.head(q); ok {
			st.prefetchOne(c.ID)
		}
		if q.jobType != noType && s.queued(q) > 0 {
			st.prefetchLane(q, limit)
		}
	})
}

// prefetchLane reads the first entries of a lane, because jobs of other types may lie between them.
func (st *Step) prefetchLane(lane *subqueue, limit int64) {
	for _, b := range lane.queued.blocks {
		for i := range int(b.n) {
			if limit == 0 || st.Exhausted() || !st.prefetchOne(streams.ID{Ms: b.at(i, 0), Seq: b.at(i, 1)}) {
				return
			}
			limit--
		}
	}
}

func (st *Step) prefetchNew(limit int64) {
	cold, sorts := st.Stream.LastPacked(), st.g.subs != nil
	unneeded := !sorts && limit == 0 && st.r.filter == nil && st.g.Policy().Expire == 0
	if !st.g.last.Less(cold) || unneeded || st.r.ahead.queued.rows >= maxLookahead && limit == 0 {
		return
	}
	if st.stopsAtMaxValues(limit) {
		st.prefetchValues(st.valuesWanted() + int(limit)) // another reader may come first
		return
	}
	for !st.Exhausted() && st.advance() && st.cursor.ID().Less(cold) {
		matches, cost := st.examine(&st.cursor)
		st.Budget -= max(cost, st.cursor.PackedSize()/bytesFromDisk)
		matches = matches && (!st.g.policy.Queue() || !st.isPending(st.cursor.ID()))
		if sorts || !matches || st.r.expiry(st.cursor.ID()) <= st.Now {
			continue
		}
		if limit == 0 {
			return
		}
		limit--
	}
}

// stopsAtMaxValues reports whether valuesWanted predicts how far a step looks ahead, because the
// step does not empty the sub-queues first.
func (st *Step) stopsAtMaxValues(limit int64) bool {
	if st.MaxValues == 0 || !st.g.Policy().Ordered || st.r.rebuilding() || st.hasTrimmed() {
		return false
	}
	oldest, _ := st.r.ahead.oldest()
	return limit >= 0 && limit <= int64(st.MaxValues) && st.r.expiry(oldest.ID) > st.Now
}

// prefetchValues reads new entries until it has seen n values that have no sub-queue.
func (st *Step) prefetchValues(n int) {
	if n > 0 { // these reads are too short to start read-ahead themselves
		st.Stream.Expect(st.g.last, streams.PackEntries, 1)
	}
	seen := map[uint64]bool{}
	for len(seen) < n && !st.Exhausted() && st.advance() && st.cursor.ID().Less(st.Stream.LastPacked()) {
		matches, cost := st.examine(&st.cursor)
		st.Budget -= cost
		if value := st.g.policy.ValueOf(st.fields); matches && st.mayAccept() && !st.g.subs.has(value) {
			seen[value] = true
		}
	}
}
