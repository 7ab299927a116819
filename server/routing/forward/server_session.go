package forward

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// maxUnsent limits the bytes of events queued for a client. A session that exceeds it is ended.
const maxUnsent = 1 << 30

// maxThrottle limits how long the messages that have arrived together wait for memory. All other requests of the session wait with them.
const maxThrottle = 250 * time.Millisecond

// session is the server's state of a forwarding session. One goroutine handles the client's messages, and another sends events.
type session struct {
	server       *Server
	node, number uint64
	tracks       atomic.Bool
	welcomed     atomic.Bool
	obsolete     atomic.Bool // a call has not run because the session is replaced; the session ends after the next flush
	unflushed    atomic.Bool // events were added since the last Flush
	arrived, due syncx.Signal
	over         chan struct{}
	endOnce      sync.Once
	heard        uint64    // the log index up to which the client has all replies; owned by the read goroutine
	deadline     time.Time // see maxThrottle; owned by the read goroutine

	mu       sync.Mutex // guards the fields below
	received uint64
	inbox    [][]byte
	events   []byte
	open     map[uint64]*serverCall // the calls that may block on a key, or on a slow connection
}

func newServerSession(h *Server, node, number uint64) *session {
	return &session{server: h, node: node, number: number, arrived: syncx.NewSignal(), due: syncx.NewSignal(), over: make(chan struct{}), open: map[uint64]*serverCall{}}
}

func (s *session) end() { s.endOnce.Do(func() { close(s.over) }) }

// enqueue queues the body of a client's message. It ends the session if the sequence number count shows a gap.
func (s *session) enqueue(count uint64, rest []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if count != s.received {
		s.end()
		return
	}
	s.received, s.inbox = count+1, append(s.inbox, rest)
	s.arrived.Notify()
}

