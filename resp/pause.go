package resp

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// pauses implements CLIENT PAUSE.
type pauses struct {
	// gate is read-locked by a session while it runs requests, and write-locked by Pause. So once a pause has begun, no session that
	// is unaware of it can submit a request.
	gate sync.RWMutex
	// now is the current pause, or nil. It is written under mu.
	now atomic.Pointer[pause]

	mu    sync.Mutex
	timer *time.Timer // ends the pause; nil before the first pause
}

// pause describes one pause. It is immutable.
type pause struct {
	until      time.Time
	writesOnly bool
}

func (p *pauses) enter() { p.gate.RLock() }
func (p *pauses) exit()  { p.gate.RUnlock() }

// holds reports whether a command must wait for the end of the pause. EXEC waits if any command in its transaction would.
func (p *pause) holds(cmd *commands.Command, tx *transaction) bool {
	switch {
	case cmd.Has(commands.NotPaused):
		return false
	case !p.writesOnly, changes(cmd):
		return true
	}
	return cmd.Class == commands.Transact && tx.contains(changes)
}

// changes reports whether CLIENT PAUSE WRITE applies to a command: it may modify keys or, like PUBLISH, send messages to subscribers.
func changes(cmd *commands.Command) bool {
	return cmd.Flags&commands.Write != 0 || cmd.Class == commands.Deferred || cmd.Scripts && cmd.Flags&commands.ReadOnly == 0
}

// Pause suspends clients until the given time: all their commands, or only writes. If two pauses overlap, the later end time and the
// stricter mode apply. Requests submitted before Pause returns may still be running.
func (srv *Server) Pause(until time.Time, writesOnly bool) {
	p := &srv.pause
	p.gate.Lock()
	defer p.gate.Unlock()
	for _, f := range srv.frontends {
		f.submitGathered() // submit the requests that were batched before the pause
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	next := &pause{until, writesOnly}
	if old := p.now.Load(); old != nil {
		next.writesOnly = writesOnly && old.writesOnly
		if old.until.After(until) {
			next.until = old.until
		}
	}
	p.now.Store(next)
	if p.timer != nil {
		p.timer.Stop()
	}
	p.timer = time.AfterFunc(time.Until(next.until), func() { srv.endPause(next) })
}

// Unpause ends a pause, if there is one.
func (srv *Server) Unpause() {
	if now := srv.pause.now.Load(); now != nil {
		srv.endPause(now)
	}
}

// endPause ends a pause, unless another has replaced it.
func (srv *Server) endPause(ended *pause) {
	p := &srv.pause
	p.mu.Lock()
	done := p.now.CompareAndSwap(ended, nil)
	if done {
		p.timer.Stop()
	}
	p.mu.Unlock()
	if !done {
		return
	}
	srv.Resumed()
	if srv.options.Unpaused != nil {
		srv.options.Unpaused()
	}
}

// Paused reports whether clients are paused, fully or for writes only, and until when.
func (srv *Server) Paused() (until time.Time, paused bool) {
	if now := srv.pause.now.Load(); now != nil {
		return now.until, true
	}
	return time.Time{}, false
}

// Postponed returns the number of connections with a request postponed by a pause.
func (srv *Server) Postponed() int { return int(srv.postponed.Load()) }

// pausedFor reports whether the session must postpone cmd until the end of a pause.
func (s *Session) pausedFor(cmd *commands.Command) bool {
	now := s.server.pause.now.Load()
	return now != nil && now.holds(cmd, s.tx)
}

// paused reports whether a pause is blocking the session.
func (s *Session) paused() bool { return s.postponed != nil && s.pausedFor(s.postponed.command) }

// heldByPause reports whether a pause applies to a write that was routed before it, but not submitted.
func (sl *slot) heldByPause() bool {
	_, paused := sl.session.server.Paused()
	return paused && sl.req.Kind == replication.Change
}

// postpone sets a request aside. It has no position in the queue yet, and no later input is parsed. When the pause ends, the request
// runs as if it had just arrived.
func (s *Session) postpone(sl *slot, cmd *commands.Command) {
	sl.command = cmd
	s.postponed = sl
	s.server.postponed.Add(1)
	s.lastCmd = cmd
	s.updateInfo(func(i *sessionInfo) { i.command, i.postponed = cmd, true })
}

// takePostponed removes and returns the postponed request, or nil if there is none.
func (s *Session) takePostponed() *slot {
	sl := s.postponed
	if sl != nil {
		s.postponed = nil
		s.server.postponed.Add(-1)
	}
	return sl
}
