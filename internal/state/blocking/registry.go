package blocking

import (
	"cmp"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Key is a key that a command may wait for.
type Key struct {
	DB   int
	Name string
}

// Kind is the type of value that a waiter needs, in the caller's numbering.
type Kind uint8

const (
	// Streams is the kind of waiters that read streams.
	Streams Kind = 0
	// AnyKind is the kind of a Wake for which the type of the key's value is unknown.
	AnyKind Kind = 255
)

// Wait describes what a blocked command waits for.
type Wait struct {
	Keys []Key
	// Kind is the type of collection from which the command pops elements, or Streams if it reads streams. Each element goes to one
	// waiter of that kind. MaxElements is the maximum number of elements that the command pops, if more than one. The command cannot
	// be served until MinElements are available.
	Kind        Kind
	MaxElements int
	MinElements int
	// Group is the consumer group of an XREADGROUP: each new entry goes to one waiter of the group. An XREAD sets Shared instead: each
	// new entry goes to all such waiters.
	Group   string
	Shared  bool
	Timeout time.Duration // 0 means no timeout
	// Claim is true for an XREADGROUP with CLAIM, which a pending entry can also wake once the entry has been idle for MinIdle. PollAt
	// is the earliest time at which that can happen, in Unix ms on the partition's clock; 0 means never. AcceptsReleased is true if
	// the waiter also accepts entries released by XNACK.
	Claim bool
	// Member, if set, names the consumer. The waiter then does not share its polls with other consumers, because each poll also shows
	// that this consumer is alive.
	Member          string
	MinIdle         int64
	PollAt          int64
	AcceptsReleased bool
	// Addressed is set if the group has delivery rules for every key. The scope Unaddressed then omits the waiter.
	Addressed bool
	// Exclusive is set if only one consumer of the group is served. The waiter then queues only with those of the same Member.
	Exclusive bool
	// Types are the types of jobs that the waiter accepts. With Exclusive, it accepts all.
	Types TypeSet
	// Unfinished marks a command without BLOCK that must run again, because its work takes several log entries.
	Unfinished bool
	// Continues is set while the command has such work left, with or without BLOCK. It may yet find existing data.
	Continues bool
	// Job is set for a command that waits for the state of a job. It has one key.
	Job *JobWait
	// Args is the command to run again, when it differs from the received one: IDs like '$' are resolved when the wait
	// begins.
	Args [][]byte
}

// Waiter is a blocked command in the registry.
type Waiter struct {
	Wait
	// Owner is arbitrary data for the caller.
	Owner any

	number   uint64 // determines the queue position; 0 if not in the registry
	reserved bool
	class    *class // waiters that share their polls for idle pending entries; nil unless Claim is set
}

// Reserved reports whether w is being served.
func (w *Waiter) Reserved() bool { return w.reserved }

// Before reports whether w arrived before other.
func (w *Waiter) Before(other *Waiter) bool { return w.number < other.number }

// Registry orders the waiters of one partition.
type Registry struct {
	queues map[Key]*keyQueues
	count  int    // all waiters, including reserved ones
	last   uint64 // the highest number of a waiter so far

	classes map[classKey]*class
	created uint64              // number of classes created so far
	polls   *trees.Tree[*class] // poll schedule: classes ordered by poll time; allocated lazily
}

// keyQueues holds the waiters of one key: one queue for XREAD, one per group and set of types for XREADGROUP, and one per kind for commands that pop
// elements.
type keyQueues struct {
	shared            queue
	groups, addressed groupQueues // without and with Wait.Addressed
	pops              []kindQueue
	jobs              *trees.Tree[jobItem] // nil if empty
}

type kindQueue struct {
	kind Kind
	queue
}

func (q *keyQueues) empty() bool {
	return q.shared.empty() && len(q.groups)+len(q.addressed) == 0 && len(q.pops) == 0 && q.jobs == nil
}

type groupQueues map[Address][]*groupQueue

func (q *keyQueues) groupsOf(w *Waiter) *groupQueues {
	if w.Addressed {
		return &q.addressed
	}
	return &q.groups
}

// groupQueue holds the waiters of one group and one set of types for one key. Waiters that accept released entries are
// also in a second queue, so that the first of them can be found quickly.
type groupQueue struct {
	types         TypeSet
	all, released queue
}

// indexOf returns the index of a waiter's queue among those of its address, or -1.
func indexOf(queues []*groupQueue, w *Waiter) int {
	return slices.IndexFunc(queues, func(g *groupQueue) bool { return g.types == w.Types })
}

type queue struct {
	order *trees.Tree[*Waiter] // may be nil if empty
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	return &Registry{queues: make(map[Key]*keyQueues), classes: make(map[classKey]*class)}
}

// Len returns the number of waiters, including reserved ones.
func (r *Registry) Len() int { return r.count }

// Keys returns the number of keys with a queued waiter.
func (r *Registry) Keys() int { return len(r.queues) }

// Queued reports whether any waiter is queued for a key, and whether any of them is shared.
func (r *Registry) Queued(k Key) (queued, shared bool) {
	q := r.queues[k]
	return q != nil, q != nil && !q.shared.empty()
}

// KeysOfGroups returns the number of keys with a queued consumer group waiter.
func (r *Registry) KeysOfGroups() (n int) {
	for _, l := range r.queues {
		if len(l.groups)+len(l.addressed) > 0 {
			n++
		}
	}
	return n
}

// AppendKeys appends every key with a queued waiter, in unspecified order.
func (r *Registry) AppendKeys(to []Key) []Key {
	for k := range r.queues {
		to = append(to, k)
	}
	return to
}

// Add appends w to the queue of each of its keys. w must not be in the registry.
func (r *Registry) Add(w *Waiter) {
	r.last++
	w.number = r.last
	r.count++
	if w.Claim {
		r.joinClass(w)
	}
	r.enqueue(w)
}

// Reserve removes w from its queues while it is being served, until Release or Remove.
func (r *Registry) Reserve(w *Waiter) {
	if !w.reserved {
		r.dequeue(w)
		w.reserved = true
	}
}

// Release returns a reserved waiter to its previous queue position. If the waiter has CLAIM, its next poll for idle entries is due
// immediately, unless the caller then sets a later time with SetNextPoll.
func (r *Registry) Release(w *Waiter) {
	if !w.reserved {
		return
	}
	w.reserved = false
	r.enqueue(w)
	if w.class != nil {
		r.SetNextPoll(w, immediately)
	}
}

// Revise updates what w waits for, except the keys, because the settings of its group may have changed since it started waiting. w
// keeps its queue position. Revise reports whether w has moved to other queues, in which case its former neighbors may have to follow.
func (r *Registry) Revise(w *Waiter, want *Wait) (moved bool) {
	moved = w.Addressed != want.Addressed || w.Exclusive != want.Exclusive
	sameJob := w.Job == nil || w.Job.ID == want.Job.ID // a job that is awaited by name gets its ID later
	if !moved && sameJob && w.Claim == want.Claim && w.MinIdle == want.MinIdle && w.Member == want.Member && w.AcceptsReleased == want.AcceptsReleased {
		return false
	}
	if !w.reserved {
		r.dequeue(w)
	}
	if w.class != nil {
		r.leaveClass(w)
	}
	w.Claim, w.MinIdle, w.Member, w.AcceptsReleased, w.PollAt = want.Claim, want.MinIdle, want.Member, want.AcceptsReleased, want.PollAt
	w.Addressed, w.Exclusive = want.Addressed, want.Exclusive
	if !sameJob {
		w.Job.ID = want.Job.ID
	}
	if w.Claim {
		r.joinClass(w)
	}
	if !w.reserved {
		r.enqueue(w)
	}
	return moved
}

// Remove removes w. It reports whether w was in the registry.
func (r *Registry) Remove(w *Waiter) bool {
	if w.number == 0 {
		return false
	}
	if !w.reserved {
		r.dequeue(w)
	}
	if w.class != nil {
		r.leaveClass(w)
	}
	w.reserved, w.number = false, 0
	r.count--
	return true
}

// EachShared calls fn for each XREAD queued for k. fn must not modify the registry.
func (r *Registry) EachShared(k Key, fn func(*Waiter)) {
	if l := r.queues[k]; l != nil {
		l.shared.each(fn)
	}
}

// EachFirst calls fn, for each queue of a group in the scope, with its first waiter. The calls are in order of arrival, so they do not depend on
// map iteration order.
func (r *Registry) EachFirst(s Signal, fn func(*Waiter)) {
	r.eachFirst(s, fn, func(g *groupQueue) *queue { return &g.all })
}

func (r *Registry) eachFirst(s Signal, fn func(*Waiter), of func(*groupQueue) *queue) {
	l := r.queues[s.Key]
	if l == nil {
		return
	}
	first := make([]*Waiter, 0, 4)
	add := func(at Address, queues []*groupQueue) {
		for _, g := range queues {
			if w, ok := of(g).first(); ok && (at.Exclusive || g.types.Accepts(s.jobType)) {
				first = append(first, w)
			}
		}
	}
	switch s.reach {
	case addressed:
		add(s.to, l.addressed[s.to])
	case everyone:
		for at, queues := range l.addressed {
			add(at, queues)
		}
		fallthrough
	case unaddressed:
		for at, queues := range l.groups {
			add(at, queues)
		}
	}
	slices.SortFunc(first, func(a, b *Waiter) int { return cmp.Compare(a.number, b.number) })
	for _, w := range first {
		fn(w)
	}
}

func (r *Registry) enqueue(w *Waiter) {
	for _, k := range w.Keys {
		l := r.queues[k]
		if l == nil {
			l = &keyQueues{}
			r.queues[k] = l
		}
		l.enqueue(w)
	}
	if c := w.class; c != nil {
		c.queue.add(w)
		r.schedule(c, c.at)
	}
}

func (r *Registry) dequeue(w *Waiter) {
	for _, k := range w.Keys {
		l := r.queues[k]
		if l == nil {
			continue // already removed, because the command names the key twice
		}
		l.dequeue(w)
		if l.empty() {
			delete(r.queues, k)
		}
	}
	if c := w.class; c != nil {
		c.queue.remove(w)
		r.schedule(c, c.at)
	}
}

func (q *keyQueues) enqueue(w *Waiter) {
	switch {
	case w.Kind != Streams:
		q.enqueuePop(w)
		return
	case w.Job != nil:
		q.enqueueJob(w)
		return
	case w.Shared:
		q.shared.add(w)
		return
	}
	groups := q.groupsOf(w)
	queues := (*groups)[w.Address()]
	i := indexOf(queues, w)
	if i < 0 {
		if *groups == nil {
			*groups = make(groupQueues, 1)
		}
		i, queues = len(queues), append(queues, &groupQueue{types: w.Types})
		(*groups)[w.Address()] = queues
	}

	g := queues[i]
	g.all.add(w)
	if w.AcceptsReleased {
		g.released.add(w)
	}
}

func (q *keyQueues) dequeue(w *Waiter) {
	switch {
	case w.Kind != Streams:
		q.dequeuePop(w)
		return
	case w.Job != nil:
		q.dequeueJob(w)
		return
	case w.Shared:
		q.shared.remove(w)
		return
	}
	groups := q.groupsOf(w)
	queues := (*groups)[w.Address()]
	i := indexOf(queues, w)
	if i < 0 {
		return // already removed, because the command names the key twice
	}

	g := queues[i]
	g.all.remove(w)
	if w.AcceptsReleased {
		g.released.remove(w)
	}
	switch {
	case !g.all.empty():
	case len(queues) == 1:
		delete(*groups, w.Address())
	default:
		(*groups)[w.Address()] = slices.Delete(queues, i, i+1)
	}
}

func (q *queue) empty() bool { return q.order == nil || trees.Of(q.order).Len() == 0 }

func (q *queue) first() (w *Waiter, ok bool) {
	if q.order == nil {
		return nil, false
	}
	return trees.Of(q.order).Min()
}

func (q *queue) add(w *Waiter) {
	if q.order == nil {
		// Use small B-tree nodes: most queues are short, and there may be 50,000 of them.
		q.order = trees.NewOfDegree(arrivedBefore, 4)
	}
	trees.Of(q.order).Set(w)
}

func (q *queue) remove(w *Waiter) {
	if q.order != nil {
		trees.Of(q.order).Delete(w)
	}
}

func (q *queue) each(fn func(*Waiter)) {
	if q.order != nil {
		trees.Of(q.order).Scan(func(w *Waiter) bool {
			fn(w)
			return true
		})
	}
}

func arrivedBefore(a, b *Waiter) bool { return a.number < b.number }
