package groups

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// class determines the sub-queue of an entry. Its type is noType unless the group sorts by type.
type class struct {
	value   uint64
	jobType typeID
}

// lanes is the state that subqueues needs to deliver by type; see "Delivery by type" in doc.go.
type lanes struct {
	byClass *trees.Tree[laneItem]
	edited  *subqueue // the latest result of editLane, while it is in byClass

	released table // laneColumn, ID -> value: the unowned entries of the lanes that can be delivered
	turns    table // type, turn -> value: subqueues.turns, by the type under which each is filed
}

type laneItem struct {
	class
	lane *subqueue
}

func newLanes() *lanes {
	less := func(a, b laneItem) bool { return a.value < b.value || (a.value == b.value && a.jobType < b.jobType) }
	return &lanes{byClass: trees.New(less), released: newTable(schema{cols: 4, keys: 3}), turns: newTable(schema{cols: 3, keys: 2})}
}

func (l *lanes) clone() *lanes {
	if l == nil {
		return nil
	}
	return &lanes{trees.Copy(l.byClass), l.edited, l.released.clone(), l.turns.clone()}
}

func (l *lanes) bytes() int64 {
	if l == nil {
		return 0
	}
	return 2*tableOverhead + l.released.bytes + l.turns.bytes + subqueueOverhead*int64(trees.Of(l.byClass).Len())
}

// SortsByType reports whether reads can select the group's jobs by their types.
func SortsByType(g *Group) bool { return g.subs.typed() }

func (s *subqueues) typed() bool { return s != nil && s.lanes != nil }

// HasSubqueues reports whether the group sorts its entries, by a value or by type.
func HasSubqueues(g *Group) bool { return g.subs != nil }

// NeedsSortingByType reports whether SortByType must precede a read with Step.Types.
func NeedsSortingByType(g *Group) bool {
	return !g.subs.typed() && g.Policy().Queue() && !g.Policy().Exclusive
}

// SortByType prepares the group for reads with Step.Types. The Rules must be upgraded. Later steps sort
// the existing jobs again, and their batches and limits stay intact.
func (r *Rules) SortByType() {
	if r.g.subs == nil {
		r.g.subs = newSubqueues(r.g)
	}
	r.g.subs.lanes = newLanes()
	r.g.editTypes()

	r.resortQueued()
	r.reindex.restart()
}

// hasLane reports whether the entries of a class are in a lane, and not in the sub-queue of their value.
func (s *subqueues) hasLane(c class) bool { return c.jobType != noType && !s.ordered(c.value) }

// getLane returns the sub-queue or the lane of a class for reading.
func (s *subqueues) getLane(c class) *subqueue {
	if !s.hasLane(c) {
		return s.get(c.value)
	}
	if last := s.lanes.edited; last != nil && last.class() == c {
		return last
	}
	if item, ok := trees.Of(s.lanes.byClass).Get(laneItem{class: c}); ok {
		return item.lane
	}
	return &subqueue{value: c.value, jobType: c.jobType}
}

// editLane is like edit for the sub-queue or the lane of a class.
func (s *subqueues) editLane(c class) *subqueue {
	if !s.hasLane(c) {
		return s.edit(c.value)
	}

	lane := s.getLane(c)
	if lane.owner == nil {
		s.edit(c.value).lanes++
	}
	if lane.owner != s.token {
		lane = s.copyOf(lane)
		trees.Of(s.lanes.byClass).Set(laneItem{c, lane})
	}
	s.refresh(lane)
	s.lanes.edited = lane
	return lane
}

// dropLane removes an empty lane. The caller must schedule the sub-queue of its value.
func (s *subqueues) dropLane(lane *subqueue) {
	trees.Of(s.lanes.byClass).Delete(laneItem{class: lane.class()})
	s.lanes.edited = nil
	s.edit(lane.value).lanes--
}

// withLanes appends the sub-queue of a value, and then its lanes.
func (s *subqueues) withLanes(to []*subqueue, q *subqueue) []*subqueue {
	to = append(to, q)
	if q.lanes == 0 {
		return to
	}
	trees.Of(s.lanes.byClass).Ascend(laneItem{class: class{value: q.value}}, func(item laneItem) bool {
		if item.value == q.value {
			to = append(to, item.lane)
		}
		return item.value == q.value
	})
	return to
}

