package routing

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errPartly   = errors.New("UNCERTAIN hash slots migrated to another partition during the command: it was executed for only some of the keys")
	errLocked   = errors.New("TRYAGAIN timed out waiting for another command that changes all partitions: retry")
	errLockLost = errors.New("UNCERTAIN this node was paused or cut off during the command, so a concurrent one may have run in a different order in some partitions")
)

// lockWithin is how long a destructive command waits for its turn.
const lockWithin = 10 * time.Second

// everywhere is a request without keys, such as FLUSHALL, that runs in all partitions and must cover each slot exactly once. It never
// blocks on a key.
type everywhere struct {
	router *slotRouter
	r      *replication.Request
	of     *commands.Spread
	parked time.Time // when it was queued to wait for a slot migration; see broadcasts
	// once is set for a read that later commands of its connection do not wait for. It is never
	// repeated, because it would then see their effects.
	once     bool
	twoPhase bool // Options.TwoPhase runs it

	now    *round
	ran    []commands.SpreadPart // the replies so far
	merged chan answer           // receives the reply while runLocked holds the lock
}

var _ way = (*everywhere)(nil)

func (e *everywhere) changes() bool { return e.r.Kind == replication.Change }

// addTo implements way.
func (e *everywhere) addTo(b *bins) {
	b.ordered = b.ordered || e.router.Routes == nil && e.changes() && !e.twoPhase
	if e.once {
		e.router.broadcasts.reading.Add(1)
	}
	if !e.changes() || e.router.broadcasts.begin(e) {
		e.firstRound().addTo(b)
	}
}

// firstRound returns the round that begins the request. In a cluster, partitions fail independently, so
// each must commit an empty transaction before any runs a destructive command.
func (e *everywhere) firstRound() *round {
	if !e.twoPhase && (e.router.Routes == nil || !e.of.Destructive()) {
		return e.roundIn(e.all())
	}
	e.now = newRound(e.router, nil, e.probed)
	e.now.whole = true
	for _, p := range e.all() {
		e.now.add(replication.Request{Exec: []*replication.Request{}, Proto: e.r.Proto, Pipeline: e.r.Pipeline, FollowsLoads: e.r.FollowsLoads}, p, nil)
	}
	return e.now
}

// probed is called when every partition has replied to the empty transaction.
func (e *everywhere) probed() {
	for _, a := range e.now.answers() {
		switch a.outcome {
		case replication.NotRun:
			e.fill(replication.NotRun, a.Reply)
			return
		case replication.Uncertain, replication.Dropped:
			e.fill(replication.NotRun, e.router.replyTimedOut(e.all()...))
			return
		}
	}
	go e.runLocked()
}

// runLocked runs the command while no other node runs a destructive one, so that all partitions
// apply them in the same order.
func (e *everywhere) runLocked() {
	defer e.router.Flush()
	ctx, cancel := context.WithTimeout(e.router.running, lockWithin)
	defer cancel()
	unlock, err := e.router.Lock(ctx)
	if err != nil {
		e.reply(replication.NotRun, wire.AppendError(nil, errLocked.Error()))
		return
	}
	if e.twoPhase {
		a, ok := e.router.TwoPhase.Execute(e.r)
		unlock()
		if ok {
			e.reply(a.Outcome, a.Reply)
		}
		return
	}
	e.merged = make(chan answer, 1)
	e.roundIn(e.all()).submit()
	select {
	case <-e.router.running.Done():
		unlock() // there is no reply, because a partition may still use the request
	case a := <-e.merged:
		if !unlock() && !commands.IsError(a.Reply) {
			a.outcome, a.Reply = replication.Uncertain, wire.AppendError(nil, errLockLost.Error())
		}
		e.reply(a.outcome, a.Reply)
	}
}

// all returns all routes, starting with that of a random slot. Some commands use only the first partition's reply.
func (e *everywhere) all() []*route {
	t := e.router.table.Load()
	from := t.of[rand.IntN(keyspace.Slots)]
	return e.router.scanned(e.r, slices.Concat(t.routes[from:], t.routes[:from]))
}

// scanned returns the routes that a request without keys covers.
func (r *slotRouter) scanned(q *replication.Request, routes []*route) []*route {
	if !q.LedOnly || r.Leads == nil {
		return routes
	}
	// Unowned slots are covered, because this node may lead their next owner.
	led := slices.DeleteFunc(slices.Clone(routes), func(p *route) bool { return !p.unowned() && !r.Leads(p.ID) })
	if len(led) == 0 || len(led) == 1 && led[0].unowned() { // this node leads no partition, so clients see it as a replica
		return routes
	}
	return led
}

func (e *everywhere) roundIn(routes []*route) *round {
	e.now = newRound(e.router, e.r.To, e.answered)
	e.now.whole, e.now.once = true, e.once
	for _, p := range routes {
		e.now.add(*e.r, p, nil)
	}
	return e.now
}

// answered is called when every partition has replied, or has returned its part unexecuted because slots have moved.
func (e *everywhere) answered() {
	var left []hashslot.Range
	for i, a := range e.now.answers() {
		if a.outcome == replication.Elsewhere {
			left = append(left, e.now.parts[i].at.Range)
		} else {
			e.ran = append(e.ran, a.SpreadPart)
		}
	}
	switch routes, exactly := e.router.table.Load().having(left); {
	case len(left) == 0:
		e.fill(replication.Ran, e.of.Merge(e.r.Args, e.r.Proto, e.ran))
	case e.once:
		e.fill(replication.NotRun, replication.ReplyInterrupted())
	case exactly && (e.changes() || !e.r.LedOnly): // another node may lead the new owner
		e.roundIn(routes).submit()
	case !e.changes():
		e.ran = nil
		e.roundIn(e.all()).submit()
	default:
		e.fill(replication.Uncertain, wire.AppendError(nil, errPartly.Error()))
	}
}

func (e *everywhere) fill(o replication.Outcome, reply []byte) {
	if e.merged != nil {
		e.merged <- answer{commands.SpreadPart{Reply: reply}, o}
		return
	}
	e.reply(o, reply)
}

func (e *everywhere) reply(o replication.Outcome, reply []byte) {
	if e.changes() {
		e.router.broadcasts.end()
	}
	if e.once {
		e.router.broadcasts.reading.Add(-1)
	}
	e.r.To.Fill(o, reply)
}

// having returns the routes that own any of these slots, and whether they own no others.
func (t *table) having(runs []hashslot.Range) (routes []*route, exactly bool) {
	exactly = true
	for _, p := range t.routes {
		common := 0
		for _, run := range runs {
			common += p.Intersect(run).Len()
		}
		if common > 0 {
			routes, exactly = append(routes, p), exactly && common == p.Len()
		}
	}
	return routes, exactly
}

func (e *everywhere) cancel()                         {}
func (e *everywhere) unblock(_ bool, done func(bool)) { done(false) }
func (e *everywhere) waits() bool                     { return false }
