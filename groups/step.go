package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// StepBudget is the budget for a few milliseconds of work. The unit is one small entry that a filter rejects.
const StepBudget = 1 << 16

// What work costs. These numbers decide where a step ends, so they are part of the replicated behavior.
const (
	costRow        = 8   // an entry enters or leaves a sub-queue
	costPending    = 16  // a pending entry changes
	costDeadLetter = 64  // a dead letter, and again for each KiB of it
	bytesCompared  = 256 // per unit
	bytesFromDisk  = 16  // per unit
)

// Host is the command for which a Step runs.
type Host interface {
	// Find returns a cursor at an entry, or nil if the stream does not have it.
	Find(streams.ID) *streams.Cursor
	// Send adds an entry to the reply. p is its state before the delivery. Send returns false if the reply is full.
	Send(p Pending, at *streams.Cursor) bool
	// DeadLetter moves a pending entry to the dead-letter stream, or delays it if that fails. It may delete the entry from the stream.
	// It returns the size of the entry in KiB.
	DeadLetter(p Pending, expired bool) (kib int)
}

// Step is a bounded amount of work on a group that has Rules. The caller sets the exported fields, and then calls one method that takes
// the Rules. Deliveries are bounded by the reader, and cost no budget.
type Step struct {
	Stream      *streams.Stream
	Host        Host
	Now, Began  int64 // as in Group.NextDue
	Budget      int   // decreases with the work done
	KeepExpired bool  // Maintain leaves expired and parked entries alone
	Parks       bool  // a read parks the entries that ShouldPark reports
	Attempts    bool  // a timeout is added to the attempts of its job
	Records     bool  // a timeout becomes the error of its job
	Starts      bool  // a history records the type of each job, and the start of its attempt
	// Types names the types of jobs that a read receives, besides the jobs without one. It is ignored if it is
	// empty, with EXCLUSIVE, and before Rules.SortByType.
	Types [][]byte
	// DropsAborted is for canceled jobs that are still in the stream, because they were unreadable.
	DropsAborted bool
	// DropsDeleted is for pending entries that were deleted before RequeueUndelivered reaches them.
	DropsDeleted bool
	// StrictPriorities gives priority 0 to all but the integers from 0 to 255, as release 0.8.0 does.
	StrictPriorities bool
	// MaxValues is the number of deliverable values at which ORDERBY stops looking ahead, or 0 for no limit.
	MaxValues int
	// MaxBacklog is 0 unless memory is scarce. A group with more unsorted entries then looks ahead by only
	// a part of that number; see affordable.
	MaxBacklog int

	r *Rules
	g *Group
	scanner
	removed []streams.ID // the entries that have left the lookahead
	drained bool         // only entries after the group's position are left
	batch   batch
	stint   stint
	sent    candidate // the last entry that this step has delivered
}

// batch is the batch that a read is filling.
type batch struct {
	value uint64
	last  streams.ID
	left  int64 // how many more entries it may take
}

// Reader is a consumer's request for new entries.
type Reader struct {
	Consumer ConsumerID
	Limit    int64 // negative for no limit
	NoAck    bool
}

// candidate is an entry that may be delivered next.
type candidate struct {
	Pending // only the ID is set unless it is in the PEL
	source  source
	class
	retry   bool // it must be delivered alone
	suspect bool // it has the flag suspect
}

type source uint8

const (
	inPEL       source = iota
	inLookahead        // in lookahead.queued
	inStream           // at the scanner's cursor
)

// Exhausted reports whether the step has used up its budget, so that work may be left.
func (st *Step) Exhausted() bool { return st.Budget <= 0 }

func (st *Step) begin(r *Rules) { st.r, st.g = r, r.g }

func (st *Step) finish() {
	st.savePosition()
	if !st.r.ahead.raiseFloor(st.removed) {
		st.Budget = min(st.Budget, 0)
	}
}

// Read delivers entries, and returns their number.
func (st *Step) Read(r *Rules, to Reader) (n int64) {
	st.begin(r)
	st.acquire(to.Consumer)
	limit := r.Allowance(st.Now)
	if to.Limit >= 0 {
		limit = min(limit, to.Limit)
	}
	if limit == 0 || r.standsBy(to.Consumer) {
		return 0
	}
	defer st.finish()
	st.rebuild()
	st.releaseDue()
	st.lookAheadForRead()
	st.planStints(limit)
	for n < limit && st.deliverNext(to) {
		n++
	}
	r.countDeliveries(st.Now, n)
	if n > 0 && r.serial() && st.Now < r.staleReadsUntil {
		r.barrier = st.sent.ID
	}
	st.reportWaiting()
	return n
}

