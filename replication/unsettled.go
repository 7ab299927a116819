package replication

import (
	"maps"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// A key with waiters is unsettled from the batching of a request that may feed them, until the
// retries that follow from it are applied. A certain wakeup whose retries are in the same batch
// leaves the key settled. holds.go delays the requests that could tell the difference.

// feed is what the requests of one connection may have added to one unsettled key.
type feed struct {
	first, until uint64 // the first batch with such a request, and the last with one or with a retry
	elements     int
	// rounds is how many more batches of retries can follow from it: a group's waiters are woken one at a
	// time. The limit keeps the writes of others from prolonging the feed forever.
	rounds int
	// unsure is set unless all requests were certain adds, which only found other retries in flight.
	unsure  bool
	scripts bool // all requests were scripts
}

// unsettledKey has the feeds of a key, by connection, and their sum.
type unsettledKey struct {
	feeds    map[uint64]*feed
	elements int
	// answered is set if the client of a feed may have its reply, so that the requests of other
	// connections are later too. plain is set if such a feed has other requests than scripts.
	answered, plain bool
}

// feedOf returns a connection's feed, or nil. k may be nil.
func (k *unsettledKey) feedOf(pipeline uint64) *feed {
	if k == nil {
		return nil
	}
	return k.feeds[pipeline]
}

// unsettled tracks the unsettled keys. Only the proposer uses it.
type unsettled struct {
	keys      map[blocking.Key]*unsettledKey
	anyKey    *unsettledKey   // the element of keys for blocking.AnyKey, or nil
	pipelines map[uint64]bool // those with a feed
	hasPlain  bool            // some feed has other requests than scripts
}

// unknownElements stands for any number of elements, without overflowing a sum.
const unknownElements = 1 << 29

func (u *unsettled) none() bool { return len(u.keys) == 0 }

// add records a wakeup in a batch. takers is the number of waiters that could consume its elements.
func (u *unsettled) add(pipeline uint64, w blocking.Wake, takers int, batch uint64) {
	k := u.keyFor(w.Key)
	f := k.feeds[pipeline]
	if f == nil {
		f = &feed{first: batch, scripts: true}
		k.feeds[pipeline], u.pipelines[pipeline] = f, true
	}
	elements, rounds := w.Elements, f.rounds+w.Elements
	if elements == 0 {
		elements = unknownElements
	}
	if w.Elements == 0 || w.Script {
		rounds = takers
	}
	f.until, f.elements, f.rounds = batch, min(f.elements+elements, unknownElements), min(rounds, takers)
	f.unsure, f.scripts = f.unsure || !w.Certain, f.scripts && w.Script
	k.elements, u.hasPlain = min(k.elements+elements, unknownElements), u.hasPlain || !w.Script
}

// backdate makes a feed begin with the batch that has caused it, whose client may have its reply already.
func (u *unsettled) backdate(pipeline uint64, key blocking.Key, cause uint64, at batchProgress) {
	k := u.keys[key]
	f := k.feeds[pipeline]
	f.first = min(f.first, cause)
	if cause <= at.applied {
		k.answered, k.plain = true, true
	}
}

// keyFor returns the state of a key, which it creates if needed.
func (u *unsettled) keyFor(key blocking.Key) *unsettledKey {
	if key == blocking.AnyKey && u.anyKey != nil {
		return u.anyKey
	}
	if k := u.keys[key]; k != nil {
		return k
	}
	if u.keys == nil {
		u.keys, u.pipelines = map[blocking.Key]*unsettledKey{}, map[uint64]bool{}
	}
	k := &unsettledKey{feeds: map[uint64]*feed{}}
	u.keys[key] = k
	if key == blocking.AnyKey {
		u.anyKey = k
	}
	return k
}

// batchProgress has the numbers of this node's batches.
type batchProgress struct {
	settled uint64 // up to this one, the waiters that they have woken are queued
	applied uint64 // up to this one, their replies may be filled
	next    uint64
}

// retried prolongs the applied feeds of a key whose waiters are retried in the next batch. It returns their connections.
func (u *unsettled) retried(key blocking.Key, at batchProgress) (pipelines []uint64) {
	k := u.keys[key]
	if k == nil {
		return nil
	}
	for pipeline, f := range k.feeds {
		if f.first <= at.applied && f.rounds > 0 {
			f.until, f.rounds = at.next, f.rounds-1
			pipelines = append(pipelines, pipeline)
		}
	}
	return pipelines
}

// advance forgets the feeds that have settled.
func (u *unsettled) advance(at batchProgress) {
	clear(u.pipelines)
	u.hasPlain = false
	for key, k := range u.keys {
		maps.DeleteFunc(k.feeds, func(_ uint64, f *feed) bool { return f.until <= at.settled })
		if len(k.feeds) == 0 {
			delete(u.keys, key)
		}
		*k = unsettledKey{feeds: k.feeds}
		for pipeline, f := range k.feeds {
			answered := f.first <= at.applied
			k.elements, k.answered, k.plain = min(k.elements+f.elements, unknownElements), k.answered || answered, k.plain || answered && !f.scripts
			u.pipelines[pipeline], u.hasPlain = true, u.hasPlain || !f.scripts
		}
	}
	u.anyKey = u.keys[blocking.AnyKey]
}

// holdsBack reports whether a later command of the feed's connection must wait for it. f may be nil.
func (f *feed) holdsBack(c *blocking.Usage) bool {
	return f != nil && !(c.Script && f.scripts) && (f.unsure || !c.Adds)
}

// holdsBack reports whether a command of another connection must wait for the key's feeds.
func (k *unsettledKey) holdsBack(c *blocking.Usage) bool {
	return c.Takes && (k.plain || k.answered && !c.Script)
}
