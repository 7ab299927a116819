package blocking

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// AnyKey is the key of a Wake for a command that may change keys that it does not name.
var AnyKey = Key{DB: -1}

// Wake reports that elements may have been added to a key that has waiters.
type Wake struct {
	Key      Key
	Scope    Scope
	Kind     Kind
	Elements int  // number of elements; 0 if unknown, and then no waiter is selected
	Certain  bool // the elements are certain to arrive, and to remain until the waiters are served
	Script   bool // the source is a script, which may add more than Elements
}

// Pops reports whether a waiter queued for k wants to pop elements.
func (r *Registry) Pops(k Key) bool {
	l := r.queues[k]
	return l != nil && len(l.pops) > 0
}

// EachNext calls fn for the queued waiters that w may serve: the first waiter of each consumer group, and as many popping waiters as
// there are elements for. fn must not modify the registry.
func (r *Registry) EachNext(w Wake, fn func(*Waiter)) {
	if w.Kind == Streams || w.Kind == AnyKind {
		r.EachFirst(Signal{w.Key, w.Scope}, fn)
	}
	l := r.queues[w.Key]
	if l == nil {
		return
	}
	for i := range l.pops {
		if w.Kind == l.pops[i].kind || w.Kind == AnyKind {
			l.pops[i].eachOf(w.Elements, fn)
		}
	}
}

// eachOf calls fn for the first waiters in the queue, until they would pop the given number of elements. It skips waiters that need
// more elements than remain.
func (q *kindQueue) eachOf(elements int, fn func(*Waiter)) {
	trees.Of(q.order).Scan(func(w *Waiter) bool {
		if w.MinElements <= elements {
			fn(w)
			elements -= max(w.MaxElements, 1)
		}
		return elements > 0
	})
}

func (q *keyQueues) enqueuePop(w *Waiter) {
	i := slices.IndexFunc(q.pops, func(k kindQueue) bool { return k.kind == w.Kind })
	if i < 0 {
		i = len(q.pops)
		q.pops = append(q.pops, kindQueue{kind: w.Kind})
	}
	q.pops[i].add(w)
}

func (q *keyQueues) dequeuePop(w *Waiter) {
	for i := range q.pops {
		if q.pops[i].kind != w.Kind {
			continue
		}
		q.pops[i].remove(w)
		if q.pops[i].empty() {
			q.pops = slices.Delete(q.pops, i, i+1)
		}
		return
	}
}
