package replication

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// A waiter is served before a later command on its node takes its data. While a key is unsettled
// (unsettled.go), the proposer therefore holds back:
//
//   - the writes that depend on the key, if their own connection has fed it;
//   - the writes of any connection that could discard the key's data, once a request that fed it is
//     applied. Those that feed the key then wait too, so that it settles;
//   - all requests that follow a held one in its connection, and barriers.
//
// A script is not held for the waiters of other scripts. Each script may both feed and take, so a
// job queue that is built of them would need one commit for each.
//
// Held requests return to the head of the queue, in their order, whenever a batch has settled, and
// before the queue is refused. They count as backlog.

// holds is the proposer's state for that.
type holds struct {
	unsettled
	held      []*Request
	stopped   map[uint64]bool       // the connections of held
	draining  map[blocking.Key]bool // the keys for which other connections wait
	reviewed  batchProgress
	usage     blocking.Usage // a buffer
	settled   atomic.Uint64  // for batchProgress; written by other goroutines
	settling  sync.Mutex     // keeps the writers of settled in order
	isHolding atomic.Bool
}

func (h *holds) isIdle() bool { return h.none() && len(h.held) == 0 }

// settle is called after a batch has ended, once the retries that it causes are queued.
func (p *proposer) settle() {
	h := &p.holds
	h.settling.Lock()
	seen := p.outbox.seen()
	hasChanged := h.settled.Swap(seen) != seen
	h.settling.Unlock()
	if hasChanged && h.isHolding.Load() {
		p.queue.poke()
	}
}

// reviewHolds updates the unsettled keys, and requeues the held requests if any may have settled.
// settled must have been read before woken, the new retries, were dequeued.
func (p *proposer) reviewHolds(settled uint64, woken []*Request) {
	h := &p.holds
	at := batchProgress{settled: settled, applied: p.outbox.seen(), next: p.outbox.newest() + 1}
	hasSettled, hasChanged := settled != h.reviewed.settled, settled != h.reviewed.settled || at.applied != h.reviewed.applied
	h.reviewed = at
	if h.isIdle() {
		h.draining = nil // a sequence that ended early may have set it
		return
	}
	if len(woken) > 0 {
		p.prolong(woken, at)
	}
	if hasChanged {
		h.advance(at)
	}
	if hasSettled {
		p.requeueHeld()
	}
}

// prolong keeps the keys of retries unsettled. A retry such as BLMOVE passes that on to its destination.
func (p *proposer) prolong(woken []*Request, at batchProgress) {
	anywhere, pipelines := p.holds.retried(blocking.AnyKey, at), map[blocking.Key][]uint64{}
	for _, r := range woken {
		for _, k := range r.waiter.Keys {
			if _, done := pipelines[k]; !done {
				pipelines[k] = p.holds.retried(k, at)
			}
		}
		p.noteMoves(r, at.applied, pipelines[r.waiter.Keys[0]], anywhere)
	}
}

// noteMoves records the keys that a retry feeds, on behalf of the connections that have woken it.
// cause is the batch in which they have done so, at the latest.
func (p *proposer) noteMoves(retry *Request, cause uint64, pipelines ...[]uint64) {
	if retry.waiter.Kind == blocking.Streams {
		return
	}
	for _, wake := range p.state.wakes(retry, nil) {
		takers, _ := p.waits.demandFor(wake.Key)
		if takers == 0 || slices.Contains(retry.waiter.Keys, wake.Key) {
			continue
		}
		for _, pipeline := range slices.Concat(pipelines...) {
			p.holds.add(pipeline, wake, takers, p.holds.reviewed.next)
			p.holds.backdate(pipeline, wake.Key, cause, p.holds.reviewed)
		}
	}
}

// isAwaited reports whether reserve has anything to do for a wakeup.
func (p *proposer) isAwaited(wake blocking.Wake) bool {
	takers, _ := p.waits.demandFor(wake.Key)
	return takers > 0 || wake.Key == blocking.AnyKey
}

