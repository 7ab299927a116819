package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// No command may run before an earlier EXEC, blocking command or command without keys is answered.
// Waiting for each reply would cost one sync each. So a session that meets such a command parses the
// rest of its input ahead, and submits as much of it as possible as one request: a sequence
// (sequence_plan.go). It dispatches whatever the sequence has not run as if it had just arrived.

// lookahead holds the requests that are parsed, but not dispatched. Only the session's owner uses it.
type lookahead struct {
	slots        slotList
	count, bytes int
	err          error // why the input after the slots cannot be parsed
	// collects is set while new requests are appended, before a sequence is planned.
	collects bool
	// stale is set if the slots were read before the last sequence ran, so more input may be waiting.
	stale bool
	// window is the number of slots after which a sequence ends, or 0 for no limit. It bounds the work
	// that is wasted on sequences that end early.
	window int
	// spreads is set once a command without keys has needed several partitions.
	spreads bool
}

const minWindow = 16

func (a *lookahead) isEmpty() bool { return a.count == 0 && a.err == nil }

func (a *lookahead) push(sl *slot) {
	a.slots.push(sl)
	a.count++
	a.bytes += sl.size
}

func (a *lookahead) pushFront(sl *slot) {
	sl.next, a.slots.head = a.slots.head, sl
	if sl.next == nil {
		a.slots.tail = sl
	}
	a.count++
	a.bytes += sl.size
}

func (a *lookahead) pop() *slot {
	sl := a.slots.head
	a.slots.pop()
	a.count--
	a.bytes -= sl.size
	return sl
}

// endedEarly adapts the window to a sequence of which only the given number of slots has run.
func (a *lookahead) endedEarly(ran int) { a.window = max(2*ran, minWindow) }

// completed adapts the window to a sequence of the given number of slots that has run as planned.
func (a *lookahead) completed(ran int) {
	if a.window > 0 {
		a.window = max(a.window, 4*ran)
	}
}

// hasMoreInput reports whether another request probably follows the one being dispatched.
func (s *Session) hasMoreInput() bool {
	return s.ahead.count > 0 || s.parser.buffered() > 0 || s.parser.filled
}

// beginsSequence reports whether to look ahead from a command that may hold back its connection, or
// follows a read that takes several steps.
func (s *Session) beginsSequence(cmd *commands.Command, sl *slot) bool {
	switch {
	case sl.alone || s.tx != nil || !s.hasMoreInput():
		return false
	case cmd.NeedsPartition() && s.base.commands+s.fresh.waiting > 0 && s.awaitsSteps(cmd, sl):
	case !cmd.MayHoldConnection(), cmd.Class == commands.Barrier && !cmd.Has(commands.Stateless):
		return false
	case cmd.MayBlock != nil && !cmd.MayBlock(sl.args), cmd.SpansPartitions() && s.ahead.spreads:
		return false
	case cmd.Class == commands.Read && s.server.node.Cluster() == nil && s.base.commands+s.fresh.waiting == len(s.reads):
		return false // it is answered at once, without waiting for the syncs of other clients
	}
	// The effects of a sequence's commands on their own connection would be out of order.
	return s.info.user != nil && len(s.watches.keys) == 0 && s.mode == commands.ReplyOn && !s.skip &&
		!s.Subscribed() && !s.server.Monitored()
}

// beginLookahead puts a request back, and starts to collect those after it.
func (s *Session) beginLookahead(cmd *commands.Command, sl *slot) {
	s.runReads()
	sl.command = cmd
	s.ahead.pushFront(sl)
	s.ahead.collects = true
}

// collectAhead appends a newly parsed request. Its command is nil if dispatch must reject it.
func (s *Session) collectAhead(sl *slot) {
	sl.command, _ = s.server.table.Find(sl.args)
	s.ahead.push(sl)
}

// advanceAhead takes the next step with the requests that were parsed ahead. It returns false if
// the session must parse another request first.
func (s *Session) advanceAhead() bool {
	a, o := &s.ahead, &s.server.options
	switch {
	case a.collects && a.err == nil && a.count < o.MaxUnfinished && a.bytes < o.MaxUnfinishedBytes:
		return false
	case a.collects:
		s.submitSequence()
	case a.count > 0:
		sl := a.pop()
		sl.req, sl.state, sl.reply, sl.tracker = replication.Request{}, slotWaiting, sl.reply[:0], nil
		s.dispatch(sl)
	default:
		s.rejectInput(a.err)
		a.err = nil
	}
	return true
}

// endOfInput is called if the parser has no further request to collect, because of err if that is
// not nil. A pipeline that is larger than the read buffer still becomes one sequence.
func (s *Session) endOfInput(err error) {
	a := &s.ahead
	mayHaveMore := err == nil && !s.ended && (s.parser.filled || a.stale)
	a.err, a.stale = err, false
	if !mayHaveMore || !s.owner.readMore() {
		s.submitSequence()
	}
}

// discardAhead drops the requests that a closing session will never run.
func (s *Session) discardAhead() {
	if s.wait != nil && s.wait.req.Sequence {
		return // the partition still uses them
	}
	for s.ahead.count > 0 {
		sl := s.ahead.pop()
		sl.final = true // the reply queue may refer to it, for invalidations
		s.pool.recycle(sl)
	}
}
