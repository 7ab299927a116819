package routing

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

const (
	// holdFor is the maximum time for which requests are held back during rerouting. It equals the time that requests wait for a
	// leader.
	holdFor = 10 * time.Second
	// rerouteEvery is how often the router checks for requests that have been held back for longer than holdFor.
	rerouteEvery = 100 * time.Millisecond
)

// refuse fails a request that has not run.
func refuse(q *replication.Request, err error) {
	q.To.Fill(replication.NotRun, wire.AppendError(nil, err.Error()))
}

// Returned implements ClusterRouter.
func (r *slotRouter) Returned(q *replication.Request) {
	p, routed := q.RouteState.(*route)
	if !routed { // the request bypassed routing, as drain's does, and cannot be rerouted; a forwarding server returns it when its session ends
		q.To.Fill(replication.NotRun, replication.ReplyInterrupted())
		return
	}
	if !p.holdReturned(q) {
		r.mu.Lock()
		r.strays = append(r.strays, q)
		r.mu.Unlock()
	}
	r.Refresh()
}

// Refresh implements ClusterRouter.
func (r *slotRouter) Refresh() { r.wake.Notify() }

// Uses implements ClusterRouter.
func (r *slotRouter) Uses(to Partition) bool {
	return slices.ContainsFunc(r.table.Load().routes, func(p *route) bool { return p.to() == to })
}

// InTransit implements ClusterRouter.
func (r *slotRouter) InTransit() time.Duration { return r.longestPause(r.inTransit) }

// Rerouting implements ClusterRouter.
func (r *slotRouter) Rerouting() time.Duration {
	return r.longestPause(func(p *route) bool { return p.paused.Load() })
}

// longestPause returns the age of the oldest pause among the routes for which paused returns true.
func (r *slotRouter) longestPause(paused func(*route) bool) (longest time.Duration) {
	for _, p := range r.table.Load().routes {
		if paused(p) {
			p.mu.Lock()
			longest = max(longest, time.Since(p.since))
			p.mu.Unlock()
		}
	}
	return longest
}

// inTransit reports whether a route holds back requests for slots that are being migrated.
func (r *slotRouter) inTransit(p *route) bool {
	overlaps := func(slots hashslot.Range) bool { return slots.Intersect(p.Range).Len() > 0 }
	return p.paused.Load() && r.Moving != nil && slices.ContainsFunc(r.Moving(), overlaps)
}

