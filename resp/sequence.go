package resp

import (
	"bytes"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// sequence is a submitted sequence. Its slot holds a position in the reply queue, but has no reply.
// The requests of its commands stay in the lookahead until it is known which of them have run.
type sequence struct {
	slot
	members []*replication.Request // as planned; the request's Exec is shortened to those that have run

	// The fields below are set by Fill.
	outcome replication.Outcome
	failure []byte // the reply, unless the outcome is Ran
}

// Fill implements replication.Replier. The session's goroutine then calls answer.
func (q *sequence) Fill(o replication.Outcome, reply []byte) {
	s := q.session
	s.mu.Lock()
	q.outcome, q.state = o, slotParked
	if o != replication.Ran {
		q.failure = bytes.Clone(reply)
	}
	s.unlockAndNotify()
}

// member is the replier of a command in a sequence.
type member struct{ *slot }

// Fill implements replication.Replier. It keeps the reply until the slot is in the reply queue.
func (m member) Fill(o replication.Outcome, reply []byte) {
	s := m.session
	s.mu.Lock()
	if m.state != slotPlanned {
		s.mu.Unlock()
		m.slot.Fill(o, reply)
		return
	}
	m.state, m.reply = slotRan, m.reply[:0]
	if o == replication.Dropped {
		s.replies.abort()
	}
	s.returned.ran(m.command, m.req.DB, m.args, reply)
	s.replies.noteSize(len(reply))
	if m.req.Step.Has(replication.Begins) {
		s.replies.beginUnit()
	}
	if s.replies.gather(len(reply)) || commands.IsError(reply) { // even a lost client's command may need a retry
		m.reply = append(m.reply, reply...)
	}
	s.mu.Unlock()
}

// decided returns the commands whose outcome is that of the sequence. After any other error than a
// timeout, each command is dispatched again, because the error may concern only some of them.
func (q *sequence) decided() []*replication.Request {
	if broken.Is(broken.SequenceRunsTwice) && len(q.req.Exec) < len(q.members) {
		return nil
	}
	if q.outcome == replication.Ran || q.outcome == replication.Uncertain || errcode.OfReply(q.failure) == errcode.ClusterDown {
		return q.req.Exec
	}
	return nil
}

// failureOf returns the reply to a unit of a sequence that has timed out.
func (q *sequence) failureOf(writes bool) []byte {
	if q.outcome == replication.Uncertain && !writes {
		return replication.ReplyInterrupted()
	}
	return q.failure
}

// answer moves the requests whose outcome is known from the lookahead to the reply queue. They are
// answered even if the session may run nothing now.
func (q *sequence) answer() {
	s, decided := q.session, q.decided()
	s.mu.Lock()
	s.replies.endGather()
	s.mu.Unlock()
	before := s.ahead.count
	var late []*slot
	if n := len(decided); n > 0 {
		late = q.answerUpTo(decided[n-1].To.(member).slot)
	}
	q.prepareNext(len(decided), before-s.ahead.count)
	s.enqueue()
	for _, sl := range late {
		sl.awaitReply()
	}
	s.mu.Lock()
	s.replies.endGather() // a long read may have ended meanwhile
	if q.outcome == replication.Dropped {
		s.replies.abort()
	}
	s.replies.fill(&q.slot, nil)
	s.mu.Unlock()
}

// prepareNext decides how the session continues after the given numbers of members and slots.
func (q *sequence) prepareNext(members, slots int) {
	a := &q.session.ahead
	a.stale = a.count > 0
	if members == len(q.members) {
		a.completed(slots)
		return
	}
	a.endedEarly(slots)
	if next := q.members[members]; members == 0 {
		a.slots.head.alone = true
	} else if next.Step.Has(replication.Stops) {
		next.To.(member).alone = true
	}
}

// answerUpTo answers the units up to that of last. It returns the slots that need awaitReply.
func (q *sequence) answerUpTo(last *slot) (late []*slot) {
	s := q.session
	for done := false; !done; {
		sl, caching := s.takeAhead(), s.track.caching
		switch {
		case sl.command.Has(commands.BeginsMulti):
			done = q.answerTransaction(sl, last)
		case !sl.command.NeedsPartition():
			s.countCall(sl)
			s.fresh.answer(sl, s.serve(sl, nil))
		default:
			done = sl == last
			if !q.answerSingle(sl) {
				late = append(late, sl)
			}
		}
		if caching {
			s.track.endCaching(sl.command, false)
		}
	}
	return late
}

// takeAhead gives the first request of the lookahead its position in the reply order.
func (s *Session) takeAhead() *slot {
	sl := s.ahead.pop()
	s.fresh.add(sl)
	s.lastCmd = sl.command
	return sl
}

// answerSingle answers a command outside a transaction. It returns false if there is no reply yet,
// or if the reply is an error, after which the command may have to be retried.
func (q *sequence) answerSingle(sl *slot) bool {
	s := q.session
	s.countCall(sl)
	if q.outcome != replication.Ran {
		sl.state, sl.reply = slotRan, append(sl.reply[:0], q.failureOf(sl.command.Class == commands.Log)...)
	}
	s.mu.Lock()
	ran := sl.state == slotRan
	s.mu.Unlock()
	if !ran || commands.IsError(sl.reply) {
		return false
	}
	s.fresh.answer(sl, sl.filter.Apply(sl.reply))
	return true
}

// awaitReply turns a member that is in the reply queue into an ordinary request.
func (sl *slot) awaitReply() {
	s := sl.session
	s.mu.Lock()
	ran, reply := sl.state == slotRan, sl.reply
	sl.state, sl.reply = slotWaiting, nil
	s.mu.Unlock()
	if ran {
		sl.req.InExec, sl.req.Step = sl.req.Step.Has(replication.Stops), 0 // a retry must not block
		sl.Fill(replication.Ran, reply)
	}
}

// answerTransaction answers the requests from MULTI to EXEC, and reports whether last is among them.
func (q *sequence) answerTransaction(multi, last *slot) (hasLast bool) {
	s := q.session
	s.countCall(multi)
	s.fresh.answer(multi, s.serve(multi, nil))
	s.endTransaction()
	n, keyed, writes := 0, false, false
	exec := s.takeAhead()
	for ; exec.command.Class != commands.Transact; exec = s.takeAhead() {
		n++
		hasLast = hasLast || exec == last
		keyed = keyed || exec.command.NeedsPartition()
		writes = writes || exec.command.Class == commands.Log
	}
	s.countCall(exec)
	failed := keyed && q.outcome != replication.Ran
	reply := wire.AppendArray(exec.reply[:0], n)
	for sl := multi.next; sl != exec; sl = sl.next {
		s.countCall(sl)
		if !failed {
			reply = append(reply, s.resultInExec(sl)...)
		}
		s.fresh.answer(sl, wire.AppendSimple(s.pool.scratch[:0], "QUEUED"))
	}
	if failed {
		reply = append(reply[:0], q.failureOf(writes)...)
		s.countError(exec, reply)
	}
	exec.reply = reply
	s.fresh.answer(exec, reply)
	return hasLast
}

// resultInExec returns the reply of a command in a transaction that has run.
func (s *Session) resultInExec(sl *slot) []byte {
	if !sl.command.NeedsPartition() {
		return s.serve(sl, nil)
	}
	reply := sl.filter.Apply(sl.reply)
	if commands.IsError(reply) {
		s.countError(sl, reply)
	}
	return reply
}
