package groups

import (
	"cmp"
	"math"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/streams"
)

const (
	// maxLookahead limits the memory that a new setting spends on an existing backlog, which may be larger than memory. Beyond this
	// many entries the lookahead grows only with XADD, or while no sub-queue can deliver.
	maxLookahead = 10_000_000
	// lookaheadStride is how many entries a read sorts at a time while no sub-queue can deliver.
	lookaheadStride = 1024
	// scarcePart divides Step.MaxBacklog. It is part of the replicated behavior.
	scarcePart = 4
)

// scanner reads the entries after a group's position, Group.last.
type scanner struct {
	cursor  streams.Cursor
	open    bool // the cursor is valid
	matched bool // the cursor is at an entry that matches and was not passed
	fields  [][]byte
	// highest is the highest pending ID when the cursor was opened. It is above the position only after the group was rewound.
	highest streams.ID

	// The entries that were passed since the position was saved.
	first, last streams.ID
	passed      int
}

// advance moves the cursor to the next entry.
func (st *Step) advance() bool {
	if !st.open {
		from, more := st.g.last.Next()
		if !more || st.Stream.LastID().Less(from) {
			return false
		}
		st.cursor, st.open = st.Stream.Range(from, streams.MaxID), true
		st.highest, _ = st.g.MaxPending()
	}
	return st.cursor.Next()
}

// pass moves the position to the entry at the cursor.
func (sc *scanner) pass() {
	sc.last, sc.matched = sc.cursor.ID(), false
	if sc.passed == 0 {
		sc.first = sc.last
	}
	sc.passed++
}

// savePosition updates the group, and closes the cursor.
func (st *Step) savePosition() {
	st.g.Advance(st.Stream, st.first, st.last, st.passed)
	st.open, st.matched, st.passed = false, false, 0
}

// examine loads the fields of an entry and applies the filter. It returns the cost.
func (st *Step) examine(at *streams.Cursor) (matches bool, cost int) {
	if st.r.filter == nil && st.g.subs == nil {
		return true, 1
	}
	st.fields = at.AppendFields(st.fields[:0])
	matches, compared := st.r.filter.Examine(st.fields)
	return matches, 1 + (compared+16*len(st.fields))/bytesCompared + at.PackedSize()/bytesFromDisk
}

// isPending reports whether an entry after the position is pending already.
func (st *Step) isPending(id streams.ID) bool {
	if st.highest.Less(id) {
		return false
	}
	st.Budget -= costRow
	_, pending := st.g.Get(id)
	return pending
}

// nextMatch skips to the next entry that a group without sub-queues delivers.
func (st *Step) nextMatch() (candidate, bool) {
	for !st.matched && !st.Exhausted() && st.advance() {
		matches, cost := st.examine(&st.cursor)
		st.matched = matches && (!st.g.policy.Queue() || !st.isPending(st.cursor.ID()))
		if st.matched {
			break
		}
		if !matches {
			st.g.tally.Skipped++
		}
		st.Budget -= cost
		st.pass()
		if broken.Is(broken.SkipsOneMore) && st.advance() {
			st.pass()
		}
	}
	return candidate{Pending: Pending{ID: st.cursor.ID()}, source: inStream}, st.matched
}

// lookAheadForRead sorts the new entries before a read selects among them. If they are too many, FAIRBY and PRIORITYBY exhaust the
// step, because any selection could be wrong. ORDERBY and types are correct without them.
func (st *Step) lookAheadForRead() {
	switch {
	case st.g.subs == nil || st.Exhausted():
	case !st.g.policy.Fair && !st.g.policy.Prioritized:
		reserve := st.Budget - st.Budget/8
		st.Budget -= reserve
		st.lookAhead(maxLookahead)
		st.Budget += reserve
	default:
		st.lookAhead(maxLookahead)
	}
}

// valuesWanted returns how many more deliverable values MaxValues allows. Blocked values do not
// count, so they never hide a deliverable one, and neither do those of other types. Retries alone do
// not stop the lookahead either, because only sorted entries can expire.
func (st *Step) valuesWanted() int {
	if st.MaxValues == 0 || !st.g.Policy().Ordered {
		return math.MaxInt
	}
	return st.MaxValues - min(st.acceptedTurns(), st.r.ahead.queued.rows)
}

// wantsValues reports whether valuesWanted is positive. It usually need not count the reader's types.
func (st *Step) wantsValues() bool {
	return st.g.subs.turns.rows < st.MaxValues || st.valuesWanted() > 0
}

// AwaitsMemory reports whether the group has more entries to sort than a Step.MaxBacklog allows. A
// group that keeps up with XADD does not. It reads no cold entries.
func (r *Rules) AwaitsMemory(s *streams.Stream, maxBacklog int) bool {
	sorts := r != nil && r.g.subs != nil
	return maxBacklog > 0 && sorts && s.MaxPartAfter(r.g.last).Entries > uint64(maxBacklog)
}

// affordable returns the number of entries up to which memory lets the lookahead grow.
func (st *Step) affordable() int {
	if st.r.AwaitsMemory(st.Stream, st.MaxBacklog) {
		return max(st.MaxBacklog/scarcePart, 1)
	}
	return math.MaxInt
}

