package blocking

import (
	"time"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Key is a key that a command may wait for.
type Key struct {
	DB   int
	Name string
}

// Kind is the type of value that a waiter wants, by the caller's number for it.
type Kind uint8

const (
	// Streams is the kind of waiters that read streams.
	Streams Kind = 0
	// AnyKind is for a Wake of which only the key is known.
	AnyKind Kind = 255
)

// Wait says what a blocked command waits for.
type Wait struct {
	Keys []Key
	// Kind is not Streams for a command that pops elements: each element goes to one waiter of that kind. Most is how
	// many elements the command pops at most, if more than one. It can't be served until there are Least.
	Kind  Kind
	Most  int
	Least int
	// Group is the consumer group of an XREADGROUP: each new entry goes to one waiter of the group.
	// An XREAD has Shared instead: each new entry goes to all of them.
	Group   string
	Shared  bool
	Timeout time.Duration // 0: for ever
	// Claim is true for an XREADGROUP with CLAIM: a pending entry can wake it, too, once the entry has been idle for
	// MinIdle. LookAt is when that may be the case, in Unix ms by the clock of the partition; 0: never. Taker says that
	// the waiter also takes entries that XNACK has released.
	Claim bool
	// Member makes the waiter look for itself only, and not for others: each look shows that this consumer is there.
	Member  string
	MinIdle int64
	LookAt  int64
	Taker   bool
	// Args is the command to run again, when it differs from the received one: IDs like '$' are resolved when the wait
	// begins.
	Args [][]byte
}

// Waiter is a blocked command in line.
type Waiter struct {
	Wait
	// Owner is what the caller keeps with the waiter.
	Owner any

	number   uint64 // the place in line; 0: not in the registry
	reserved bool
	class    *class // with Claim
}

// Reserved reports whether w is being served.
func (w *Waiter) Reserved() bool { return w.reserved }

// Before reports whether w came before other.
func (w *Waiter) Before(other *Waiter) bool { return w.number < other.number }

// Registry orders the waiters of one partition.
type Registry struct {
	lines map[Key]*lines
	count int    // all waiters, including reserved ones
	last  uint64 // the highest number of a waiter so far

	classes map[question]*class
	formed  uint64              // how many classes there were so far
	looks   *trees.Tree[*class] // classes with a time to look, in its order; nil until the first one
}

// lines are the waiters of one key: of XREAD in one line, of XREADGROUP in one
// for each group, and of those that pop elements in one for each kind.
type lines struct {
	shared line
	groups map[string]*groupLine
	pops   []kindLine
}

type kindLine struct {
	kind Kind
	line
}

func (l *lines) empty() bool { return l.shared.empty() && len(l.groups) == 0 && len(l.pops) == 0 }

// groupLine is the waiters of one group for one key. Those that take released entries are also in a separate line, so
// that such an entry finds the first of them.
type groupLine struct{ all, takers line }

type line struct {
	order *trees.Tree[*Waiter] // nil: empty
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	return &Registry{lines: make(map[Key]*lines), classes: make(map[question]*class)}
}

// Len is the number of waiters, including reserved ones.
func (r *Registry) Len() int { return r.count }

// Keys is the number of keys with a waiter in line.
func (r *Registry) Keys() int { return len(r.lines) }

// KeysOfGroups is the number of keys with a waiter of a consumer group in line.
func (r *Registry) KeysOfGroups() (n int) {
	for _, l := range r.lines {
		if len(l.groups) > 0 {
			n++
		}
	}
	return n
}

// AppendKeys appends every key with a waiter in line, in no order.
func (r *Registry) AppendKeys(to []Key) []Key {
	for k := range r.lines {
		to = append(to, k)
	}
	return to
}

// Add puts w in the line of each of its keys. w must not be in the registry.
func (r *Registry) Add(w *Waiter) {
	r.last++
	w.number = r.last
	r.count++
	if w.Claim {
		r.join(w)
	}
	r.enter(w)
}

// Reserve takes w out of its lines while it is being served, until Release or Remove.
func (r *Registry) Reserve(w *Waiter) {
	if !w.reserved {
		r.leave(w)
		w.reserved = true
	}
}

// Release puts a reserved waiter back at its old place. Its class looks again at once, unless
// SetLook follows with a later time.
func (r *Registry) Release(w *Waiter) {
	if !w.reserved {
		return
	}
	w.reserved = false
	r.enter(w)
	if w.class != nil {
		r.SetLook(w, atOnce)
	}
}

// Revise changes what w waits for, except the keys, as the settings of its group may have changed since it began to
// wait. w keeps its place in line.
func (r *Registry) Revise(w *Waiter, want *Wait) {
	if w.Claim == want.Claim && w.MinIdle == want.MinIdle && w.Member == want.Member && w.Taker == want.Taker {
		return
	}
	if !w.reserved {
		r.leave(w)
	}
	if w.class != nil {
		r.part(w)
	}
	w.Claim, w.MinIdle, w.Member, w.Taker, w.LookAt = want.Claim, want.MinIdle, want.Member, want.Taker, want.LookAt
	if w.Claim {
		r.join(w)
	}
	if !w.reserved {
		r.enter(w)
	}
}

// Remove removes w. It reports whether w was in the registry.
func (r *Registry) Remove(w *Waiter) bool {
	if w.number == 0 {
		return false
	}
	if !w.reserved {
		r.leave(w)
	}
	if w.class != nil {
		r.part(w)
	}
	w.reserved, w.number = false, 0
	r.count--
	return true
}

// EachShared calls fn for every XREAD in line for k. fn must not change the
// registry.
func (r *Registry) EachShared(k Key, fn func(*Waiter)) {
	if l := r.lines[k]; l != nil {
		l.shared.each(fn)
	}
}

// EachFirst calls fn, for every group, with the first waiter in line for k. The waiter that has waited longest comes
// first, so the order does not depend on a map.
func (r *Registry) EachFirst(k Key, fn func(*Waiter)) {
	r.eachFirst(k, fn, func(g *groupLine) *line { return &g.all })
}

func (r *Registry) eachFirst(k Key, fn func(*Waiter), of func(*groupLine) *line) {
	l := r.lines[k]
	if l == nil {
		return
	}
	first := line{}
	for _, g := range l.groups {
		if w, ok := of(g).first(); ok {
			first.add(w)
		}
	}
	first.each(fn)
}

func (r *Registry) enter(w *Waiter) {
	for _, k := range w.Keys {
		l := r.lines[k]
		if l == nil {
			l = &lines{}
			r.lines[k] = l
		}
		l.enter(w)
	}
	if c := w.class; c != nil {
		c.line.add(w)
		r.schedule(c, c.at)
	}
}

func (r *Registry) leave(w *Waiter) {
	for _, k := range w.Keys {
		l := r.lines[k]
		if l == nil {
			continue // the command names the key twice
		}
		l.leave(w)
		if l.empty() {
			delete(r.lines, k)
		}
	}
	if c := w.class; c != nil {
		c.line.remove(w)
		r.schedule(c, c.at)
	}
}

func (l *lines) enter(w *Waiter) {
	switch {
	case w.Kind != Streams:
		l.enterPops(w)
		return
	case w.Shared:
		l.shared.add(w)
		return
	}
	g := l.groups[w.Group]
	if g == nil {
		if l.groups == nil {
			l.groups = make(map[string]*groupLine, 1)
		}
		g = &groupLine{}
		l.groups[w.Group] = g
	}
	g.all.add(w)
	if w.Taker {
		g.takers.add(w)
	}
}

func (l *lines) leave(w *Waiter) {
	switch {
	case w.Kind != Streams:
		l.leavePops(w)
		return
	case w.Shared:
		l.shared.remove(w)
		return
	}
	g := l.groups[w.Group]
	if g == nil {
		return // the command names the key twice
	}
	g.all.remove(w)
	if w.Taker {
		g.takers.remove(w)
	}
	if g.all.empty() {
		delete(l.groups, w.Group)
	}
}

func (l *line) empty() bool { return l.order == nil || trees.Of(l.order).Len() == 0 }

func (l *line) first() (w *Waiter, ok bool) {
	if l.order == nil {
		return nil, false
	}
	return trees.Of(l.order).Min()
}

func (l *line) add(w *Waiter) {
	if l.order == nil {
		// A low degree: most lines are short, and there may be 50,000 of them.
		l.order = trees.NewOfDegree(arrivedBefore, 4)
	}
	trees.Of(l.order).Set(w)
}

func (l *line) remove(w *Waiter) {
	if l.order != nil {
		trees.Of(l.order).Delete(w)
	}
}

func (l *line) each(fn func(*Waiter)) {
	if l.order != nil {
		trees.Of(l.order).Scan(func(w *Waiter) bool {
			fn(w)
			return true
		})
	}
}

func arrivedBefore(a, b *Waiter) bool { return a.number < b.number }
