package resp

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
)

// monitors is the set of sessions in MONITOR mode.
type monitors struct {
	// any is false if there are no monitors, so that a command then costs only one atomic load.
	any atomic.Bool

	// mu protects the fields below, and ensures that all monitors see the same lines in the same order. It is acquired before a
	// session's lock.
	mu    sync.Mutex
	list  []*Session
	frame []byte // reusable buffer for a line
}

// Monitor implements commands.Session. Monitor output is held back until the reply to MONITOR itself, which is the next reply, has
// been sent.
func (s *Session) Monitor() bool {
	if s.inExec {
		return false
	}
	if s.replies.closed || s.pubsub.monitor {
		return true
	}
	s.mu.Lock()
	s.pubsub.setMonitor(true)
	s.replies.setListening(s.pubsub.listens())
	s.replies.holdMessages()
	s.mu.Unlock()
	m := &s.server.monitors
	m.mu.Lock()
	m.list = append(m.list, s)
	m.any.Store(true)
	m.mu.Unlock()
	s.recheckPermission(func(u *commands.User) bool { return u.MayCall(s.server.lasting.monitor) })
	return true
}

// unmonitor leaves MONITOR mode. It must be called on the session's goroutine, without holding s.mu.
func (s *Session) unmonitor() {
	if !s.pubsub.monitor {
		return
	}
	m := &s.server.monitors
	m.mu.Lock()
	if i := slices.Index(m.list, s); i >= 0 {
		m.list = slices.Delete(m.list, i, i+1)
	}
	m.any.Store(len(m.list) > 0)
	m.mu.Unlock()
	s.mu.Lock()
	s.pubsub.setMonitor(false)
	s.replies.setListening(s.pubsub.listens())
	s.mu.Unlock()
}

// feedMonitors sends the command in sl to the clients in MONITOR mode. It runs on the session's goroutine.
func (s *Session) feedMonitors(sl *slot) {
	if s.server.monitors.any.Load() {
		s.sendToMonitors(sl, sl.command, sl.args, s.info.db)
		s.published = true
	}
}

// sendToMonitors sends a command to all monitors. If the session is itself a monitor, it receives the line after the reply of sl,
// which must be at the head of the queue or not yet queued. A caller on another goroutine than the session's must call Flush
// afterwards.
func (s *Session) sendToMonitors(sl *slot, c *commands.Command, args [][]byte, db int) {
	m := &s.server.monitors
	if !m.any.Load() || !c.Monitored() {
		return
	}
	client := s.remote
	if s.unix != "" {
		client = "unix:" + s.unix
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frame = commands.AppendMonitorLine(m.frame[:0], time.Now(), db, client, c, args)
	for _, to := range m.list {
		if to == s {
			s.sendOwnMonitorLine(sl, m.frame)
		} else {
			to.sendMonitorLine(m.frame)
		}
	}
	if cap(m.frame) > maxScratch {
		m.frame = nil
	}
}

// Monitored reports whether there are monitors.
func (srv *Server) Monitored() bool { return srv.monitors.any.Load() }

// FeedMonitors sends a line to all monitors. The caller must call Flush afterwards.
func (srv *Server) FeedMonitors(line []byte) {
	m := &srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, to := range m.list {
		to.sendMonitorLine(line)
	}
}

// sendMonitorLine sends a line to a monitor. Any goroutine may call it.
func (s *Session) sendMonitorLine(line []byte) {
	s.mu.Lock()
	if s.replies.discards() {
		s.mu.Unlock()
		return
	}
	s.replies.push(line, nil)
	s.unlockAndNotify()
	s.server.countPushed(len(line))
}

// sendOwnMonitorLine sends a monitor the line for one of its own commands, after that command's reply.
func (s *Session) sendOwnMonitorLine(sl *slot, line []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.info.closing { // otherwise the client gets nothing after the reply
		s.replies.pushOwnLine(sl, line)
	}
}
