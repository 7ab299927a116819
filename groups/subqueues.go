package groups

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// subqueues sorts a group's entries by their value of ORDERBY, FAIRBY or PRIORITYBY, and selects the sub-queue that delivers next.
// Without Rules it tracks only the pending entries that have an ORDERBY value, and gives no turns.
type subqueues struct {
	g       *Group
	byValue *trees.IntMap[*subqueue] // omits the sub-queues that have no state
	token   *token
	edited  *subqueue // the latest result of edit, while it is in byValue
	lanes   *lanes    // nil unless the group sorts by type
	// generation is increased to empty all queues of IDs at once. queuedBytes is their memory.
	generation  uint32
	queuedBytes int64

	values    table  // ID -> value, flags, type: the pending entries
	unowned   table  // unownedColumn, ID: the pending entries that are released or waiting
	followers table  // value, ID: the pending entries with the flag follower
	turns     table  // turn -> value, type of the lane: the sub-queues and lanes that can deliver
	window    window // deliveries that count against KEYRATE

	nextTurn  uint64
	waiting   int // entries that wait for another one
	blocked   int // entries of the lookahead whose sub-queues cannot deliver
	throttled int // sub-queues with throttledTurn
	// After a change of the limits, the turns of the values from recheckFrom on may be outdated. It is above maxValue otherwise.
	recheckFrom uint64
}

// subqueue is the state of one value, or a lane: the part of a value's deliverable entries that has one
// type. It is shared with a clone, and immutable, unless it has the token of its subqueues.
type subqueue struct {
	owner      *token
	queued     idQueue // its entries in the lookahead, which are not pending
	generation uint32  // queued counts as empty unless this is the current generation

	ready      uint32 // what it has added to jobType.ready; 0 unless its turn is filed
	filedUnder typeID
	jobType    typeID // noType unless it is a lane
	lanes      uint16 // the number of the value's lanes

	value   uint64
	turn    uint64
	unowned uint64 // its pending entries that are released or waiting

	// These are 0 in a lane, because the limits apply to a value.
	inFlight, delayed uint64 // its other pending entries
	recent            uint64 // its deliveries in the window
}

func (q *subqueue) class() class { return class{q.value, q.jobType} }

// valuesType is the last column of subqueues.values.
const valuesType = 4

// subqueueOverhead is the memory used by a sub-queue and its item in the tree.
const subqueueOverhead = int64(unsafe.Sizeof(subqueue{})) + 24

// Flags of a pending entry.
const (
	follower = 1 << iota // it is in flight, and not the first of its batch
	returned             // it was in flight before, so it is delivered alone
	suspect              // with EXCLUSIVE, it was in flight when its consumer failed
)

// maxValue is the highest value. Values have 63 bits, because unownedColumn adds one.
const maxValue = 1<<63 - 1

// A turn is a rank followed by a sequence number, and the lowest turn is served first. Sequence numbers start at firstTurn.
const (
	noTurn        = 0 // the sub-queue is empty, or has its maximum in flight
	throttledTurn = 1 // only KEYRATE holds the sub-queue back
	firstTurn     = 2
	rankShift     = 55
	takeoverRank  = 0 // precedes all priorities
)

func newSubqueues(g *Group) *subqueues {
	byValue := schema{cols: 3, keys: 3}
	return &subqueues{
		g: g, values: newTable(schema{cols: 5, keys: 2}), unowned: newTable(byValue), followers: newTable(byValue),
		byValue: new(trees.IntMap[*subqueue]), token: new(token),
		turns: newTable(schema{cols: 3, keys: 1}), window: newWindow(), nextTurn: firstTurn,
	}
}

func (s *subqueues) tables() [5]*table {
	return [...]*table{&s.values, &s.unowned, &s.followers, &s.turns, &s.window.table}
}

func (s *subqueues) clone(g *Group) *subqueues {
	if s == nil {
		return nil
	}
	c := *s
	c.g, c.byValue, c.lanes = g, trees.CopyIntMap(s.byValue), s.lanes.clone()
	s.token, c.token = new(token), new(token)
	for i, t := range s.tables() {
		*c.tables()[i] = t.clone()
	}
	return &c
}

func (s *subqueues) bytes() (n int64) {
	if s == nil {
		return 0
	}
	for _, t := range s.tables() {
		n += tableOverhead + t.bytes
	}
	return n + s.queuedBytes + s.lanes.bytes() + subqueueOverhead*int64(trees.OfIntMap(s.byValue).Len())
}

func valueKey(value uint64, id streams.ID) key { return key{value, id.Ms, id.Seq} }

// unownedColumn sorts the released entries of a value before its waiting entries.
func unownedColumn(value uint64, waits bool) uint64 {
	if waits {
		return value<<1 | 1
	}
	return value << 1
}