// add adds events. They are sent at the next flush.
func (s *session) add(appendTo func([]byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unflushed.Store(true)
	s.events = appendTo(s.events)
	if len(s.events) > maxUnsent {
		s.events = nil
		s.end()
	}
}

func (s *session) ended() bool {
	return syncx.Closed(s.over)
}

// isReplaced reports whether the log has a later session of the client's node.
func (s *session) isReplaced() bool { return s.server.Partition.Current(s.node) > s.number }

// numberOf returns the call number for a request's Replier or Client, or 0 if the request does not belong to this session.
func (s *session) numberOf(to any) uint64 {
	if c, ok := to.(interface{ call() *serverCall }); ok && c.call().session == s {
		return c.call().forwarded.Number
	}
	return 0
}

// read handles the client's messages until the session ends, and then cancels its blocked calls.
func (s *session) read() {
	silent := time.NewTimer(silentFor)
	defer silent.Stop()
	for !s.ended() {
		select {
		case <-s.over:
		case <-silent.C:
			s.end()
		case <-s.arrived:
			s.mu.Lock()
			inbox := s.inbox
			s.inbox = nil
			s.mu.Unlock()
			s.deadline = time.Now().Add(maxThrottle)
			for _, message := range inbox {
				s.handle(&decode.Reader{Rest: message})
			}
			silent.Reset(silentFor)
		}
	}
	s.server.forget(s)
	s.mu.Lock()
	open := slices.Collect(maps.Values(s.open))
	s.mu.Unlock()
	for _, c := range open {
		s.server.Partition.Cancel(&c.req)
	}
}

func (s *session) handle(d *decode.Reader) {
	p := s.server.Partition
	s.heard = d.Uvarint()
	s.tracks.Store(d.Uvarint() == 1)
	var reqs []*replication.Request
	for len(d.Rest) > 0 && !d.Failed && !s.ended() {
		switch kind := d.Byte(); kind {
		case eventBegin:
			s.welcome()
		case eventCall:
			reqs = s.call(d, reqs)
		case eventBye:
			s.end()
		default:
			s.handleCallEvent(kind, d)
		}
	}
	if d.Failed {
		s.end()
	} else if len(reqs) > 0 {
		p.Submit(reqs)
	}
}

// outcome receives the outcome of an internal request.
type outcome chan replication.Outcome

func (ou outcome) Fill(o replication.Outcome, _ []byte) { ou <- o }

// welcome commits the start of the session to the log, and sends the replies that the client has missed.
func (s *session) welcome() {
	p, done := s.server.Partition, make(outcome, 1)
	p.Begin(s.node, s.number, done)
	select {
	case <-s.over:
		return
	case o := <-done:
		if o != replication.Ran || p.Current(s.node) != s.number {
			s.end()
			return
		}
	}
	kept, upto, all := p.MissedReplies(s.node, s.heard)
	s.add(func(b []byte) []byte {
		for _, k := range kept {
			b = appendList(appendEvent(b, eventReply, k.Number, uint64(k.Outcome), 0), k.Replies...)
		}
		return appendEvent(b, eventWelcome, upto, bit(all))
	})
	s.welcomed.Store(true)
	s.due.Notify()
}

// call decodes a call and appends its request to reqs. If the request must load data from disk, call first submits the earlier
// requests, and later requests wait for the load.
func (s *session) call(d *decode.Reader, reqs []*replication.Request) []*replication.Request {
	c, err := s.readCall(d)
	if d.Failed {
		return reqs
	}
	if err == nil {
		err = s.server.Partition.Prepare(&c.req, s.deadline)
	}
	if load := c.req.Load; err == nil && load != nil {
		s.server.Partition.Submit(reqs)
		reqs, c.req.Load = nil, nil
		err = load()
	}
	if err != nil {
		c.Fill(replication.NotRun, wire.AppendError(nil, err.Error()))
		s.due.Notify()
		return reqs
	}
	return append(reqs, &c.req)
}

// handleCallEvent handles an event that refers to an earlier call.
func (s *session) handleCallEvent(kind byte, d *decode.Reader) {
	number, flag := d.Uvarint(), kind != eventCancel && d.Uvarint() == 1
	s.mu.Lock()
	c := s.open[number]
	s.mu.Unlock()
	unblocked := func(did bool) {
		s.add(func(b []byte) []byte { return appendEvent(b, eventUnblocked, number, bit(did)) })
		s.due.Notify()
	}
	switch {
	case kind != eventCancel && kind != eventUnblock && kind != eventMore:
		d.Fail()
	case c == nil && kind == eventUnblock:
		unblocked(false)
	case c == nil:
	case kind == eventCancel:
		s.server.Partition.Cancel(&c.req)
	case kind == eventUnblock:
		s.server.Partition.Unblock(&c.req, flag, unblocked)
	default:
		c.more <- flag // never blocks: the client acknowledges each part once
	}
}

// write sends events until the session ends.
func (s *session) write() {
	ping := syncx.NextTick(pingEvery)
	var head, last, events []byte
	for count, pings := uint64(0), true; ; {
		answered, replaced := uint64(0), s.obsolete.Load() || pings && s.isReplaced()
		if s.welcomed.Load() {
			answered = s.server.Partition.Answered() // read this first, so that events includes all replies up to that index
		}
		s.mu.Lock()
		events, s.events = s.events, events[:0]
		s.mu.Unlock()
		if s.ended() { // send only a goodbye: the events may be incomplete, or include replies to calls that the session's end has cancelled
			s.server.Send(s.node, refusal(appendNumbers([]byte{toServer}, s.number)))
			return
		}
		leader, _, _ := s.server.Partition.Leader()
		share := s.server.Partition.Slots()
		head = appendNumbers(head[:0], leader, uint64(share.First), uint64(share.End), share.Version)
		if pings || len(events) > 0 || string(head) != string(last) {
			s.send(appendNumbers([]byte{toClient}, s.number, count, answered), head, events)
			count, head, last = count+1, last, head
		}
		if replaced {
			s.end()
		}
		if cap(events) > 4*messageBytes {
			events = nil
		}
		select {
		case <-s.over:
		case <-s.due:
			pings = false
		case <-ping:
			ping, pings = syncx.NextTick(pingEvery), true
		}
	}
}

func (s *session) send(body ...[]byte) {
	for !s.server.Send(s.node, body...) {
		select {
		case <-s.over:
			return
		case <-time.After(sendAgain):
		}
	}
}
