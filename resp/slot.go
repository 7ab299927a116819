package resp

import (
	"bytes"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/compat"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/replication"
)

type slotState uint8

const (
	slotWaiting  slotState = iota // waits for its reply, which Fill delivers
	slotParked                    // runs when it reaches the head of the queue
	slotHeld                      // its request is submitted when it reaches the head of the queue
	slotReturned                  // its request is retried when it reaches the head of the queue; reply holds the reason
	slotPlanned                   // is part of a sequence, and not in the queue yet
	slotRan                       // like slotPlanned, and reply holds its result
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
	// filter removes the fields that the client cannot parse. No reply that it applies to is sent in parts.
	filter compat.Filter

	// run is set if later commands have joined the slot's. size then includes them.
	run *run

	// The fields below are protected by the session's lock once the slot is queued.
	joined int // the number of commands that the slot answers, minus 1
	state  slotState
	reply  []byte // buffered until all earlier requests are answered
	// trailing holds the messages to send immediately after the reply: messages to this client that the command caused, later messages
	// that must follow them, and invalidations of keys that the command read.
	trailing []byte
	// execution is the transaction to resume, if the slot is an EXEC that waits to run its connection and node commands.
	execution *execution
	// silent suppresses the reply, for CLIENT REPLY OFF or SKIP.
	silent bool
	// blocking is set if the command may block.
	blocking bool
	// unserved is set if a command that may block has ended with a null reply.
	unserved bool
	// final prevents reuse of the slot, because the router or a command may still reference it.
	final bool
	// begun is set once part of the reply is in the output; see FillPart.
	begun bool
	// dismissed is set once the server has cancelled the wait; see dismiss.go.
	dismissed bool
	// alone is set if the request must not begin a sequence.
	alone bool
}

// Fill implements replication.Replier. Any goroutine may call it. Only the first call has an effect.
func (sl *slot) Fill(o replication.Outcome, reply []byte) {
	s := sl.session
	reply = sl.filter.Apply(reply)
	s.mu.Lock()
	if sl.state == slotFilled {
		s.mu.Unlock()
		return
	}
	sl.unserved = sl.blocking && commands.IsNull(reply)
	switch {
	case sl.endsEmptyLocked(o, reply):
		sl.silent = true
	case o == replication.Dropped:
		s.replies.abort()
	case len(reply) > 0 && reply[0] == '-' && !sl.begun:
		if sl.returns(reply) {
			sl.state, sl.final, sl.reply = slotReturned, true, bytes.Clone(reply)
			s.returned.add(sl)
			s.unlockAndNotify()
			return
		}
		s.countError(sl, reply)
	case len(s.returned) > 0 && sl != s.replies.slots.head:
		s.returned.ran(sl.command, sl.req.DB, sl.args, reply)
	}
	s.replies.fill(sl, reply)
	s.unlockAndNotify()
}

var _ replication.PartReplier = (*slot)(nil)

// FillPart implements replication.PartReplier: it sends one part of a long reply. It blocks until all earlier replies and the previous
// part have been sent; the caller builds the next part while this one is sent. Sending several parts at once would speed up a long
// reply at the expense of all other clients. For a client that keeps sending without reading, parts are buffered in memory.
func (sl *slot) FillPart(part []byte) bool {
	s := sl.session
	s.mu.Lock()
	for !s.replies.discards() && !sl.silent && (sl != s.replies.slots.head || s.replies.sending() && !s.mayBufferLocked()) {
		s.replies.awaitProgress(&s.mu)
	}
	if s.replies.discards() || sl.silent {
		s.mu.Unlock()
		return false
	}
	added := s.replies.addPart(sl, part)
	s.unlockAndNotify()
	s.server.Flush()
	return added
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

// insertAfter adds slots after one that is in the list.
func (l *slotList) insertAfter(at *slot, slots []*slot) {
	for _, sl := range slots {
		sl.next, at.next = at.next, sl
		if l.tail == at {
			l.tail = sl
		}
		at = sl
	}
}

func (l *slotList) pop() {
	l.head = l.head.next
	if l.head == nil {
		l.tail = nil
	}
}

// freshSlots holds slots until they enter the reply queue together, so that a pipeline acquires the
// session's lock once. Only the owner uses it.
type freshSlots struct {
	slots      slotList
	count      int
	waiting    int // commands without a reply
	bytes      int // size of the requests
	replyBytes int
}

func (f *freshSlots) add(sl *slot) {
	f.slots.push(sl)
	f.count++
	f.waiting++
}

// removeAfter removes the newest slot, whose command has joined the run in the slot before it.
func (f *freshSlots) removeAfter(run *slot) { run.next, f.slots.tail = nil, run }

// addHidden adds a slot that is no command of the client.
func (f *freshSlots) addHidden(sl *slot) {
	f.slots.push(sl)
	f.waiting++
}

// answer sets the reply of a request that has just been parsed, and whose slot is not in the reply queue yet.
func (f *freshSlots) answer(sl *slot, reply []byte) {
	sl.state = slotFilled
	f.waiting--
	if !sl.silent {
		sl.reply = append(sl.reply[:0], reply...)
		f.replyBytes += len(reply)
	}
}