// scheduleAll schedules the sub-queue of a value and its lanes. Those that need a turn get it in the order
// of their next entries. In a fixed order, one type would take every delivery that KEYLIMIT allows.
func (s *subqueues) scheduleAll(q *subqueue) {
	if q.lanes == 0 {
		s.schedule(q)
		return
	}

	type waiting struct {
		class
		next streams.ID
	}
	var order []waiting
	for _, lane := range s.withLanes(make([]*subqueue, 0, 8), q) {
		head, _ := s.head(lane)
		order = append(order, waiting{lane.class(), head.ID})
	}
	slices.SortFunc(order, func(a, b waiting) int { return cmp.Or(a.next.Compare(b.next), cmp.Compare(a.jobType, b.jobType)) })

	for _, w := range order {
		s.schedule(s.editLane(w.class))
	}
	s.schedule(s.edit(q.value)) // it may have lost its last lane
}

// laneColumn is the first column of lanes.released. It omits some bits of the value, so lanes can share it.
func laneColumn(lane *subqueue) uint64 { return lane.value<<16 | uint64(lane.jobType) }

// firstReleased returns the oldest unowned entry of a lane that has one.
func (l *lanes) firstReleased(lane *subqueue) (id streams.ID) {
	l.released.ascend(key{laneColumn(lane)}, func(r *row) bool {
		id = r.id(1)
		return r[3] != lane.value
	})
	return id
}

// offer returns the type of a sub-queue's next entry, and how many entries it could deliver at once.
func (s *subqueues) offer(q *subqueue) (jobType typeID, ready uint32) {
	if s.ordered(q.value) {
		head, _ := s.head(q)
		return head.jobType, 1
	}
	n := min(q.unowned+uint64(s.queued(q)), math.MaxInt32)
	if limit := s.g.policy.KeyLimit; limit > 0 {
		n = min(n, uint64(limit))
	}
	return q.jobType, uint32(n)
}

// file lists the turn of a sub-queue, if it has one, under the type of its next entry.
func (s *subqueues) file(q *subqueue) {
	if s.lanes == nil || q.turn < firstTurn || s.empty(q) {
		return
	}

	jobType, ready := s.offer(q)
	if jobType != q.filedUnder {
		s.unfile(q)
	}
	t := s.g.editType(jobType)
	if q.ready == 0 {
		s.lanes.turns.insert(&row{uint64(jobType), q.turn, q.value})
		t.turns++
	}
	t.ready += int(ready) - int(q.ready)
	q.filedUnder, q.ready = jobType, ready
}

// unfile reverses file.
func (s *subqueues) unfile(q *subqueue) {
	if q.ready == 0 {
		return
	}

	s.lanes.turns.delete(&key{uint64(q.filedUnder), q.turn})
	t := s.g.editType(q.filedUnder)
	t.ready -= int(q.ready)
	t.turns--
	if t.turns == 0 {
		t.unservedSince = 0
	}
	q.filedUnder, q.ready = noType, 0
}

// setType changes the type of a pending entry.
func (s *subqueues) setType(id streams.ID, to typeID) {
	from, flags, ok := s.classOf(id)
	if !ok || from.jobType == to {
		return
	}

	p, _ := s.g.Get(id)
	c := s.begin(from)
	s.subtract(&c, p, flags)
	if c.lane != nil && c.lane != c.q {
		s.schedule(c.lane)
	}

	c.jobType, c.lane = to, nil
	s.add(&c, p, flags)
	s.end(&c)
}

// NoteType is called with the fields of an entry that Enter has made pending.
func NoteType(g *Group, id streams.ID, entry [][]byte) {
	if g.subs.typed() {
		g.subs.setType(id, g.intern(TypeOf(entry)))
	}
}

// Typed returns the pending entries in [from, to] that only the readers of their types receive.
func (r *Rules) Typed(from, to streams.ID) (ids []streams.ID) {
	if r == nil || !r.g.subs.typed() {
		return nil
	}
	r.g.subs.values.ascend(idKey(from), func(at *row) bool {
		if to.Less(at.id(0)) {
			return false
		}
		if typeID(at[valuesType]) != noType {
			ids = append(ids, at.id(0))
		}
		return true
	})
	return ids
}

// ForgetType is for a pending entry that was deleted from the stream. Any reader can then drop it, so it
// does not block its ORDERBY value while its type has no readers.
func (r *Rules) ForgetType(id streams.ID) { r.g.subs.setType(id, noType) }
