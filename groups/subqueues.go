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
	// generation is increased to empty all queues of IDs at once. queuedBytes is their memory.
	generation  uint64
	queuedBytes int64

	values    table  // ID -> value, flags: the pending entries
	unowned   table  // unownedColumn, ID: the pending entries that are released or waiting
	followers table  // value, ID: the pending entries with the flag follower
	turns     table  // turn -> value: the sub-queues that can deliver
	window    window // deliveries that count against KEYRATE

	nextTurn  uint64
	waiting   int // entries that wait for another one
	blocked   int // entries of the lookahead whose sub-queues cannot deliver
	throttled int // sub-queues with throttledTurn
	// After a change of the limits, the turns of the values from recheckFrom on may be outdated. It is above maxValue otherwise.
	recheckFrom uint64
}

// subqueue is the state of one value. It is shared with a clone, and immutable, unless it has the token of its subqueues.
type subqueue struct {
	owner      *token
	queued     idQueue // its entries in the lookahead, which are not pending
	generation uint64  // queued counts as empty unless this is the current generation

	value                      uint64
	turn                       uint64
	inFlight, delayed, unowned uint64 // its pending entries
	recent                     uint64 // its deliveries in the window
}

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
		g: g, values: newTable(schema{cols: 4, keys: 2}), unowned: newTable(byValue), followers: newTable(byValue),
		byValue: new(trees.IntMap[*subqueue]), token: new(token),
		turns: newTable(schema{cols: 2, keys: 1}), window: newWindow(), nextTurn: firstTurn,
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
	c.g, c.byValue = g, trees.CopyIntMap(s.byValue)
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
	return n + s.queuedBytes + subqueueOverhead*int64(trees.OfIntMap(s.byValue).Len())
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
		q = new(*q)
		q.owner, q.queued.blocks = s.token, slices.Clone(q.queued.blocks)
		trees.OfIntMap(s.byValue).Set(value, q)
	}
	if q.generation != s.generation {
		q.queued, q.generation = idQueue{}, s.generation
	}
	s.edited = q
	return q
}

