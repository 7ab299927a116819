package forward

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
)

// serverCall is a forwarded request on the server, and that request's Replier.
type serverCall struct {
	req       replication.Request
	forwarded replication.Forwarded
	session   *session
	inner     [][]byte     // the replies of a transaction's commands
	took      atomic.Int64 // execution time in nanoseconds
	// wanted is set when this partition has data for a blocking request that also waits in other partitions.
	wanted atomic.Bool
	isOpen bool      // it is in session.open; guarded by the session's lock
	more   chan bool // whether the client wants the next part of a long reply
}

// partsCall is a serverCall whose connection accepts a long reply in parts.
type partsCall struct{ *serverCall }

// innerCall is the Replier of a command in a forwarded transaction.
type innerCall struct{ of *serverCall }

func (c innerCall) Fill(_ replication.Outcome, reply []byte) {
	c.of.inner = append(c.of.inner, bytes.Clone(reply))
}

func (s *session) readCall(d *decode.Reader) (*serverCall, error) {
	c := &serverCall{session: s, forwarded: replication.Forwarded{Node: s.node, Session: s.number, Number: d.Uvarint(), Heard: s.heard}}
	r := &c.req
	flags, err := readRequest(d, r, s.server.forwarder.o.Table)
	r.SetForwarded(&c.forwarded)
	r.To, r.Client, r.Pipeline = c, c, pipelineOf(s.node, flags)
	if flags&flagParts != 0 {
		r.To = partsCall{c}
	}
	for _, inner := range r.Exec {
		inner.To, inner.Client = innerCall{c}, c
	}
	if flags&flagTurn != 0 {
		r.Turn = replication.TurnElsewhere(func() {
			c.wanted.Store(true)
			s.server.Partition.Cancel(r)
		})
	}
	if routing.MayWait(r) {
		s.add(c.openLocked)
	}
	return c, err
}

// openLocked registers the call, so that the client's events can refer to it. It returns events unchanged.
func (c *serverCall) openLocked(events []byte) []byte {
	c.session.open[c.forwarded.Number], c.isOpen = c, true
	return events
}

func (c *serverCall) call() *serverCall { return c }

// Fill implements replication.Replier.
func (c *serverCall) Fill(o replication.Outcome, reply []byte) {
	if o == replication.Elsewhere && c.session.isReplaced() {
		// The client resends the call in its next session. If the router rerouted it instead, later calls would overtake it there.
		c.session.obsolete.Store(true)
		c.session.due.Notify()
		return
	}
	if c.wanted.Load() && commands.IsNull(reply) && o != replication.Elsewhere {
		o, reply = replication.WouldChange, nil
	}
	c.session.add(func(b []byte) []byte {
		if c.isOpen {
			delete(c.session.open, c.forwarded.Number)
		}
		b = appendEvent(b, eventReply, c.forwarded.Number, uint64(o), uint64(time.Duration(c.took.Load()).Microseconds()), uint64(len(c.inner)+1))
		for _, inner := range c.inner {
			b = appendBytes(b, inner)
		}
		return appendBytes(b, reply)
	})
}

// Took implements routing.Timed.
func (c *serverCall) Took(d time.Duration, _ bool) { c.took.Add(int64(d)) }

// Waiting implements replication.WaitingReplier.
func (c *serverCall) Waiting(args [][]byte, until time.Time) {
	left := uint64(0)
	if !until.IsZero() {
		left = millisecondsUntil(until)
	}
	c.session.add(func(b []byte) []byte {
		return appendList(appendEvent(b, eventWaiting, c.forwarded.Number, left), args...)
	})
	c.session.due.Notify()
}

// FillPart implements replication.PartReplier.
func (c partsCall) FillPart(part []byte) bool {
	v := c.session
	v.add(func(b []byte) []byte {
		if c.more == nil {
			c.more = make(chan bool, 1)
		}
		return appendBytes(appendEvent(c.openLocked(b), eventPart, c.forwarded.Number), part)
	})
	v.due.Notify()
	select {
	case <-v.over:
		return false
	case more := <-c.more:
		return more
	}
}