// valueOf returns the value and the flags of a pending entry.
func (s *subqueues) valueOf(id streams.ID) (value, flags uint64, ok bool) {
	r, ok := s.values.get(new(idKey(id)))
	return r[2], r[3], ok
}

// classOf is like valueOf, and also returns the type.
func (s *subqueues) classOf(id streams.ID) (c class, flags uint64, ok bool) {
	r, ok := s.values.get(new(idKey(id)))
	return class{r[2], typeID(r[valuesType])}, r[3], ok
}

// get returns a sub-queue for reading.
func (s *subqueues) get(value uint64) *subqueue {
	if s.edited != nil && s.edited.value == value {
		return s.edited
	}
	if q, ok := trees.OfIntMap(s.byValue).Get(value); ok {
		return q
	}
	return &subqueue{value: value}
}

// has reports whether a value has a sub-queue.
func (s *subqueues) has(value uint64) bool {
	_, ok := trees.OfIntMap(s.byValue).Get(value)
	return ok
}

// edit returns a sub-queue for writing. It is valid until it is passed to schedule.
func (s *subqueues) edit(value uint64) *subqueue {
	q := s.get(value)
	if q.owner != s.token {
		q = s.copyOf(q)
		trees.OfIntMap(s.byValue).Set(value, q)
	}
	s.refresh(q)
	s.edited = q
	return q
}

// copyOf returns a copy that is not shared with a clone.
func (s *subqueues) copyOf(q *subqueue) *subqueue {
	q = new(*q)
	q.owner, q.queued.blocks = s.token, slices.Clone(q.queued.blocks)
	return q
}

// refresh empties a queue of an earlier generation.
func (s *subqueues) refresh(q *subqueue) {
	if q.generation != s.generation {
		q.queued, q.generation = idQueue{}, s.generation
	}
}

// ascend calls fn with the sub-queues from a value on, until it returns false.
func (s *subqueues) ascend(from uint64, fn func(*subqueue) bool) {
	trees.OfIntMap(s.byValue).Ascend(from, func(_ uint64, q *subqueue) bool { return fn(q) })
}

// ascendWithLanes calls fn with all sub-queues and lanes, ordered by class, until it returns false.
func (s *subqueues) ascendWithLanes(fn func(*subqueue) bool) {
	var parts []*subqueue
	s.ascend(0, func(q *subqueue) bool {
		parts = s.withLanes(parts[:0], q)
		return !slices.ContainsFunc(parts, func(part *subqueue) bool { return !fn(part) })
	})
}

// queued returns how many entries of the lookahead a sub-queue has.
func (s *subqueues) queued(q *subqueue) int {
	if q.generation != s.generation {
		return 0
	}
	return q.queued.length
}

// blockedIn returns what a sub-queue contributes to blocked.
func (s *subqueues) blockedIn(q *subqueue) int {
	if q.turn >= firstTurn {
		return 0
	}
	return s.queued(q)
}

// schedule gives a sub-queue or a lane a turn if it can deliver, and otherwise withdraws its turn. It drops
// one that has no state left.
func (s *subqueues) schedule(q *subqueue) {
	if s.g.rules != nil {
		switch allowed := s.allowedTurn(q); {
		case allowed < firstTurn:
			s.setTurn(q, allowed)
		case q.turn < firstTurn:
			s.setTurn(q, s.newTurn(s.rank(q.value)))
		}
		s.file(q)
	}

	switch {
	case !s.empty(q) || q.inFlight+q.delayed+q.recent > 0 || q.lanes > 0:
	case q.jobType != noType:
		s.dropLane(q)
	default:
		trees.OfIntMap(s.byValue).Delete(q.value)
		s.edited = nil
	}
}

// allowedTurn returns noTurn, throttledTurn, or firstTurn if a sub-queue or a lane can deliver.
func (s *subqueues) allowedTurn(q *subqueue) uint64 {
	switch {
	case s.empty(q):
		return noTurn
	case q.jobType != noType:
		return s.limitOf(s.get(q.value))
	}
	return s.limitOf(q)
}

// limitOf is like allowedTurn for the sub-queue of a value, regardless of its entries.
func (s *subqueues) limitOf(q *subqueue) uint64 {
	switch {
	case s.full(q):
		return noTurn
	case s.overRate(q):
		return throttledTurn
	}
	return firstTurn
}

func (s *subqueues) rank(value uint64) uint64 {
	if s.g.policy.Prioritized {
		return 1 + maxPriority - min(value, maxPriority)
	}
	return 1
}

func (s *subqueues) newTurn(rank uint64) uint64 {
	s.nextTurn++
	return rank<<rankShift | (s.nextTurn - 1)
}