// Run implements ClusterRouter.
func (r *slotRouter) Run(ctx context.Context) {
	defer r.stop()
	for {
		var again <-chan time.Time
		r.reroute()
		if !r.table.Load().stable() || r.broadcasts.waits() || r.straddlers.waits() {
			again = time.After(rerouteEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-again:
		}
	}
}

// reroute updates the routing table to match Options.Routes. It also replaces a route whose partition rejected a request as
// misrouted. Changes of slot ranges are applied together, once the new ranges cover all slots.
func (r *slotRouter) reroute() {
	wanted, t := r.withTransit(r.Routes()), r.table.Load()
	var moved []*route
	drained := true
	for _, p := range t.routes {
		i := slices.IndexFunc(wanted, func(w Route) bool { return w.ID == p.ID })
		switch {
		case i < 0 || wanted[i].Assignment != p.Assignment:
			moved, drained = append(moved, p), r.drain(p) && drained
		case p.unowned():
		case (wanted[i].To != p.to() || p.paused.Load()) && r.drain(p):
			r.replace([]*route{p}, wanted[i:i+1])
		}
	}
	if len(moved) > 0 && drained && whole(wanted) {
		r.replace(moved, slices.DeleteFunc(wanted, func(w Route) bool {
			had := t.find(w.ID)
			return had != nil && had.Assignment == w.Assignment
		}))
	}
	r.mu.Lock()
	strays := r.strays
	r.strays = nil
	r.mu.Unlock()
	r.Submit(strays)
	r.giveUp(time.Now().Add(-holdFor))
	r.broadcasts.release()
	r.straddlers.retry()
}

// withTransit adds a route for the slots that a migration's source has exported, but that its target has not imported yet. Only the
// requests for these slots then wait for the target.
func (r *slotRouter) withTransit(routes []Route) []Route {
	if r.Moving == nil {
		return routes
	}
	slices.SortFunc(routes, func(a, b Route) int { return cmp.Compare(a.First, b.First) })
	gap := hashslot.All
	for _, p := range routes {
		if p.First > gap.First {
			gap.End = p.First
			break
		}
		gap.First = p.End
	}
	migrates := func(slots hashslot.Range) bool { return slots.Intersect(gap) == gap }
	if gap.Len() == 0 || !slices.ContainsFunc(r.Moving(), migrates) {
		return routes
	}
	return append(routes, unownedRoute(gap))
}

func whole(routes []Route) bool {
	runs := make([]hashslot.Range, len(routes))
	for i, p := range routes {
		runs[i] = p.Range
	}
	return hashslot.CoverAll(runs)
}

// drain pauses a route, and reports whether its partition has answered or returned all submitted requests. It detects this by
// submitting an empty transaction after them. An unused route needs none, which matters if its replica has no leader: the
// partition may have been placed on other nodes before this one became a member.
func (r *slotRouter) drain(p *route) bool {
	p.pause()
	if !p.draining && !p.drained.Load() {
		p.draining = true
		for p.reading.Load() > 0 {
			runtime.Gosched()
		}
		if p.used.Load() {
			p.to().Submit([]*replication.Request{replication.Barrier(replication.Change, drainOf{r, p})})
		} else {
			p.drained.Store(true)
		}
	}
	return p.drained.Load()
}

type drainOf struct {
	router *slotRouter
	route  *route
}

// Fill implements replication.Replier. It marks the route as drained whatever the outcome, because even a rejected barrier is
// answered after the earlier requests.
func (d drainOf) Fill(replication.Outcome, []byte) {
	d.route.drained.Store(true)
	d.router.Refresh()
}

// replace replaces old routes in the table with new ones that cover the same slots, and reroutes their requests.
func (r *slotRouter) replace(old []*route, with []Route) {
	fresh := make([]*route, len(with))
	for i, w := range with {
		fresh[i] = newRoute(w)
		fresh[i].pause()
	}
	for _, p := range old {
		if i := slices.IndexFunc(with, func(w Route) bool { return w.To == p.to() }); i >= 0 {
			fresh[i].target = p.target
			fresh[i].used.Store(p.used.Load())
			continue
		}
		p.to().ReturnWaiters()
		defer p.target.Store(new(Partition(nowhere{})))
	}
	var reqs []*replication.Request
	r.mu.Lock()
	for _, p := range old {
		reqs = append(reqs, p.replace()...)
	}
	stay := slices.DeleteFunc(slices.Clone(r.table.Load().routes), func(p *route) bool { return p.replaced.Load() })
	r.table.Store(newTable(append(stay, fresh...)))
	r.mu.Unlock()

	b := &bins{router: r}
	for _, q := range r.gate.holdBlocked(reqs) {
		b.add(q)
	}
	for _, p := range fresh {
		in := b.of(p)
		p.open(in.reqs)
		in.reqs = nil
	}
	b.dispatch(Partition.Submit)
}

// giveUp fails the requests that have been held back since before the given time.
func (r *slotRouter) giveUp(before time.Time) {
	for _, p := range r.table.Load().routes {
		if reqs := p.overdue(before); len(reqs) > 0 {
			reply := r.replyTimedOut(p)
			for _, q := range reqs {
				q.To.Fill(replication.NotRun, reply)
			}
			r.Flush()
		}
	}
}

// replyTimedOut returns the reply to a request that has waited too long for the given routes.
func (r *slotRouter) replyTimedOut(routes ...*route) []byte {
	if slices.ContainsFunc(routes, r.inTransit) {
		return replyStalled()
	}
	leaderless := func(p *route) bool { return p.unowned() || r.HasLeader == nil || !r.HasLeader(p.ID) }
	return replication.ReplyTimedOut(!slices.ContainsFunc(routes, leaderless))
}

func replyStalled() []byte {
	return wire.AppendError(nil, "CLUSTERDOWN slot migration stalled: millrace cluster status shows the cause")
}

// nowhere is the placeholder partition of unowned slots, and of a replaced route. Such routes are paused, so it receives no requests.
type nowhere struct{ Partition }

func (nowhere) Cancel(q *replication.Request)                           { q.Abandon() }
func (nowhere) Unblock(_ *replication.Request, _ bool, done func(bool)) { done(false) }
func (nowhere) Waits(*replication.Request) bool                         { return false }
func (nowhere) Stepwise(int, []byte) bool                               { return true }
func (nowhere) ReturnWaiters()                                          {}