// Maintain does the work that needs no reader: it skips, sorts and expires entries. It returns when it should run again unless the
// stream or the group changes, or math.MaxInt64 for never.
func (st *Step) Maintain(r *Rules) (next int64) {
	st.begin(r)
	if r.Paused(st.Now) {
		r.noteUnserved(st.Now)
		return st.maintainPaused()
	}
	next = math.MaxInt64
	st.rebuild()
	st.deadLetterParked()
	switch s := st.g.subs; {
	case s != nil:
		st.lookAhead(maxLookahead)
		next = s.window.nextExpiry(st.g.policy.KeyRate)
	case r.filter != nil && r.ahead.empty():
		st.nextMatch()
	}
	if st.g.Policy().Expire > 0 && !st.KeepExpired {
		next = min(next, st.expire())
		st.dropExemptions()
	}
	st.finish()
	r.noteUnserved(st.Now)
	if st.Exhausted() {
		return st.Now
	}
	return next
}

// maintainPaused only requeues entries, because a paused group neither skips nor expires any.
func (st *Step) maintainPaused() (next int64) {
	for ; st.r.requeue.running; st.Budget -= costRow {
		switch {
		case st.Exhausted():
			return st.Now
		case st.r.reindex.running:
			st.reindex()
		default:
			st.requeueNext()
		}
	}
	return st.r.pausedUntil
}

// KeepUp sorts new entries into their sub-queues while they are still in memory. It needs no Host.
func (st *Step) KeepUp(r *Rules) {
	st.begin(r)
	if st.g.subs != nil && !r.Paused(st.Now) && !r.rebuilding() && !st.g.last.Less(st.Stream.LastPacked()) {
		st.lookAhead(math.MaxInt)
		st.finish()
	}
}

// sortsRetries reports whether retries compete with other entries, instead of being delivered in the order in which they became due.
func (st *Step) sortsRetries() bool { return st.g.subs != nil || st.g.Policy().Exclusive }

// nextTimer returns the pending entry whose delay or AckWait ends first, and that time.
func (st *Step) nextTimer() (id streams.ID, at int64) {
	at = math.MaxInt64
	if r, ok := st.g.pel.held.min(); ok && unordered(r[0]) < parkedDue {
		id, at = r.id(timeMs), unordered(r[0])
	}
	if r, ok := st.g.pel.byTime.seek(&key{1}); ok {
		if timeout := saturatingAdd(max(unordered(r[0]), st.Began), st.g.Policy().AckWait); timeout < at {
			id, at = r.id(timeMs), timeout
		}
	}
	return id, at
}

// releaseDue releases the entries whose delay or AckWait has ended, if retries are sorted.
func (st *Step) releaseDue() {
	for st.sortsRetries() && !st.Exhausted() {
		id, at := st.nextTimer()
		if at > st.Now {
			return
		}
		p, _ := st.g.Get(id)
		released := p.Released(p.Count)
		if p.Owner != NoOwner {
			st.noteTimeout(p)
			st.r.releaseSuspects(p, st.Now-st.g.policy.AckWait)
			released = st.r.timedOut(p, st.Now)
		}
		if st.isDead(p) {
			st.deadLetter(candidate{Pending: p})
			continue
		}
		st.g.Put(released)
		st.Budget -= costPending
	}
}

func (st *Step) isDead(p Pending) bool {
	return st.g.policy.UsedUp(p.Count) || st.r.expired(p.ID, st.Now)
}

// deliverNext delivers one entry, after it has removed the deleted and the dead entries before it.
func (st *Step) deliverNext(to Reader) bool {
	for {
		c, ok := st.next(to)
		if !ok {
			return false
		}
		if c.source != inStream && st.Stream.Lost(c.ID, streams.PackEntries) {
			if !st.postponeLost(c) {
				return false
			}
			continue
		}
		at := &st.cursor
		if c.source != inStream {
			at = st.Host.Find(c.ID)
		}
		switch {
		case at == nil, st.DropsAborted && st.g.Aborted(c.ID):
			st.drop(c)
		case st.isDead(c.Pending):
			st.deadLetter(c)
		case st.Parks && st.g.ShouldPark(c.Pending):
			st.g.Put(c.Park())
			st.Budget -= costPending
		case st.Host.Send(c.Pending, at):
			st.deliver(c, to)
			st.recordStart(c, to, at)
			return true
		default:
			return false
		}
	}
}

// LostDelay is how long a queue postpones an entry that is due, but unreadable, in ms. It is part of
// the replicated behavior.
const LostDelay = 10_000

// postponeLost delays an unreadable entry, unless it is only a candidate for the rest of a batch.
// A plain group has no delays, so it returns false.
func (st *Step) postponeLost(c candidate) bool {
	switch {
	case !st.g.Policy().Queue():
		return false
	case st.batch.left > 0:
		st.batch.left = 0
	default:
		p := st.enter(c)
		st.noteTimeout(p)
		st.g.Put(p.Held(p.Count, st.Now+LostDelay))
	}
	return true
}