// ascend calls fn with the sub-queues from a value on, until it returns false.
func (s *subqueues) ascend(from uint64, fn func(*subqueue) bool) {
	trees.OfIntMap(s.byValue).Ascend(from, func(_ uint64, q *subqueue) bool { return fn(q) })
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

// schedule gives a sub-queue a turn if it can deliver, and otherwise withdraws its turn. It drops a sub-queue that has no state left.
func (s *subqueues) schedule(q *subqueue) {
	switch {
	case s.g.rules == nil:
	case s.full(q) || s.empty(q):
		s.setTurn(q, noTurn)
	case s.overRate(q):
		s.setTurn(q, throttledTurn)
	case q.turn < firstTurn:
		s.setTurn(q, s.newTurn(s.rank(q.value)))
	}
	if s.empty(q) && q.inFlight+q.delayed+q.recent == 0 {
		trees.OfIntMap(s.byValue).Delete(q.value)
		s.edited = nil
	}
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
	}
	s.blocked -= s.blockedIn(q)
	q.turn = turn
	s.blocked += s.blockedIn(q)
	switch turn {
	case noTurn:
	case throttledTurn:
		s.throttled++
	default:
		s.turns.insert(&row{turn, q.value})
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
	r, ok := s.unowned.seek(&key{unownedColumn(q.value, false)})
	return r.id(1), r[0]&1 == 1, ok
}

// head returns the next entry of a sub-queue: a retry if there is one, and otherwise the oldest entry.
func (s *subqueues) head(q *subqueue) (c candidate, ok bool) {
	if s.empty(q) {
		return c, false
	}
	c.value = q.value
	id, _, ok := s.firstUnowned(q)
	if ok && s.overtakes(q, id) {
		column := unownedColumn(q.value, true)
		waiting, _ := s.unowned.seek(&key{column})
		id = waiting.id(1)
		ok = waiting[0] == column && !s.overtakes(q, id)
	}
	if !ok {
		c.ID, c.source = firstID(q.queued.blocks[0]), inLookahead
		return c, true
	}
	c.Pending, _ = s.g.Get(id)
	_, flags, _ := s.valueOf(id)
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
func (s *subqueues) enqueue(id streams.ID, value uint64) *subqueue {
	q := s.edit(value)
	s.queuedBytes -= q.queued.bytes
	s.blocked -= s.blockedIn(q)
	q.queued.insert(id, s.token)
	s.blocked += s.blockedIn(q)
	s.queuedBytes += q.queued.bytes
	return q
}

// dequeue reverses enqueue.
func (s *subqueues) dequeue(id streams.ID, value uint64) {
	q := s.edit(value)
	s.queuedBytes -= q.queued.bytes
	s.blocked -= s.blockedIn(q)
	q.queued.remove(id, s.token)
	s.blocked += s.blockedIn(q)
	s.queuedBytes += q.queued.bytes
}

// add records a pending entry in its sub-queue.
func (s *subqueues) add(q *subqueue, p Pending, flags uint64) {
	s.values.insert(&row{p.ID.Ms, p.ID.Seq, q.value, flags})
	if flags&follower != 0 {
		s.followers.insert(&row{q.value, p.ID.Ms, p.ID.Seq})
	}
	switch {
	case p.Owner != NoOwner:
		q.inFlight++
	case p.Parked():
	case p.Due != 0 && !p.Waits():
		q.delayed++
	default:
		q.unowned++
		s.unowned.insert(&row{unownedColumn(q.value, p.Waits()), p.ID.Ms, p.ID.Seq})
	}
	if p.Waits() {
		s.waiting++
	}
}

// subtract reverses add, except for the entry's row in values.
func (s *subqueues) subtract(q *subqueue, p Pending, flags uint64) {
	if flags&follower != 0 {
		s.followers.delete(new(valueKey(q.value, p.ID)))
	}
	switch {
	case p.Owner != NoOwner:
		q.inFlight--
	case p.Parked():
	case p.Due != 0 && !p.Waits():
		q.delayed--
	default:
		q.unowned--
		s.unowned.delete(new(valueKey(unownedColumn(q.value, p.Waits()), p.ID)))
	}
	if p.Waits() {
		s.waiting--
	}
}

// inserted is called after an entry has become pending.
func (s *subqueues) inserted(p Pending, value uint64, how delivery) {
	if value == 0 && s.g.rules == nil {
		return
	}
	q := s.edit(value)
	s.add(q, p, s.serve(q, how, p.Time))
	s.schedule(q)
}

// replaced is called after a pending entry has changed.
func (s *subqueues) replaced(old, p Pending, how delivery) {
	value, flags, ok := s.valueOf(p.ID)
	if !ok {
		return
	}
	q := s.edit(value)
	s.subtract(q, old, flags)
	givenBack := old.Owner != NoOwner && p.Owner == NoOwner && s.g.rules != nil
	if givenBack {
		flags = returned
	}
	s.add(q, p, flags|s.serve(q, how, p.Time))
	s.schedule(q)
	if givenBack {
		s.releaseBatch(p.ID)
	}
	if p.Parked() {
		s.releaseNext(s.get(value))
	}
}

// removed is called after an entry has left the PEL.
func (s *subqueues) removed(old Pending) {
	r, ok := s.values.delete(new(idKey(old.ID)))
	if !ok {
		return
	}
	q := s.edit(r[2])
	s.subtract(q, old, r[3])
	s.schedule(q)
	s.releaseNext(q)
}

// delivery is the reason for a change of a pending entry.
type delivery uint8

const (
	noDelivery  delivery = iota // the change uses no turn, and counts against no limit
	inItsTurn                   // the entry is delivered alone, or as the first of a batch
	withinBatch                 // the entry follows another one in a batch
)

// serve ends the turn of a sub-queue that delivers an entry, and counts the delivery. It returns the entry's new flags.
func (s *subqueues) serve(q *subqueue, how delivery, now int64) (flags uint64) {
	if how == noDelivery {
		return 0
	}
	s.setTurn(q, noTurn)
	if rate := s.g.policy.KeyRate; rate.Count > 0 {
		s.window.add(rate, now, q.value, 1)
		q.recent++
	}
	if how == withinBatch {
		return follower
	}
	return 0
}

// served is like serve, for a delivery that has not passed through inserted or replaced.
func (s *subqueues) served(value uint64, now int64) {
	q := s.edit(value)
	s.serve(q, inItsTurn, now)
	s.schedule(q)
}

// slideWindow removes one bucket that has left the window of KEYRATE. It returns false if there is none.
func (s *subqueues) slideWindow(now int64) bool {
	value, n, ok := s.window.pop(s.g.policy.KeyRate, now)
	if ok {
		q := s.edit(value)
		q.recent -= n
		s.schedule(q)
	}
	return ok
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
		s.schedule(s.edit(next))
	}
}

// promote lets the sub-queue of a pending entry deliver before all that were not promoted earlier.
func (s *subqueues) promote(id streams.ID) {
	value, _, _ := s.valueOf(id)
	if s.get(value).turn>>rankShift > takeoverRank {
		s.setTurn(s.edit(value), s.newTurn(takeoverRank))
	}
}
