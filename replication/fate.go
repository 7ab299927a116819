//lint:file-ignore ST1005 Clients compare these texts.
package replication

import (
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// defaultGiveUp is how long a request may stay without an outcome before its client is told.
const defaultGiveUp = 10 * time.Second

// sendAgainAfter is how long a batch may stay without being applied before its origin sends it to the leader
// again. The leader may have had no room for it.
const sendAgainAfter = time.Second

// errUncertain is the reply to a request that was sent to a leader, if this node does not learn in time whether
// the log has it.
var errUncertain = errors.New("UNCERTAIN no leader could be reached in time: the command may have been carried out, or may yet be")

// runFate is the goroutine that looks after requests whose outcome takes long. The log decides whether a
// request is carried out; runFate only tells the client that the outcome takes too long.
func (p *Partition) runFate(ctx context.Context) {
	tick := time.NewTicker(readEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			p.state.clock.Now() // a later reading shows when the process stood still
			p.lookAtFate(now)
		}
	}
}

func (p *Partition) lookAtFate(now time.Time) {
	if p.term.alone.Load() {
		p.proposer.stuck.Store(false)
		return
	}
	p.lookForLeader(now)
	if err := p.room.look(now); err != nil {
		p.gate.refuseOverdue(now.Add(-sendAgainAfter), wire.AppendError(nil, err.Error()))
		p.Flush()
	}
	if reqs := p.gate.overdue(now.Add(-p.GiveUp)); len(reqs) > 0 {
		p.gate.refuseReads(reqs, wire.AppendError(nil, errDown.Error()))
		p.Flush()
	}
	oldest, waits := p.outbox.oldest()
	p.proposer.stuck.Store(p.term.down(now, p.GiveUp) || p.room.refusalOfGroup() != nil || waits && now.Sub(oldest) > p.GiveUp)
	if p.proposer.stuck.Load() {
		p.proposer.wake() // the proposer refuses the requests in the queue
	}
	if !waits {
		return
	}
	if now.Sub(oldest) > p.GiveUp {
		p.giveUp(p.outbox.abandon(now.Add(-p.GiveUp)))
	}
	if !p.term.leads.Load() && now.Sub(oldest) > sendAgainAfter {
		p.outbox.again()
		p.proposer.wake()
	}
}

// lookForLeader compares the leader that was announced with the one that Raft knows. An announcement may be
// lost, a node of version 0.2.0 may announce a term that another one leads, and no message tells that a leader is gone.
func (p *Partition) lookForLeader(now time.Time) {
	number := p.group.raft.CurrentTerm()
	_, id := p.group.raft.LeaderWithID()
	if number != p.group.raft.CurrentTerm() {
		return // the term has changed meanwhile, so this may be the leader of the old one
	}
	node, known := nodeOf(id)
	if p.term.compare(node, known, number, now) {
		p.announced(node, number)
	}
}

// giveUp answers requests whose outcome this node does not know. Changes get errUncertain; reads did not run,
// and get errDown or run on this replica's state.
func (p *Partition) giveUp(reqs []*Request) {
	if len(reqs) == 0 {
		return
	}
	unknown, down := wire.AppendError(nil, errUncertain.Error()), wire.AppendError(nil, errDown.Error())
	changes := 0
	for _, r := range reqs {
		switch {
		case !r.Woken && p.gate.isLocal(r):
			p.gate.readSoon(r)
		case r.looks():
			p.answerLost(r, NotRun, down)
		default:
			p.answerLost(r, Uncertain, unknown)
			changes++
		}
	}
	p.gate.ask() // reads need not wait for these batches any more
	if changes > 0 {
		p.Logger.Warn("told clients that the outcome of their commands is not known", "commands", changes)
	}
	p.Flush()
}

// answerLost answers a request whose real reply is lost, or will not come in time.
func (p *Partition) answerLost(r *Request, o Outcome, text []byte) {
	switch {
	case r.waitsHere():
		p.waits.refuse(r, o, text)
	case r.To != nil:
		for _, c := range r.Exec {
			c.To.Fill(o, text)
		}
		r.To.Fill(o, text)
	}
}

// restored is called after a leader's snapshot has replaced the state. The snapshot holds what some batches of
// this origin did, but not their replies, so their clients get errUncertain. The waiters look at the new state.
func (p *Partition) restored(seen originState) {
	if seen.Boot == p.Origin.Boot {
		var reqs []*Request
		for _, b := range p.outbox.upTo(seen.number) {
			reqs = append(reqs, b.reqs...)
		}
		p.giveUp(reqs)
	}
	p.proposer.free()
	p.gate.ask()
	p.waits.serveReady(p.waits.keys(nil))
	p.Flush()
}

// ReplyDown returns the reply to a request that has not run, and never will, as no leader was reached in time.
func ReplyDown() []byte { return wire.AppendError(nil, errDown.Error()) }

// ReplyUncertain returns the reply to a request that may have run, or may yet run.
func ReplyUncertain() []byte { return wire.AppendError(nil, errUncertain.Error()) }
