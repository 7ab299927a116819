package forward

import (
	"bytes"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
)

// Receive handles a message from a server. It does not retain the message.
func (cl *Client) Receive(node uint64, message []byte) {
	d := &decode.Reader{Rest: message[1:]}
	number, count, answered, leader := d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()
	share := hashslot.Assignment{Range: hashslot.Range{First: uint16(d.Uvarint()), End: uint16(d.Uvarint())}, Version: d.Uvarint()}

	cl.answering.Lock()
	defer cl.answering.Unlock()
	cl.mu.Lock()
	s := &cl.current
	present, earlier := s.server == node && s.number == number, cl.previous.server == node && cl.previous.number == number
	broken := present && (count != s.received || bytes.Equal(d.Rest, []byte{eventBye}))
	if present && !broken {
		s.received, s.leader = count+1, leader
		if !s.heard.IsZero() {
			s.heard = time.Now()
		}
		if leader != 0 {
			s.led = time.Now()
			cl.led = s.led
		}
	}
	cl.mu.Unlock()

	if present && !broken && share.Version > cl.Share().Version && share.Valid() {
		cl.share.Store(&share)
		cl.forwarder.o.Router.Refresh()
	}
	for (present && !broken || earlier) && len(d.Rest) > 0 && !d.Failed {
		cl.handle(d, number)
	}
	if broken || present && d.Failed {
		cl.endSession(func(s *clientSession) bool { return s.number == number })
	}
	cl.mu.Lock()
	if s.number == number && s.welcomed {
		cl.heard = max(cl.heard, answered)
	}
	moves := s.server == 0 || s.leader != s.server
	cl.mu.Unlock()
	cl.Front.Flush()
	cl.finishRound()
	if moves {
		cl.wake.Notify()
	}
}

// find returns the call that an event refers to, or nil if the call has an outcome or the event's session has ended.
func (cl *Client) find(session, number uint64) *call {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if c := cl.calls[number]; c != nil && c.sent && cl.current.number == session {
		return c
	}
	return nil
}

// handle handles the next event. For a session that has ended, only events that refer to no call have an effect.
func (cl *Client) handle(d *decode.Reader, session uint64) {
	kind := d.Byte()
	if kind == eventBye {
		return
	}
	number := d.Uvarint()
	c := cl.find(session, number)
	var r *replication.Request
	if c != nil {
		r = c.r
	}
	switch kind {
	case eventWelcome:
		cl.welcome(session, number, d.Uvarint() == 1)
	case eventReply:
		if o, took, replies := d.Uvarint(), d.Uvarint(), readList(d); c != nil && len(replies) > 0 && !d.Failed {
			cl.replied(c, replication.Outcome(o), time.Duration(took)*time.Microsecond, replies)
		}
	case eventWaiting:
		if left, args := d.Uvarint(), readList(d); c != nil && !d.Failed {
			cl.waiting(c, left, args)
		}
	case eventPart:
		if part := d.Bytes(); c != nil {
			cl.part(c, session, bytes.Clone(part))
		}
	case eventUnblocked:
		cl.unblocked(session, number, d.Uvarint() == 1)
	case eventEffect:
		e := commands.Effect{Kind: commands.EffectKind(d.Uvarint()), DB: int(d.Uvarint()), Event: string(d.Bytes()), Key: string(d.Bytes())}
		if r != nil {
			cl.Front.Emit(r.To, e)
		} else {
			cl.Front.Emit(nil, e)
		}
	case eventRead:
		if keys := readList(d); r != nil {
			cl.Front.Read(r, keys)
		}
	case eventChanged:
		var keys []string
		for _, key := range readList(d) {
			keys = append(keys, string(key))
		}
		cl.Front.Changed(r, keys)
	default:
		d.Fail()
	}
}

func (cl *Client) replied(c *call, o replication.Outcome, took time.Duration, replies [][]byte) {
	cl.mu.Lock()
	cl.dropLocked(c)
	if o != replication.Ran && c.isTimeout(o, replies[len(replies)-1]) {
		cl.noteTimeoutLocked(c)
	}
	if !cl.current.welcomed {
		cl.ran = append(cl.ran, ranCall{c.number, keysOf(c.r)})
	}
	reroute, refused, resumed := c.reroute, c.refused, c.resumed
	cl.mu.Unlock()
	inner, reply := replies[:len(replies)-1], replies[len(replies)-1]
	if o == replication.NotRun {
		cmd, _ := c.r.Op.(*commands.Command)
		reply = commands.ExplainUnsupported(cmd, reply)
	}
	switch nothing := o != replication.WouldChange && commands.IsNull(reply); {
	case nothing && refused != nil:
		cl.fill(c, replication.Ran, nil, refused)
	case o == replication.Elsewhere, nothing && reroute && (c.waits || o == replication.Dropped):
		cl.forwarder.o.Router.Returned(c.r)
	case resumed && commands.IsReply(reply, commands.ErrBroadcastPending): // it has bypassed the router's pause
		cl.forwarder.o.Router.Returned(c.r)
	default:
		if t, ok := c.r.To.(routing.Timed); ok && o == replication.Ran && c.r.Exec == nil {
			t.Took(took, false)
		}
		cl.fill(c, o, inner, reply)
	}
}

