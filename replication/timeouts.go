//lint:file-ignore ST1005 Clients compare these texts.
package replication

import (
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/resp/wire"
)

// defaultGiveUp is the default request timeout: how long a request may have no outcome before its client gets an error.
const defaultGiveUp = 10 * time.Second

// sendAgainAfter is how long a batch may remain unapplied before its node resends it. The leader may have dropped it for lack of
// space.
const sendAgainAfter = time.Second

// errUncertain is the reply to a request that was sent to a leader, if this node does not learn in time whether it was committed.
var errUncertain = errors.New("UNCERTAIN timed out waiting for a leader: the command may have been executed, or may still be")

// timeouts resends or fails the requests that have had no outcome for too long.
type timeouts struct {
	p *Partition
}

// run periodically checks for timed-out requests. The log alone decides whether a request is executed; run only reports the timeout to
// the client.
func (tm *timeouts) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-syncx.NextTick(readEvery):
			tm.p.tickClock()
			tm.check(now)
		}
	}
}

func (tm *timeouts) check(now time.Time) {
	if tm.p.term.alone.Load() {
		tm.p.proposer.stuck.Store(false)
		return
	}
	tm.checkLeader(now)
	if err := tm.p.space.check(now); err != nil {
		tm.p.readIndexer.refuseOverdue(now.Add(-sendAgainAfter), wire.AppendError(nil, err.Error()))
		tm.p.Flush()
	}
	patience := tm.p.GiveUp
	if tm.p.term.failing(now) {
		patience = 0
		tm.p.waits.refuseChanges(ReplyInterrupted()) // blocked workers must move to another node
	}
	if reqs := tm.p.readIndexer.overdue(now.Add(-patience)); len(reqs) > 0 {
		tm.p.readIndexer.refuseReads(reqs, wire.AppendError(nil, tm.p.term.timeoutError().Error()))
		tm.p.Flush()
	}
	oldest, waits := tm.p.outbox.oldest()
	tm.p.proposer.stuck.Store(tm.p.term.down(now, tm.p.GiveUp) || tm.p.space.refusalOfGroup() != nil || waits && now.Sub(oldest) > tm.p.GiveUp)
	if tm.p.proposer.stuck.Load() {
		tm.p.proposer.wake() // the proposer refuses the requests in the queue
	}
	if !waits {
		return
	}
	if now.Sub(oldest) > patience {
		tm.giveUp(tm.p.outbox.abandon(now.Add(-patience)), tm.p.term.timeoutError())
	}
	if !tm.p.term.leads.Load() && now.Sub(oldest) > sendAgainAfter {
		tm.p.outbox.resend()
		tm.p.proposer.wake()
	}
}

// checkLeader compares the announced leader with the leader that Raft knows. An announcement may be lost, and no message reports
// the loss of a leader.
func (tm *timeouts) checkLeader(now time.Time) {
	number := tm.p.group.raft.CurrentTerm()
	_, id := tm.p.group.raft.LeaderWithID()
	if number != tm.p.group.raft.CurrentTerm() {
		return // the term has changed meanwhile, so this may be the leader of the old one
	}
	node, known := raftshim.NodeOf(id)
	if tm.p.term.compare(node, known, number, now) {
		tm.p.leadership.announced(node, number)
	}
}

// giveUp answers requests whose outcome is unknown to this node. Writes get errUncertain. Reads have not run, so they get readErr or
// run on this replica's local state.
func (tm *timeouts) giveUp(reqs []*Request, readErr error) {
	if len(reqs) == 0 {
		return
	}
	unknown, down := wire.AppendError(nil, errUncertain.Error()), wire.AppendError(nil, readErr.Error())
	changes := 0
	for _, r := range reqs {
		switch {
		case r.isPiece(): // its sequence is among reqs
		case !r.Woken && tm.p.readIndexer.isLocal(r):
			tm.p.readIndexer.readSoon(r)
		case r.isReadOnly():
			tm.answerLost(r, NotRun, down)
		default:
			tm.answerLost(r, Uncertain, unknown)
			changes++
		}
	}
	tm.p.readIndexer.wake() // reads need not wait for these batches any more
	tm.p.proposer.settle()
	if changes > 0 {
		tm.p.Logger.Warn("commands timed out with an unknown outcome; replied UNCERTAIN", "code", "client-outcome-uncertain", "commands", changes)
	}
	tm.p.Flush()
}

// answerLost answers a request whose real reply is lost or will not arrive in time.
func (tm *timeouts) answerLost(r *Request, o Outcome, text []byte) {
	switch {
	case r.waitsHere():
		tm.p.waits.refuse(r, o, text)
	case r.To != nil:
		for _, c := range r.Exec {
			c.To.Fill(o, text)
		}
		r.To.Fill(o, text)
	}
}

// restored is called after a leader's snapshot has replaced the state. The snapshot contains the effects of some of this node's
// batches, but not their replies, so their clients get errUncertain. Blocked requests are polled against the new state.
func (tm *timeouts) restored(seen originState) {
	if seen.Boot == tm.p.Origin.Boot {
		var reqs []*Request
		for _, b := range tm.p.outbox.upTo(seen.number) {
			reqs = append(reqs, b.unanswered()...)
		}
		tm.giveUp(reqs, errInterrupted)
	}
	tm.p.proposer.free()
	tm.p.readIndexer.wake()
	tm.p.waits.pollAll() // the snapshot may include a clock step
	tm.p.waits.serveReady(tm.p.waits.everyKey())
	tm.p.proposer.settle()
	tm.p.Flush()
}

// ReplyTimedOut returns the reply to a request that has timed out, has not run, and never will. hasLeader tells overload from a lost
// quorum.
func ReplyTimedOut(hasLeader bool) []byte {
	if hasLeader {
		return wire.AppendError(nil, errOverloaded.Error())
	}
	return wire.AppendError(nil, errDown.Error())
}

// ReplyInterrupted returns the reply to a request that has not run, and never will, because this node lost access to its partition.
func ReplyInterrupted() []byte { return wire.AppendError(nil, errInterrupted.Error()) }

// ReplyUncertain returns the reply to a request that may have run, or may yet run.
func ReplyUncertain() []byte { return wire.AppendError(nil, errUncertain.Error()) }
