package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// selective reports whether the step selects jobs by Types.
func (st *Step) selective() bool {
	return len(st.Types) > 0 && st.g.subs.typed() && !st.g.policy.Exclusive
}

// accepts reports whether the reader receives the jobs of a type.
func (st *Step) accepts(id typeID) bool {
	if id == noType || !st.selective() {
		return true
	}
	name := st.g.types.nameOf(id)
	for _, wanted := range st.Types {
		if string(wanted) == name {
			return true
		}
	}
	return false
}

// mayAccept is like accepts for the entry that examine has loaded, and that is not sorted yet.
func (st *Step) mayAccept() bool {
	if !st.selective() {
		return true
	}
	name := TypeOf(st.fields)
	if id := st.g.types.find(name); id != noType {
		return st.accepts(id)
	}
	for _, wanted := range st.Types {
		if string(wanted) == string(name) {
			return true
		}
	}
	return len(name) == 0 || st.g.types.len() == maxTypes
}

// acceptedTypes yields the types that a selective step accepts, and under which a turn is filed.
func (st *Step) acceptedTypes(yield func(typeID) bool) {
	types := st.g.types
	if types.byID[noType].turns > 0 && !yield(noType) {
		return
	}
	for _, name := range st.Types {
		if id := types.find(name); id != noType && types.byID[id].turns > 0 && !yield(id) {
			return
		}
	}
}

// nextInTurn returns the sub-queue or the lane that has the lowest turn among the reader's types, or nil.
func (st *Step) nextInTurn() *subqueue {
	s := st.g.subs
	first, ok := s.turns.min()
	if !ok {
		return nil
	}
	if q := s.getLane(class{first[1], typeID(first[2])}); st.accepts(q.filedUnder) {
		return q
	}

	lowest := row{1: math.MaxUint64}
	for id := range st.acceptedTypes {
		if r, _ := s.lanes.turns.seek(&key{uint64(id)}); r[1] < lowest[1] {
			lowest = r
		}
	}
	if lowest[1] == math.MaxUint64 {
		return nil
	}
	return s.getLane(class{lowest[2], typeID(lowest[0])})
}

// stint is a turn in which a lane delivers several entries to one read. Alternating between the lanes
// would cost each entry a seek in the stream, and a new turn.
type stint struct {
	length int64 // of each stint of the read
	class
	left int64
}

// maxStint limits the entries of a stint. It is part of the replicated behavior.
const maxStint = 64

// planStints divides the limit of a read among the turns, so that each still gets its part. FAIRBY keeps single entries.
func (st *Step) planStints(limit int64) {
	if st.g.subs.typed() && !st.g.policy.Fair && !st.Exhausted() {
		st.stint.length = min(limit/int64(max(st.acceptedTurns(), 1)), maxStint)
	}
}

// add counts an entry of a lane, which begins a stint unless one is in progress.
func (s *stint) add(of class) delivery {
	if s.left > 0 {
		s.left--
		return withinStint
	}
	s.class, s.left = of, s.length-1
	return inItsTurn
}

func (st *Step) nextOfStint() (c candidate, ok bool) {
	if st.stint.left == 0 || st.Exhausted() {
		return c, false
	}
	lane := st.g.subs.getLane(st.stint.class)
	c, ok = st.g.subs.head(lane)
	return c, ok && lane.turn >= firstTurn
}

// acceptedTurns returns how many sub-queues and lanes could deliver to the reader.
func (st *Step) acceptedTurns() (n int) {
	if !st.selective() {
		return st.g.subs.turns.rows
	}
	for id := range st.acceptedTypes {
		n += st.g.types.byID[id].turns
	}
	return n
}

// eachAcceptedTurn calls fn for the first limit sub-queues or lanes of each type that the reader accepts,
// until the step is exhausted. A negative limit means no limit.
func (st *Step) eachAcceptedTurn(limit int64, fn func(*subqueue)) {
	s := st.g.subs
	visit := func(c class, left *int64) bool {
		fn(s.getLane(c))
		*left--
		return *left != 0 && !st.Exhausted()
	}
	if !st.selective() {
		s.turns.ascend(key{}, func(r *row) bool { return visit(class{r[1], typeID(r[2])}, &limit) })
		return
	}

	for id := range st.acceptedTypes {
		left := limit
		s.lanes.turns.ascend(key{uint64(id)}, func(r *row) bool { return typeID(r[0]) == id && visit(class{r[2], id}, &left) })
	}
}

// typeOfExamined returns the type by which the group sorts the entry that examine has loaded.
func (st *Step) typeOfExamined() typeID {
	if !st.g.subs.typed() {
		return noType
	}
	return st.g.intern(TypeOf(st.fields))
}

// trimmedRetry returns an unowned pending entry that was trimmed, if the group sorts by type. No reader of
// its type may ever come to drop it.
func (st *Step) trimmedRetry() (id streams.ID, ok bool) {
	if !st.g.subs.typed() || st.g.nacked == 0 {
		return id, false
	}
	for _, state := range []JobState{JobWaiting, JobRetrying} {
		r, found := st.g.pel.unowned.seek(&key{uint64(state)})
		if found && r[0] == uint64(state) && st.isTrimmed(r.id(1)) {
			return r.id(1), true
		}
	}
	return id, false
}

// dropTrimmedRetry drops the result of trimmedRetry, and reports whether there was one.
func (st *Step) dropTrimmedRetry() bool {
	id, ok := st.trimmedRetry()
	return ok && st.g.Ack(id)
}

// hidesByTrimmed reports whether trimmed jobs of other types may hold back those of the reader.
func (st *Step) hidesByTrimmed() bool {
	if !st.selective() {
		return false
	}
	_, ok := st.trimmedRetry()
	return ok || st.hasTrimmed()
}