// lookAhead sorts new entries until the lookahead has limit entries, or enough values. It returns false if it has examined none.
func (st *Step) lookAhead(limit int) bool {
	ahead := &st.r.ahead
	if ahead.empty() {
		ahead.floor = st.g.last
	}
	limit = min(limit, st.affordable())
	run := skippedRun{previous: st.g.last}
	for ahead.queued.rows < limit && st.wantsValues() && !st.Exhausted() && st.advance() {
		st.sort(&st.cursor, &run)
		st.pass()
	}
	run.end(ahead, streams.MinID)
	any := st.passed > 0
	st.savePosition()
	return any
}

// skippedRun collects consecutive entries that the filter rejects.
type skippedRun struct{ previous, first, last streams.ID }

// end records the run, if it has entries. The next run begins after the entry next.
func (r *skippedRun) end(in *lookahead, next streams.ID) {
	if !r.first.IsZero() {
		in.skip(r.previous, r.first, r.last)
	}
	*r = skippedRun{previous: next}
}

// sort adds an entry to the lookahead.
func (st *Step) sort(at *streams.Cursor, run *skippedRun) {
	id := at.ID()
	matches, cost := st.examine(at)
	st.Budget -= cost
	if !matches {
		st.g.tally.Skipped++
		run.first, run.last = cmp.Or(run.first, id), id
		return
	}
	run.end(&st.r.ahead, id)
	if st.isPending(id) {
		return
	}
	value, size := st.g.Policy().valueOf(st.fields, st.StrictPriorities)
	st.Budget -= costRow + size/bytesFromDisk
	of := class{value, st.typeOfExamined()}
	st.r.addQueued(id, of)
	if s := st.g.subs; s != nil {
		s.schedule(s.enqueue(id, of))
	}
}

// rebuild continues the work that changes of the settings, trims and time have left. It finishes unless the step is exhausted.
func (st *Step) rebuild() {
	for s := st.g.subs; !st.Exhausted(); st.Budget -= costRow {
		switch {
		case s.rechecks():
			s.recheck()
		case st.r.reindex.running:
			st.reindex()
		case st.r.ahead.resort.running:
			st.resort()
		case st.r.requeue.running:
			st.requeueNext()
		case st.hasTrimmed():
			c, _ := st.r.ahead.oldest()
			st.drop(c)
		case st.dropTrimmedRetry():
		case s == nil || !s.slideWindow(st.Now):
			return
		}
	}
}

func (st *Step) hasTrimmed() bool {
	c, ok := st.r.ahead.oldest()
	return ok && st.isTrimmed(c.ID)
}

func (st *Step) isTrimmed(id streams.ID) bool {
	return st.Stream.Len() == 0 || id.Less(st.Stream.FirstID())
}

// reindex indexes the next pending entry.
func (st *Step) reindex() {
	next, ok := st.g.pel.byID.seek(new(idKey(st.r.reindex.from)))
	if !ok {
		st.r.reindex = rebuild{}
		return
	}
	p, s := next.pending(), st.g.subs
	st.r.reindex.pass(p.ID)
	st.r.indexExpiry(p)
	if s == nil {
		return
	}

	of, _, known := s.classOf(p.ID)
	if known && (of.value != 0 || !st.r.requeue.running) {
		if s.typed() && of.jobType == noType && st.examinePending(p.ID) {
			s.setType(p.ID, st.typeOfExamined())
		}
		return
	}

	s.removed(p) // before Upgrade, it may have been indexed without its value
	if at := st.findReadable(p.ID); at != nil && (st.r.upgraded || !st.g.policy.Ordered) {
		_, cost := st.examine(at)
		st.Budget -= cost
		of.value, _ = st.g.policy.valueOf(st.fields, st.StrictPriorities)
		of.jobType = st.typeOfExamined()
	}
	s.inserted(p, of, noDelivery)
}

// examinePending loads the fields of a pending entry. It returns false if that is deleted or unreadable.
func (st *Step) examinePending(id streams.ID) bool {
	at := st.findReadable(id)
	if at != nil {
		_, cost := st.examine(at)
		st.Budget -= cost
	}
	return at != nil
}

// findReadable is like Host.Find, but returns nil for an entry that is known to be unreadable.
func (st *Step) findReadable(id streams.ID) *streams.Cursor {
	if st.Stream.Lost(id, streams.PackEntries) {
		return nil
	}
	return st.Host.Find(id)
}

// resort examines the next row of the lookahead again.
func (st *Step) resort() {
	ahead := &st.r.ahead
	first, last, isRun, ok := ahead.next(ahead.resort.from)
	if !ok {
		ahead.resort = rebuild{}
		return
	}
	st.g.changed(first, last)
	st.r.removeQueued(last)
	ahead.skipped.delete(new(idKey(last)))
	st.highest, _ = st.g.MaxPending()
	st.Budget -= costRow
	var run skippedRun
	defer run.end(ahead, streams.MinID)
	for at := st.Stream.Range(first, last); at.Next(); {
		if isRun {
			st.g.tally.Skipped -= min(st.g.tally.Skipped, 1)
		}
		st.sort(&at, &run)
		if st.Exhausted() && at.ID() != last {
			ahead.resort.pass(at.ID())
			ahead.skip(streams.MinID, ahead.resort.from, last)
			return
		}
	}
	ahead.resort.pass(last)
}
