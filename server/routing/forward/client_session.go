package forward

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
)

const (
	// giveUpAfter is the request timeout. It is the same as on a node with a replica.
	giveUpAfter = 10 * time.Second
	// The client tries another server if the current one does not begin the session within welcomeWithin, or knows no leader for
	// leaderWithin.
	welcomeWithin = 2 * time.Second
	leaderWithin  = 1500 * time.Millisecond
	// leaderKnownFor is how long a server's report of a leader counts when a request times out. It outlasts a session with a silent
	// server, but not the requests that were waiting when the quorum was lost.
	leaderKnownFor = giveUpAfter / 2
	// sessionRetry is the minimum time between the starts of two sessions. followAfter is the minimum age of a session before the
	// client switches to a new leader.
	sessionRetry = 20 * time.Millisecond
	followAfter  = 250 * time.Millisecond
	// checkEvery is how often a client checks its server and its timeouts; see checkInterval.
	checkEvery = pingEvery / 5
	// pauseFor is how long new requests are held back before that switch, while earlier requests complete.
	pauseFor = 200 * time.Millisecond
)

// clientSession is the client's state of a forwarding session.
type clientSession struct {
	server, number  uint64 // server is 0 if there is no session
	welcomed        bool
	began           time.Time
	lastSent, heard time.Time // when the last message was sent, and received
	sent, received  uint64
	leader          uint64    // as reported by the server
	led             time.Time // when the server last knew a leader
	leaves          time.Time // when the client began to hold back calls in order to switch to the leader; zero otherwise
	tracks          bool      // whether any connection uses client-side caching, as last sent to the server
	events          []byte
	unblocked       []*call // the calls for which the server has yet to answer an unblock request
	ended           uint64  // the node that served the previous session
}

// Run forwards requests until ctx ends, and then fails all remaining requests.
func (cl *Client) Run(ctx context.Context) {
	var message []byte
	var checked time.Time
	var tick <-chan time.Time
	interval := time.Duration(0) // of tick
	for ctx.Err() == nil {
		var again <-chan time.Time
		if now := time.Now(); syncx.Ticks(now, checkEvery) != syncx.Ticks(checked, checkEvery) {
			checked = now
			cl.endSession(cl.hasFaultyServer)
			cl.giveUp(now.Add(-giveUpAfter))
		}
		if cl.aclChanged.Swap(false) {
			cl.checkACL()
		}
		cl.chooseServer()
		var more bool
		message, more = cl.sendNext(message[:0])
		if more {
			continue
		}
		cl.finishRound()
		if cl.needsPoll() {
			again = time.After(sessionRetry)
		}
		if wanted := cl.checkInterval(); wanted != interval {
			tick, interval = syncx.NextTick(wanted), wanted
		}
		select {
		case <-ctx.Done():
		case <-cl.wake:
		case <-again:
		case <-tick:
			interval = 0
		}
	}
	cl.mu.Lock()
	cl.closed = true
	if s := &cl.current; s.server != 0 {
		cl.Send(s.server, appendEvent(appendNumbers([]byte{toServer}, s.number, s.sent, cl.heard, 0), eventBye))
	}
	cl.mu.Unlock()
	cl.endSession(func(*clientSession) bool { return true })
	cl.giveUp(time.Now().Add(time.Hour))
}

// checkInterval returns how often Run wakes by itself. While no timeout is near, it only sends its pings, at
// the same times as all other clients.
func (cl *Client) checkInterval() time.Duration {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	s := &cl.current
	if len(cl.calls) == 0 && s.welcomed && s.leader == s.server && time.Since(s.heard) < silentFor/2 {
		return pingEvery
	}
	return checkEvery
}

// needsPoll reports whether Run must check the session again soon, even without a wake-up.
func (cl *Client) needsPoll() bool {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return cl.current.server == 0 || !cl.current.leaves.IsZero()
}

// Unlinked is called when the link to a node is lost. It ends the session if that node is the server.
func (cl *Client) Unlinked(node uint64) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if cl.current.server == node {
		cl.current.heard = time.Time{}
		cl.wake.Notify()
	}
}

// endSession ends the current session, if there is one and over returns true for it.
func (cl *Client) endSession(over func(*clientSession) bool) {
	cl.mu.Lock()
	s := cl.current
	ends := s.server != 0 && over(&cl.current)
	var unblocks []func(bool)
	if ends {
		cl.leaveLocked()
		for _, c := range s.unblocked {
			unblocks, c.unblocks = append(unblocks, c.unblocks...), nil
		}
	}
	cl.mu.Unlock()
	for _, done := range unblocks {
		done(false)
	}
	if ends && s.welcomed {
		cl.Front.Changed(nil, nil)
		cl.Front.Flush()
	}
}

// leaveLocked records that the session has ended. The request timeout of its blocked calls starts again.
func (cl *Client) leaveLocked() {
	if cl.current.welcomed {
		cl.previous = cl.current
		for _, c := range cl.waiters {
			c.since = time.Now()
		}
	}
	cl.current = clientSession{began: cl.current.began, ended: cl.current.server, leader: cl.current.leader}
	if cl.current.began.After(time.Now()) {
		cl.current.began = time.Time{}
	}
}

