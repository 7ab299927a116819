package resp

import (
	"bytes"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

type slotState uint8

const (
	slotWaiting  slotState = iota // waits for its reply, which Fill delivers
	slotParked                    // runs when it reaches the head of the queue
	slotHeld                      // its request is submitted when it reaches the head of the queue
	slotReturned                  // its request is retried when it reaches the head of the queue; reply holds the reason
	slotFilled
)

// slot is a position in a session's reply queue, together with the request that the reply answers.
type slot struct {
	request
	req     replication.Request // the request sent to the partition
	session *Session
	command *commands.Command
	keys    commands.Keys // the command's keys
	stats   *CommandStats
	next    *slot
	// tracker receives invalidations for the keys that the command reads. It is nil if tracking is off.
	tracker *tracking.Tracker

	// The fields below are protected by the session's lock once the slot is queued.
	state slotState
	reply []byte // buffered until all earlier requests are answered
	// trailing holds the messages to send immediately after the reply: messages to this client that the command caused, later messages
	// that must follow them, and invalidations of keys that the command read.
	trailing []byte
	// execution is the transaction to resume, if the slot is an EXEC that waits to run its connection and node commands.
	execution *execution
	// silent suppresses the reply, for CLIENT REPLY OFF or SKIP.
	silent bool
	// blocking is set if the command may block.
	blocking bool
	// final prevents reuse of the slot, because the router or a command may still reference it.
	final bool
	// begun is set once part of the reply is in the output; see FillPart.
	begun bool
	// dismissed is set once the server has cancelled the wait; see dismiss.go.
	dismissed bool
}

// Fill implements replication.Replier. Any goroutine may call it. Only the first call has an effect.
func (sl *slot) Fill(o replication.Outcome, reply []byte) {
	s := sl.session
	s.mu.Lock()
	if sl.state == slotFilled {
		s.mu.Unlock()
		return
	}
	switch {
	case sl.endsEmptyLocked(o, reply):
		sl.silent = true
	case o == replication.Dropped:
		s.aborted = true
	case len(reply) > 0 && reply[0] == '-' && !sl.begun:
		if sl.returns(reply) {
			sl.state, sl.final, sl.reply = slotReturned, true, bytes.Clone(reply)
			s.unlockAndNotify()
			return
		}
		sl.stats.Failed.Add(1)
		s.server.errors.count(reply)
	}
	s.fillLocked(sl, reply)
	s.unlockAndNotify()
}

// Took adds d to the command's execution time. again is true if the command was rerun after blocking, which does not count as another
// call.
func (sl *slot) Took(d time.Duration, again bool) { sl.stats.ran(d, again) }

// Waiting implements replication.WaitingReplier. Even a command without BLOCK can wait, and a poll may outlast its reply.
func (sl *slot) Waiting([][]byte, time.Time) {
	sl.session.mu.Lock()
	defer sl.session.mu.Unlock()
	sl.final = true
}

// RanInScript implements commands.ScriptListener.
func (sl *slot) RanInScript(c *commands.Command, failed bool, took time.Duration) {
	st := sl.session.stats.commands[c]
	st.Calls.Add(1)
	if failed {
		st.Failed.Add(1)
	}
	st.ran(took, false)
}

// Client returns the address and name of the client that sent the request.
func (sl *slot) Client() (addr, name string) {
	s := sl.session
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remote, s.info.name
}

// fillLocked sets the reply of a queued request, and moves the replies that are ready to the output buffer.
func (s *Session) fillLocked(sl *slot, reply []byte) {
	sl.state = slotFilled
	s.unfilled--
	s.unfilledBytes -= sl.size
	switch {
	case sl.silent || s.closed || s.aborted:
	case !s.withinLimitLocked(len(reply)):
		s.overflowLocked()
	case sl == s.queue.head:
		s.out.add(reply)
	default:
		sl.reply = append(sl.reply[:0], reply...)
		s.kept += len(reply)
	}
	if sl == s.queue.head {
		s.releaseTrailingLocked(sl)
		s.releaseLocked()
	}
	s.popLocked()
}

// popLocked dequeues the answered requests at the head of the reply queue, and moves their replies to the output buffer.
func (s *Session) popLocked() {
	for sl := s.queue.head; sl != nil && sl.state == slotFilled; sl = s.queue.head {
		s.queue.pop()
		if len(sl.reply) > 0 {
			s.kept -= len(sl.reply)
			if !s.closed && !s.aborted {
				s.out.add(sl.reply)
			}
		}
		s.releaseTrailingLocked(sl)
		s.done.push(sl)
	}
	s.wakePartsLocked()
}

// withinLimitLocked reports whether n more bytes of output fit within the hard limit.
func (s *Session) withinLimitLocked(n int) bool {
	hard := s.outputLimitLocked().Hard
	if hard == 0 {
		hard = maxOutput
	}
	return int64(s.unsentLocked()+n) <= hard
}

// listens reports whether the client receives pub/sub messages or MONITOR output.
func (s *Session) listens() bool { return s.pubsub.counts.Any() || s.info.monitor }

// outputLimitLocked returns the output limit for the session's client class.
func (s *Session) outputLimitLocked() OutputLimit {
	l := s.server.limits.Load()
	if s.listens() {
		return l.PubSubOutput
	}
	return l.Output
}

// unsentLocked returns the size of the replies that are complete but not yet sent.
func (s *Session) unsentLocked() int {
	return s.out.size + s.kept + s.gathered + s.writing + len(s.pubsub.held)
}

// overflowLocked drops all replies to a client that has exceeded its output limit, to free their memory. The session's goroutine then
// closes the connection.
func (s *Session) overflowLocked() {
	s.aborted, s.overflow = true, true
	s.out.drop()
	s.kept, s.gathered, s.pubsub.held, s.pubsub.last = 0, 0, nil, nil
	for sl := s.queue.head; sl != nil; sl = sl.next {
		sl.reply, sl.trailing = nil, nil
	}
}

// noteOverflow counts and logs a connection that was closed for exceeding its output limit.
func (s *Session) noteOverflow() {
	s.mu.Lock()
	overflow, notReading := s.overflow, s.notReading.timedOut
	s.overflow = false
	s.mu.Unlock()
	if !overflow {
		return
	}
	s.stats.OutputLimit.Add(1)
	if notReading {
		s.server.log.Warn("closed client that sends commands without reading the replies", "code", "client-not-reading", "client", s.remote)
		return
	}
	s.server.log.Warn("closed client that exceeded client-output-buffer-limit", "code", "client-output-buffer-limit", "client", s.remote)
}

// slotList is a queue of slots.
type slotList struct{ head, tail *slot }

func (l *slotList) push(sl *slot) {
	sl.next = nil
	if l.head == nil {
		l.head = sl
	} else {
		l.tail.next = sl
	}
	l.tail = sl
}

func (l *slotList) pop() {
	l.head = l.head.next
	if l.head == nil {
		l.tail = nil
	}
}

// errorReply appends the error reply for err to b, and counts it.
func (s *Session) errorReply(b []byte, err error) []byte {
	b = wire.AppendError(b, err.Error())
	s.server.errors.count(b)
	return b
}
