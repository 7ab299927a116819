package tracking

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/stats"
)

// Table holds a node's trackers and the keys that they have read. It is safe for concurrent use.
type Table struct {
	// active is the number of trackers. It can be read without the lock.
	active atomic.Int64

	// mu protects the fields below and every Tracker.
	mu       sync.Mutex
	max      int
	byKey    map[string]*entry
	all      []*entry // the same keys, unordered, for random eviction
	items    int      // number of (key, tracker) pairs
	trackers map[*Tracker]bool
	prefixes prefixes
}

// New returns an empty table that holds at most maxKeys keys. 0 means no limit.
func New(maxKeys int) *Table {
	return &Table{
		max: maxKeys, byKey: make(map[string]*entry), trackers: make(map[*Tracker]bool),
		prefixes: prefixes{byText: make(map[string]*prefix), lengths: make(map[int]int)},
	}
}

// Active reports whether there is a tracker.
func (t *Table) Active() bool { return t.active.Load() > 0 }

// Start enables tracking for tr, or changes its options. The prefixes are added to tr's existing ones, and its tracked keys are kept.
func (t *Table) Start(tr *Tracker, o Options) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !tr.on {
		tr.on = true
		t.trackers[tr] = true
		t.active.Add(1)
	}
	tr.bcast, tr.noLoop = o.BCast, o.NoLoop
	if !o.BCast {
		return
	}
	for _, text := range o.Prefixes {
		t.prefixes.add(text, tr)
	}
	if len(o.Prefixes) == 0 {
		t.prefixes.add("", tr)
	}
}

// Stop disables tracking for tr and removes the keys that it has read. tr receives no invalidations until Start is called again.
func (t *Table) Stop(tr *Tracker) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !tr.on {
		return
	}
	tr.on = false
	delete(t.trackers, tr)
	t.active.Add(-1)
	t.prefixes.drop(tr)
	for e := range tr.keys {
		tr.leave(e)
		t.items--
		if len(e.trackers) == 0 {
			t.remove(e)
		}
	}
	// A Go map never shrinks, so replace it to free its memory.
	tr.keys = make(map[*entry]int)
	t.shrink()
}

// Remember records that tr has read keys, and copies their names. It reports whether other keys were evicted, and invalidations sent
// for them.
func (t *Table) Remember(tr *Tracker, keys [][]byte) (evicted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !tr.on || tr.bcast {
		return false
	}
	for _, name := range keys {
		e := t.byKey[string(name)]
		if e == nil {
			e = &entry{key: string(name), index: len(t.all)}
			t.byKey[e.key] = e
			t.all = append(t.all, e)
		}
		if _, already := tr.keys[e]; !already {
			tr.join(e)
			t.items++
		}
	}
	return t.evict()
}

// SetMax changes the maximum number of keys. It reports whether keys were evicted, as Remember does.
func (t *Table) SetMax(maxKeys int) (evicted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.max = maxKeys
	return t.evict()
}

// evict removes random keys until the table is within its limit.
func (t *Table) evict() (evicted bool) {
	for t.max > 0 && len(t.all) > t.max {
		t.invalidateKey(t.all[rand.IntN(len(t.all))], nil)
		evicted = true
	}
	return evicted
}

// Invalidate notifies trackers of the keys that one command has changed. Trackers in default mode receive one invalidation per key, in
// the order of keys. Then trackers in broadcasting mode receive one invalidation per prefix, with its keys in byte order. by is the
// tracker of the client that made the change, or nil. Invalidate sorts keys in place.
func (t *Table) Invalidate(keys []string, by *Tracker) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range keys {
		if e := t.byKey[k]; e != nil {
			t.invalidateKey(e, by)
		}
	}
	slices.Sort(keys)
	for _, m := range t.prefixes.match(slices.Compact(keys), by) {
		i := Invalidation{Keys: m.keys}
		for _, tr := range m.trackers {
			if !tr.ignores(by) {
				tr.to.Invalidate(&i)
			}
		}
	}
	t.shrink()
}

// invalidateKey notifies a key's trackers that it has changed, and removes the key.
func (t *Table) invalidateKey(e *entry, by *Tracker) {
	i := Invalidation{Keys: []string{e.key}}
	for _, tr := range e.trackers {
		delete(tr.keys, e)
		if !tr.ignores(by) {
			tr.to.Invalidate(&i)
		}
	}
	t.items -= len(e.trackers)
	e.trackers = nil
	t.remove(e)
}

// InvalidateAll notifies all trackers that any key may have changed, and removes all keys.
func (t *Table) InvalidateAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byKey, t.all, t.items = make(map[string]*entry), nil, 0
	i := Invalidation{}
	for tr := range t.trackers {
		tr.keys = make(map[*entry]int)
		tr.to.Invalidate(&i)
	}
}

// remove removes a key without trackers from the table.
func (t *Table) remove(e *entry) {
	last := len(t.all) - 1
	t.all[e.index] = t.all[last]
	t.all[e.index].index = e.index
	t.all[last] = nil
	t.all = t.all[:last]
	delete(t.byKey, e.key)
}

// shrink frees the memory of a table that was large and is empty.
func (t *Table) shrink() {
	if len(t.all) == 0 && cap(t.all) > 1024 {
		t.byKey, t.all = make(map[string]*entry), nil
	}
}

// Stats returns the current counts.
func (t *Table) Stats() stats.Tracking {
	t.mu.Lock()
	defer t.mu.Unlock()
	return stats.Tracking{Clients: len(t.trackers), Keys: len(t.all), Items: t.items, Prefixes: len(t.prefixes.byText)}
}
