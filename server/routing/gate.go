package routing

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
)

// gate holds back the submitted requests, in order, while the router is paused.
type gate struct {
	closed  atomic.Bool  // written under mu
	passing atomic.Int32 // the goroutines that are distributing requests

	mu        sync.Mutex // guards the fields below
	paused    bool
	drained   bool // the requests from before the pause have their replies, or are blocked
	releasing bool // a goroutine is distributing the held requests, so later ones must still queue
	held      []*replication.Request
}

// pass distributes requests, unless the gate is closed.
func (r *slotRouter) pass(qs []*replication.Request, how func(Partition, []*replication.Request)) {
	g := &r.gate
	g.passing.Add(1)
	defer g.passing.Add(-1)
	if !g.closed.Load() || !g.hold(qs) {
		r.distribute(qs, how)
	}
}

func (g *gate) hold(qs []*replication.Request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Load() {
		g.held = append(g.held, qs...)
	}
	return g.closed.Load()
}

// holdBlocked holds back the requests that were blocked in a replaced route, because a partition may reject writes once the gate is
// drained. It returns the other requests.
func (g *gate) holdBlocked(qs []*replication.Request) []*replication.Request {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.drained {
		return qs
	}
	var blocked, others []*replication.Request
	for _, q := range qs {
		if MayWait(q) {
			blocked = append(blocked, q)
		} else {
			others = append(others, q)
		}
	}
	g.held = append(blocked, g.held...)
	return others
}

// Pause implements Broadcaster.
func (r *slotRouter) Pause() {
	g := &r.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paused = true
	g.closed.Store(true)
}

// Drain implements Broadcaster.
func (r *slotRouter) Drain(ctx context.Context) {
	if syncx.Until(ctx, 100*time.Microsecond, func() bool { return r.gate.passing.Load() == 0 }) == nil {
		r.RunEverywhere(ctx, replication.Barrier(replication.Read, nil))
	}
	g := &r.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drained = g.paused
}

// Resume implements Broadcaster.
func (r *slotRouter) Resume() {
	g := &r.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paused, g.drained = false, false
	if g.releasing {
		return
	}
	g.releasing = true
	for !g.paused && len(g.held) > 0 {
		held := g.held
		g.held = nil
		g.passing.Add(1)
		g.mu.Unlock() // a request that is answered at once may submit another
		r.distribute(held, Partition.Submit)
		g.mu.Lock()
		g.passing.Add(-1)
	}
	g.releasing = false
	g.closed.Store(g.paused)
}

// Answer is a partition's reply to a request.
type Answer struct {
	Outcome replication.Outcome
	Reply   []byte
}

// RunEverywhere implements Broadcaster.
func (r *slotRouter) RunEverywhere(ctx context.Context, q *replication.Request) (all []Answer) {
	for moved := true; moved; {
		done := make(chan struct{})
		ro := newRound(r, q.To, func() { close(done) })
		ro.whole = true
		for _, p := range r.table.Load().routes {
			ro.add(*q, p, nil)
		}
		r.distribute(ro.requests(), Partition.Submit)
		select {
		case <-ctx.Done():
			return append(all, Answer{Outcome: replication.Dropped})
		case <-done:
		}
		moved = false
		for _, a := range ro.answers() {
			if a.outcome == replication.Elsewhere {
				moved = true
			} else {
				all = append(all, Answer{a.outcome, a.Reply})
			}
		}
	}
	return all
}