func (s *subqueues) setTurn(q *subqueue, turn uint64) {
	switch q.turn {
	case turn:
		return
	case noTurn:
	case throttledTurn:
		s.throttled--
	default:
		s.turns.delete(&key{q.turn})
		s.unfile(q)
	}
	s.blocked -= s.blockedIn(q)
	q.turn = turn
	s.blocked += s.blockedIn(q)
	switch turn {
	case noTurn:
	case throttledTurn:
		s.throttled++
	default:
		s.turns.insert(&row{turn, q.value, uint64(q.jobType)})
	}
}

// full reports whether a sub-queue must wait for its pending entries.
func (s *subqueues) full(q *subqueue) bool {
	if s.ordered(q.value) {
		return q.inFlight+q.delayed > 0
	}
	limit := s.g.policy.KeyLimit
	return limit > 0 && q.inFlight >= uint64(limit)
}

func (s *subqueues) overRate(q *subqueue) bool {
	limit := s.g.policy.KeyRate.Count
	return limit > 0 && q.recent >= uint64(limit)
}

func (s *subqueues) empty(q *subqueue) bool { return q.unowned == 0 && s.queued(q) == 0 }

func (s *subqueues) firstUnowned(q *subqueue) (id streams.ID, waits, ok bool) {
	if q.unowned == 0 {
		return id, false, false
	}
	if q.jobType != noType {
		return s.lanes.firstReleased(q), false, true
	}
	r, ok := s.unowned.seek(&key{unownedColumn(q.value, false)})
	return r.id(1), r[0]&1 == 1, ok
}

// head returns the next entry of a sub-queue: a retry if there is one, and otherwise the oldest entry.
func (s *subqueues) head(q *subqueue) (c candidate, ok bool) {
	if s.empty(q) {
		return c, false
	}
	c.class = q.class()
	id, _, ok := s.firstUnowned(q)
	if ok && s.overtakes(q, id) {
		column := unownedColumn(q.value, true)
		waiting, _ := s.unowned.seek(&key{column})
		id = waiting.id(1)
		ok = waiting[0] == column && !s.overtakes(q, id)
	}
	if !ok {
		c.ID, c.source = firstID(q.queued.blocks[0]), inLookahead
		if s.lanes != nil && s.ordered(q.value) {
			c.class, _ = s.g.rules.ahead.classOf(c.ID)
		}
		return c, true
	}
	c.Pending, _ = s.g.Get(id)
	of, flags, _ := s.classOf(id)
	c.jobType = of.jobType
	c.retry = c.Count > 0 || flags&returned != 0
	c.suspect = flags&suspect != 0
	return c, true
}

// overtakes reports whether an undelivered entry with the same ORDERBY value precedes a pending
// entry, which was then delivered under other settings.
func (s *subqueues) overtakes(q *subqueue, id streams.ID) bool {
	return s.g.rules.isUpgraded() && s.ordered(q.value) && s.queued(q) > 0 && firstID(q.queued.blocks[0]).Less(id)
}

// enqueue adds an entry of the lookahead to its sub-queue, which the caller must schedule.
func (s *subqueues) enqueue(id streams.ID, c class) *subqueue {
	q := s.editLane(c)
	s.queuedBytes -= q.queued.bytes
	s.blocked -= s.blockedIn(q)
	q.queued.insert(id, s.token)
	s.blocked += s.blockedIn(q)
	s.queuedBytes += q.queued.bytes
	return q
}

// dequeue reverses enqueue.
func (s *subqueues) dequeue(id streams.ID, c class) {
	q := s.editLane(c)
	s.queuedBytes -= q.queued.bytes
	s.blocked -= s.blockedIn(q)
	q.queued.remove(id, s.token)
	s.blocked += s.blockedIn(q)
	s.queuedBytes += q.queued.bytes
}

func (s *subqueues) rechecks() bool { return s != nil && s.recheckFrom <= maxValue }

// recheck updates the turn of the next sub-queue after a change of the limits.
func (s *subqueues) recheck() {
	next := uint64(maxValue + 1)
	s.ascend(s.recheckFrom, func(q *subqueue) bool {
		next = q.value
		return false
	})
	s.recheckFrom = min(next, maxValue) + 1
	if next <= maxValue {
		s.scheduleAll(s.edit(next))
	}
}

// promote lets the sub-queue of a pending entry deliver before all that were not promoted earlier.
func (s *subqueues) promote(id streams.ID) {
	c, _, _ := s.classOf(id)
	if s.getLane(c).turn>>rankShift > takeoverRank {
		q := s.editLane(c)
		s.setTurn(q, s.newTurn(takeoverRank))
		s.file(q)
	}
}
