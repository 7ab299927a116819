package groups

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/streams"
)

// Rules is the state of a group's delivery rules, which decide which entries it delivers, when, and to whom. A group that has Rules
// delivers through a Step. The methods that only report something accept a nil receiver.
type Rules struct {
	g      *Group
	filter *filter.Filter // the compiled Policy.Filter
	ahead  lookahead
	window window // deliveries that count against RATE

	expirable table // the IDs of the unowned pending entries to which EXPIRE applies
	redriven  table // the IDs that are exempt from EXPIRE
	// After a change of the settings, reindex adds the pending entries to their sub-queues and to expirable.
	reindex  rebuild
	requeue  rebuild // see RequeueUndelivered
	upgraded bool    // see Upgrade

	pausedUntil     int64
	owner           ConsumerID // with EXCLUSIVE
	renewed         int64      // when the owner last renewed its ownership
	barrier         streams.ID // with EXCLUSIVE, nothing is delivered while this entry is in flight
	staleReadsUntil int64      // see Reconnected
}

// Rules returns the state of the group's delivery rules, or nil if it has none.
func (g *Group) Rules() *Rules { return g.rules }

// EnableRules returns the group's Rules, and creates them if necessary. SetPolicy does the same for every rule except ORDERBY, which
// also works without them, as in version 0.3.0.
func (g *Group) EnableRules() *Rules {
	if g.rules == nil {
		ids := schema{cols: 2, keys: 2}
		g.rules = &Rules{g: g, ahead: newLookahead(), window: newWindow(), expirable: newTable(ids), redriven: newTable(ids)}
		g.rules.reindex.running = g.subs != nil
	}
	return g.rules
}

// DropIfUnused removes the Rules from their group if it has no rule, is not paused, and has no work left for steps.
func (r *Rules) DropIfUnused(now int64) (dropped bool) {
	if r == nil || r.g.subs != nil || r.g.Policy().NeedsRules() || r.Paused(now) || !r.ahead.empty() || r.requeue.running || r.g.AwaitsDeadLetters() {
		return false
	}
	r.g.rules = nil
	return true
}

func (r *Rules) tables() [5]*table {
	return [...]*table{&r.ahead.queued, &r.ahead.skipped, &r.window.table, &r.expirable, &r.redriven}
}

func (r *Rules) clone(g *Group) *Rules {
	if r == nil {
		return nil
	}
	c := *r
	c.g = g
	for i, t := range r.tables() {
		*c.tables()[i] = t.clone()
	}
	return &c
}

func (r *Rules) bytes() (n int64) {
	if r == nil {
		return 0
	}
	for _, t := range r.tables() {
		n += tableOverhead + t.bytes
	}
	return n
}

// reconfigure adapts the state to a new policy. sorted is true if the sub-queues were replaced. Later steps
// do the work that depends on the size of the backlog.
func (r *Rules) reconfigure(was *Policy, sorted bool) {
	p := r.g.Policy()
	r.filter, _ = filter.Decode(p.Filter)
	if sorted || p.Filter != was.Filter {
		r.resortQueued()
	}
	if sorted && r.g.subs != nil || p.Expire > 0 && was.Expire == 0 {
		r.reindex.restart()
	}
	if s := r.g.subs; s != nil && (p.KeyLimit != was.KeyLimit || p.KeyRate != was.KeyRate) {
		s.recheckFrom = 0
	}
	if p.Expire == 0 {
		r.expirable.clear()
		r.redriven.clear()
	}
	if p.Rate.Count == 0 {
		r.window.clear()
	}
	if !p.Exclusive {
		r.owner = NoOwner
	}
}

// resortQueued makes later steps examine the entries of the lookahead again.
func (r *Rules) resortQueued() {
	r.ahead.resort = rebuild{running: !r.ahead.empty()}
	r.clearQueued()
}

// clearQueued removes the entries of the lookahead from their sub-queues.
func (r *Rules) clearQueued() {
	if s := r.g.subs; s != nil {
		s.generation++
		s.queuedBytes, s.blocked, s.recheckFrom = 0, 0, 0
	}
}

// rebuilding reports whether steps must finish a change of the settings before the group delivers again.
func (r *Rules) rebuilding() bool {
	return r.reindex.running || r.requeue.running || r.ahead.resort.running || r.g.subs.rechecks()
}