// reserve returns the retries that follow a request of a connection in the next batch, for one of its wakeups.
func (p *proposer) reserve(pipeline uint64, wake blocking.Wake) []*Request {
	h := &p.holds
	if wake.Key == blocking.AnyKey {
		h.add(pipeline, wake, 1, h.reviewed.next) // one round of retries, for whichever keys
		return nil
	}
	takers, unsure := p.waits.demandFor(wake.Key)
	if takers == 0 {
		return nil
	}
	if !wake.Certain || unsure || h.keys[wake.Key].feedOf(pipeline) != nil {
		h.add(pipeline, wake, takers, h.reviewed.next)
	}
	if wake.Elements == 0 {
		return nil
	}
	retries := p.waits.allowed(p.waits.reserveFor(wake))
	for _, r := range retries {
		p.noteMoves(r, h.reviewed.next, []uint64{pipeline})
	}
	return retries
}

// requeueHeld puts the held requests before the queued ones.
func (p *proposer) requeueHeld() {
	h := &p.holds
	h.stopped, h.draining = nil, nil
	if len(h.held) == 0 {
		return
	}
	p.reqs, p.first, h.held = append(h.held, p.reqs[p.first:]...), 0, nil
	h.isHolding.Store(false)
}

// dropHolds treats all keys as settled, because their retries are about to be refused.
func (p *proposer) dropHolds() {
	p.holds.unsettled = unsettled{}
	p.requeueHeld()
}

// holdHead holds the leading requests of the queue that must wait.
func (p *proposer) holdHead() {
	for p.first < len(p.reqs) && p.hold(p.reqs[p.first]) {
		p.reqs[p.first] = nil
		p.first++
	}
	p.consumed(0)
}

// hold keeps a request if it must wait, and reports whether it has. The caller must not hold the state's lock.
func (p *proposer) hold(r *Request) bool {
	if p.holds.isIdle() {
		return false
	}
	p.state.mu.RLock()
	defer p.state.mu.RUnlock()
	return p.holdLocked(r)
}

func (p *proposer) holdLocked(r *Request) bool {
	h := &p.holds
	if h.isIdle() || !p.mustHold(r) {
		return false
	}
	if len(h.held) == 0 {
		h.stopped = map[uint64]bool{}
		h.isHolding.Store(true)
		if h.settled.Load() != h.reviewed.settled { // settle may have missed isHolding
			p.queue.poke()
		}
	}
	h.held, h.stopped[r.Pipeline] = append(h.held, r), true
	return true
}

func (p *proposer) mustHold(r *Request) bool {
	h := &p.holds
	switch {
	case r.isBarrier():
		return len(h.held) > 0
	case r.Pipeline == 0:
		return false
	case h.stopped[r.Pipeline]:
		return true
	case !r.logged():
		return false
	case r.Run != nil:
		return p.anyCommand(r.Run, func(group []*Request) bool { return p.mustWaitLocked(r.Pipeline, group...) })
	case r.Exec == nil:
		return p.mustWaitLocked(r.Pipeline, r)
	case len(r.Exec) == 0: // it precedes a command on all keys
		return h.pipelines[r.Pipeline]
	case r.Sequence:
		for first := range r.Units() { // it can end before a later unit
			return p.mustWaitLocked(r.Pipeline, first...)
		}
	}
	return p.mustWaitLocked(r.Pipeline, r.Exec...)
}

// mustWaitLocked reports whether any of a connection's commands must wait for a key to settle.
func (p *proposer) mustWaitLocked(pipeline uint64, commands ...*Request) bool {
	h, c := &p.holds, &p.holds.usage
	for _, command := range commands {
		if h.none() || !h.hasPlain && h.draining == nil && p.state.keyed.IsScript(command) {
			continue
		}
		p.state.keyed.Usage(command, c)
		if c.AllKeys && h.pipelines[pipeline] {
			return true
		}
		for _, use := range c.Keys {
			if p.mustWaitFor(pipeline, c, use) {
				return true
			}
		}
	}
	return false
}

// mustWaitFor is mustWaitLocked for one key of a command.
func (p *proposer) mustWaitFor(pipeline uint64, c *blocking.Usage, use blocking.Use) bool {
	h := &p.holds
	if use.Keeps < blocking.MaxUnserved && h.anyKey.feedOf(pipeline).holdsBack(c) {
		if takers, _ := p.waits.demandFor(use.Key()); takers > 0 {
			return true
		}
	}
	switch k := h.keys[use.Key()]; {
	case k == nil || use.Keeps >= k.elements:
	case k.feeds[pipeline].holdsBack(c):
		return true
	case k.holdsBack(c):
		if h.draining == nil {
			h.draining = map[blocking.Key]bool{}
		}
		h.draining[use.Key()] = true
		return true
	}
	return c.Feeds && h.draining[use.Key()]
}