// chooseServer ends the session if it is no longer usable, and begins a new one.
func (cl *Client) chooseServer() {
	now := time.Now()
	cl.endSession(func(s *clientSession) bool { return cl.isOverLocked(s, now) })
	cl.mu.Lock()
	defer cl.mu.Unlock()
	s := &cl.current
	if s.server != 0 || now.Sub(s.began) < sessionRetry {
		return
	}
	nodes := cl.forwarder.o.Cluster.ReplicaNodes(cl.id)
	if len(nodes) == 0 {
		s.leader = 0
		return
	}
	server := s.leader
	if server == s.ended || !slices.Contains(nodes, server) {
		if s.ended != 0 { // after a failure, try the nodes round-robin
			slices.Sort(nodes)
		}
		server = nodes[(slices.Index(nodes, s.ended)+1)%len(nodes)]
	}
	*s = clientSession{server: server, number: cl.forwarder.newSession() + 1, began: now, heard: now, led: now, events: []byte{eventBegin}}
}

// hasFaultyServer reports whether another replica must complete the calls in flight.
func (cl *Client) hasFaultyServer(s *clientSession) bool {
	return !slices.Contains(cl.forwarder.o.Cluster.ReplicaNodes(cl.id), s.server)
}

func (cl *Client) isOverLocked(s *clientSession, now time.Time) bool {
	switch {
	case now.Sub(s.heard) > silentFor:
		return true
	case !s.welcomed:
		return now.Sub(s.began) > welcomeWithin
	case s.leader == s.server || now.Sub(s.began) < followAfter:
		s.leaves = time.Time{}
		return false
	case s.leader == 0 || !slices.Contains(cl.forwarder.o.Cluster.ReplicaNodes(cl.id), s.leader):
		s.leaves = time.Time{}
		return now.Sub(s.led) > leaderWithin && s.leader == 0
	case cl.busy == 0:
		return true
	case s.leaves.IsZero():
		s.leaves = now
	case now.Sub(s.leaves) > pauseFor: // postpone the switch to the leader: a connection is reading a long reply slowly
		s.leaves, s.began = time.Time{}, now.Add(giveUpAfter)
	}
	return false
}

func pingIsDue(lastSent time.Time) bool {
	return syncx.Ticks(time.Now(), pingEvery) != syncx.Ticks(lastSent, pingEvery)
}

// sendNext builds a message in b from the pending events and calls, and sends it. If more is true, call it again at once.
func (cl *Client) sendNext(b []byte) (_ []byte, more bool) {
	tracks := cl.Front.Tracks()
	cl.mu.Lock()
	s := &cl.current
	calls := s.welcomed && s.leaves.IsZero() && len(cl.unsent) > 0
	if s.server == 0 || !calls && len(s.events) == 0 && tracks == s.tracks && !pingIsDue(s.lastSent) {
		cl.mu.Unlock()
		return b, false
	}
	b = append(appendNumbers(append(b, toServer), s.number, s.sent, cl.heard, bit(tracks)), s.events...)
	for ; calls && len(cl.unsent) > 0 && len(b) < messageBytes; cl.unsent = cl.unsent[1:] {
		c := cl.unsent[0]
		cl.unsent[0] = nil
		if cl.calls[c.number] == nil {
			continue // it has timed out
		}
		b = appendRequest(appendEvent(b, eventCall, c.number), c.r)
		if c.cancelled {
			b = appendEvent(b, eventCancel, c.number)
		}
		c.sent = true
		cl.busy++
	}
	s.sent, s.events, s.tracks, s.lastSent = s.sent+1, s.events[:0], tracks, time.Now()
	server, number, more := s.server, s.number, calls && len(cl.unsent) > 0
	cl.mu.Unlock()

	for began := time.Now(); !cl.Send(server, b); time.Sleep(sendAgain) {
		if time.Since(began) > silentFor || !slices.Contains(cl.forwarder.o.Cluster.ReplicaNodes(cl.id), server) {
			cl.endSession(func(s *clientSession) bool { return s.number == number })
			break
		}
	}
	if cap(b) > 4*messageBytes {
		b = nil
	}
	return b, more
}

// giveUp fails the calls that have been pending since before the given time, unless a live session is still serving them.
func (cl *Client) giveUp(before time.Time) {
	cl.answering.Lock()
	defer cl.answering.Unlock()
	cl.mu.Lock()
	var late []*call
	for _, c := range cl.calls {
		if c.since.Before(before) && (cl.closed || !cl.current.welcomed || !c.sent) {
			late = append(late, c)
		}
	}
	for _, c := range late {
		cl.dropLocked(c)
		cl.noteTimeoutLocked(c)
	}
	if len(cl.calls) == 0 {
		cl.unsent = nil
	}
	closed, hasLeader := cl.closed, time.Since(cl.led) < leaderKnownFor
	cl.mu.Unlock()
	if len(late) == 0 {
		return
	}
	notRun := replication.ReplyTimedOut(hasLeader)
	if closed {
		notRun = replication.ReplyInterrupted()
	}
	for _, c := range late {
		cl.lose(c, c.sent && changes(c.r), notRun)
	}
	cl.Front.Flush()
}

// changes reports whether a request may change the state.
func changes(r *replication.Request) bool { return r.Kind == replication.Change }

// lose fails a call whose outcome will never arrive. notRun is the reply if the call cannot have run.
func (cl *Client) lose(c *call, mayHaveRun bool, notRun []byte) {
	switch {
	case c.parted:
		cl.fill(c, replication.Dropped, nil, nil)
	case mayHaveRun:
		cl.fill(c, replication.Uncertain, nil, replication.ReplyUncertain())
	default:
		cl.fill(c, replication.NotRun, nil, notRun)
	}
}