// addQueued adds a row to the lookahead, but to no sub-queue.
func (r *Rules) addQueued(id streams.ID, c class) {
	r.ahead.queued.insert(&row{id.Ms, id.Seq, c.value, uint64(c.jobType)})
	if c.jobType != noType {
		r.g.editType(c.jobType).queued++
	}
}

// removeQueued reverses addQueued.
func (r *Rules) removeQueued(id streams.ID) (class, bool) {
	old, ok := r.ahead.queued.delete(new(idKey(id)))
	c := classOfQueued(&old)
	if ok && c.jobType != noType {
		r.g.editType(c.jobType).queued--
	}
	return c, ok
}

// dequeue removes an entry from the lookahead. The caller must schedule its class.
func (r *Rules) dequeue(id streams.ID) (c class, ok bool) {
	if r.ahead.queued.rows == 0 {
		return c, false
	}
	c, ok = r.removeQueued(id)
	if r.ahead.resort.awaits(id) {
		return class{value: c.value}, ok // the group may no longer sort by type
	}
	if ok && r.g.subs != nil {
		r.g.subs.dequeue(id, c)
	}
	return c, ok
}

// Forget removes an entry that was deleted from the stream from the lookahead.
func (r *Rules) Forget(id streams.ID) {
	c, ok := r.dequeue(id)
	if s := r.g.subs; ok && s != nil {
		s.reschedule(c)
	}
}

// Queued returns the entries of the lookahead in [from, to].
func (r *Rules) Queued(from, to streams.ID) (ids []streams.ID) {
	if r == nil || r.ahead.queued.rows == 0 {
		return nil
	}
	r.ahead.queued.ascend(idKey(from), func(at *row) bool {
		if to.Less(at.id(0)) {
			return false
		}
		ids = append(ids, at.id(0))
		return true
	})
	return ids
}

// Examined reports whether the group has looked ahead beyond an ID.
func (r *Rules) Examined(id streams.ID) bool { return r != nil && id.Less(r.g.last) }

// LastExamined returns the ID after which a group has neither delivered nor examined an entry.
func LastExamined(g *Group) streams.ID { return g.last }

// Done reports whether the group has delivered an entry ahead of its last-delivered ID, or has made it pending.
func (r *Rules) Done(id streams.ID) bool { return r != nil && !r.g.last.Less(id) && !r.ahead.has(id) }

// AllDone reports whether Done is true for every entry in [from, to].
func (r *Rules) AllDone(from, to streams.ID) bool {
	if r == nil || r.g.last.Less(to) {
		return false
	}
	next, _, _, some := r.ahead.next(from)
	return !some || to.Less(next)
}

// MaySkip reports whether Skip may be called.
func (r *Rules) MaySkip(now int64) bool {
	return r.filter != nil && r.g.subs == nil && r.ahead.empty() && !r.Paused(now)
}

// Skip passes the n entries from first to last, which follow the last-delivered ID and do not match the filter.
func (r *Rules) Skip(s *streams.Stream, first, last streams.ID, n int) {
	r.g.Advance(s, first, last, n)
	r.g.tally.Skipped += uint64(n)
}

// Pause stops deliveries until the given time, or for ever if it is math.MaxInt64. A time that has passed resumes them.
func (r *Rules) Pause(until int64) { r.pausedUntil = until }

// PausedUntil returns when the latest pause ends or has ended, or 0.
func (r *Rules) PausedUntil() int64 {
	if r == nil {
		return 0
	}
	return r.pausedUntil
}

// Paused reports whether the group is paused.
func (r *Rules) Paused(now int64) bool { return r != nil && now < r.pausedUntil }

// Allowance returns how many deliveries a pause and RATE allow at now.
func (r *Rules) Allowance(now int64) int64 {
	switch {
	case r == nil:
		return math.MaxInt64
	case r.Paused(now):
		return 0
	}
	n, _ := r.window.allowance(r.g.Policy().Rate, now)
	return n
}

// countDeliveries counts n deliveries against RATE.
func (r *Rules) countDeliveries(now, n int64) {
	rate := r.g.Policy().Rate
	if rate.Count == 0 || n == 0 {
		return
	}
	for r.window.nextExpiry(rate) <= now {
		r.window.pop(rate, now)
	}
	r.window.add(rate, now, 0, uint64(n))
}

// AbandonBatch releases the entries that follow an entry in its batch. It must be called before an entry that has failed leaves the PEL.
func (r *Rules) AbandonBatch(failed Pending) {
	if r != nil && failed.Owner != NoOwner {
		r.g.subs.releaseBatch(failed.ID)
		r.releaseLater(failed)
	}
}