// next returns the entry that the rules select for a reader.
func (st *Step) next(to Reader) (candidate, bool) {
	if c, ok := st.nextOfBatch(); ok {
		return c, st.admits(c, to)
	}
	st.batch.left = 0
	if c, ok := st.nextOfStint(); ok {
		return c, st.admits(c, to)
	}
	st.stint.left = 0

	for !st.Exhausted() {
		if !st.drained {
			if c, ok := st.nextExamined(); ok {
				return c, st.admits(c, to)
			}
		}
		if !st.admits(candidate{source: inStream}, to) {
			break
		}
		if st.g.subs == nil {
			st.drained = true
			return st.nextMatch()
		}
		if !st.lookAhead(st.r.ahead.queued.rows + lookaheadStride) {
			st.drained = true
			break
		}
	}
	return candidate{}, false
}

func (st *Step) nextOfBatch() (c candidate, ok bool) {
	if st.batch.left <= 0 {
		return c, false
	}
	q := st.g.subs.get(st.batch.value)
	c, ok = st.g.subs.head(q)
	continues := ok && !c.retry && st.batch.last.Less(c.ID)
	return c, continues && st.accepts(c.jobType) && !st.g.subs.overRate(q)
}

// nextExamined selects among the pending entries and the lookahead. It modifies nothing.
func (st *Step) nextExamined() (c candidate, ok bool) {
	switch s, policy := st.g.subs, st.g.Policy(); {
	case s != nil:
		q := st.nextInTurn()
		if q == nil {
			return c, false
		}
		return s.head(q)
	case policy.Exclusive:
		c.Pending, ok = st.r.firstUnowned()
		ok = ok && !st.r.overtakes(c.ID)
	case policy.Queue():
		c.Pending, ok = st.g.NextDue(st.Now, st.Began)
	}
	if ok {
		return c, true
	}
	return st.r.ahead.oldest()
}

// admits reports whether the selected entry can be delivered now. If not, no other entry can.
func (st *Step) admits(c candidate, to Reader) bool {
	if c.Due > st.Now && !c.Waits() || st.r.awaitsFlight(c) {
		return false
	}
	if st.r.exclusive() && !st.sent.ID.IsZero() && (c.retry || st.sent.retry) {
		return false // a retry has a read of its own
	}
	return c.Owner != NoOwner || c.source != inPEL && to.NoAck || st.g.Room() > 0
}

func (st *Step) deliver(c candidate, to Reader) {
	how := inItsTurn
	if st.batch.left > 0 {
		how = withinBatch
	} else if st.stint.length > 1 && st.g.subs.hasLane(c.class) {
		how = st.stint.add(c.class)
	} else if !c.retry && c.value != 0 {
		st.batch = batch{value: c.value, left: st.g.Policy().Batch}
	}
	st.batch.last = c.ID
	st.batch.left--
	st.sent = c
	if st.r.isolates(c) {
		st.r.barrier = c.ID
	}
	st.consume(c)
	if c.source == inPEL || !to.NoAck {
		st.noteTimeout(c.Pending)
		st.g.put(c.Redelivered(to.Consumer, st.Now), c.class, how)
		return
	}
	st.r.dequeue(c.ID)
	st.g.changed(c.ID, c.ID)
	if s := st.g.subs; s != nil {
		s.served(c.class, st.Now)
	}
}

// recordStart is called after the delivery of the entry at a cursor.
func (st *Step) recordStart(c candidate, to Reader, at *streams.Cursor) {
	switch {
	case !st.Starts || st.g.Policy().History == 0 || (to.NoAck && c.source != inPEL):
	case st.g.subs.typed():
		st.g.recordStart(c.ID, c.jobType, st.Now)
	default:
		st.fields = at.AppendFields(st.fields[:0])
		RecordStart(st.g, c.ID, st.fields, st.Now)
	}
}

// consume lets the last-delivered ID pass an entry.
func (st *Step) consume(c candidate) {
	switch c.source {
	case inStream:
		st.pass()
	case inLookahead:
		st.removed = append(st.removed, c.ID)
	}
}

// drop removes an entry that is no longer in the stream.
func (st *Step) drop(c candidate) {
	st.Budget -= costPending
	st.batch.left = 0
	st.consume(c)
	if !st.g.Ack(c.ID) {
		st.r.Forget(c.ID)
	}
}

// enter makes an entry pending without delivering it.
func (st *Step) enter(c candidate) Pending {
	st.Budget -= costPending
	if c.source == inPEL {
		return c.Pending
	}
	st.consume(c)
	p := st.g.Enter(c.ID, c.value)
	if st.g.subs.typed() {
		st.g.subs.setType(c.ID, c.jobType)
	}
	return p
}

func (st *Step) deadLetter(c candidate) {
	p := st.enter(c)
	st.savePosition() // the host may delete the entry, which invalidates the cursor
	st.Budget -= costDeadLetter * (1 + st.Host.DeadLetter(p, !st.g.policy.UsedUp(p.Count)))
	st.r.expirable.delete(new(idKey(p.ID))) // if it is still pending, its next delivery tries again
	st.batch.left, st.drained = 0, false
}