// fill delivers the reply to a call after dropLocked. For a transaction, inner holds the replies of its commands.
func (cl *Client) fill(c *call, o replication.Outcome, inner [][]byte, reply []byte) {
	cl.mu.Lock()
	parting := c.parting
	if parting {
		reply := bytes.Clone(reply)
		c.afterPart = func() { c.r.To.Fill(o, reply) }
	}
	cl.mu.Unlock()
	if parting {
		return
	}
	if c.r.Sequence && o == replication.Ran {
		c.r.Exec = c.r.Exec[:min(len(inner), len(c.r.Exec))]
	}
	for i := range min(len(inner), len(c.r.Exec)) {
		c.r.Exec[i].To.Fill(o, inner[i])
	}
	c.r.To.Fill(o, reply)
}

// waiting records that a call is blocked on a key, with the arguments and deadline needed to resume it on another server.
func (cl *Client) waiting(c *call, left uint64, args [][]byte) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if c.waits {
		return
	}
	if !slices.EqualFunc(args, c.r.Args, bytes.Equal) {
		for i := range args {
			args[i] = bytes.Clone(args[i])
		}
		c.r.Args = args
	}
	if left > 0 && c.r.Until == nil {
		c.r.Until = after(left)
	}
	c.waits = true
	cl.busy--
	cl.backlog.Add(-c.bytes)
}

// part delivers one part of a long reply to the connection, which may be slow, and then requests the next part.
func (cl *Client) part(c *call, session uint64, part []byte) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	c.parted, c.parting = true, true
	go func() {
		to, more := c.r.To.(replication.PartReplier)
		more = more && to.FillPart(part)
		cl.mu.Lock()
		c.parting = false
		if cl.current.number == session {
			cl.current.events = appendEvent(cl.current.events, eventMore, c.number, bit(more))
		}
		fill := c.afterPart
		cl.mu.Unlock()
		cl.wake.Notify()
		if fill != nil {
			fill()
			cl.Front.Flush()
		}
	}()
}

func (cl *Client) unblocked(session, number uint64, did bool) {
	cl.mu.Lock()
	s := &cl.current
	at := slices.IndexFunc(s.unblocked, func(c *call) bool { return c.number == number })
	if s.number != session || at < 0 {
		cl.mu.Unlock()
		return
	}
	c := s.unblocked[at]
	done := c.unblocks[0]
	s.unblocked, c.unblocks = slices.Delete(s.unblocked, at, at+1), c.unblocks[1:]
	cl.mu.Unlock()
	done(did)
}

// ranCall is a call that was executed in an earlier session.
type ranCall struct {
	number uint64
	keys   []string // nil if it affects all keys
}

func keysOf(r *replication.Request) (keys []string) {
	for _, one := range append([]*replication.Request{r}, r.Exec...) {
		if one.Exec == nil {
			for _, name := range commands.Names(routing.KeysOf(one), one.Args) {
				keys = append(keys, string(name))
			}
		}
	}
	return keys
}

// welcome resumes sending once the server has confirmed a new session and delivered the replies missed in earlier sessions. all is
// true if no such reply is missing, up to the log index upto.
func (cl *Client) welcome(session, upto uint64, all bool) {
	cl.mu.Lock()
	if cl.current.number != session {
		cl.mu.Unlock()
		return
	}
	last := map[string]uint64{} // the newest executed call, by key
	var lastOfAll, lastOfAny uint64
	for _, c := range cl.ran {
		lastOfAny = max(lastOfAny, c.number)
		if c.keys == nil {
			lastOfAll = max(lastOfAll, c.number)
		}
		for _, key := range c.keys {
			last[key] = max(last[key], c.number)
		}
	}
	overtaken := func(c *call) bool {
		keys := keysOf(c.r)
		return !routing.MayWait(c.r) && (c.number < lastOfAll || keys == nil && c.number < lastOfAny || slices.ContainsFunc(keys, func(key string) bool { return c.number < last[key] }))
	}
	var lost, again []*call
	for _, c := range cl.inOrderLocked() {
		if c.sent && (c.parted || !all && changes(c.r) || overtaken(c)) {
			cl.dropLocked(c)
			lost = append(lost, c)
			continue
		}
		if c.waits {
			cl.backlog.Add(c.bytes)
			c.resumed = true
		}
		c.sent, c.waits, again = false, false, append(again, c)
	}
	cl.current.welcomed, cl.unsent, cl.busy, cl.ran, cl.heard = true, again, 0, nil, max(cl.heard, upto)
	cl.mu.Unlock()
	for _, c := range lost {
		cl.lose(c, !all && changes(c.r), replication.ReplyInterrupted())
	}
	cl.Front.Changed(nil, nil)
	cl.wake.Notify()
}
