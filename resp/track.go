package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/resp/wire"
)

// invalidateChannel is the channel on which a RESP2 client receives invalidations for keys that another client tracks (CLIENT TRACKING
// REDIRECT).
const invalidateChannel = "__redis__:invalidate"

// trackedSession is a session's CLIENT TRACKING state.
type trackedSession struct {
	// tracker is nil while tracking is off. caching is set if CLIENT CACHING was the last command, or immediately preceded the
	// transaction. Only the session's goroutine writes them.
	tracker *tracking.Tracker
	caching bool
	// last is the last queued slot whose command has read tracked keys. Its reply may be unsent and contain old values, so
	// invalidations must follow it. The session's lock protects last.
	last *slot
}

var (
	_ tracking.Receiver = (*Session)(nil)
	_ tracking.Reader   = (*slot)(nil)
)

// Tracking implements commands.Session.
func (s *Session) Tracking() tracking.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.info.tracking
	status.Caching = s.track.caching
	return status
}

// Track implements commands.Session.
func (s *Session) Track(o tracking.Options) {
	if s.closed {
		return // the connection is closed, and its tracking has ended
	}
	if s.track.tracker == nil {
		s.track.tracker = tracking.NewTracker(s)
	}
	s.updateInfo(func(i *sessionInfo) { i.tracking.Start(o) })
	s.server.tracked.Start(s.track.tracker, o)
	s.recheckPermission(func(u *commands.User) bool { return u.MayCall(s.server.lasting.tracking) })
}

// StopTracking implements commands.Session.
func (s *Session) StopTracking() {
	if s.track.tracker == nil {
		return
	}
	s.server.tracked.Stop(s.track.tracker)
	s.track.tracker, s.track.caching = nil, false
	s.updateInfo(func(i *sessionInfo) { i.tracking = tracking.Status{} })
}

// SetCaching implements commands.Session.
func (s *Session) SetCaching() { s.track.caching = true }

// endCaching ends the effect of CLIENT CACHING, which applies to the next command, or to the transaction that the next command begins.
// CLIENT subcommands do not count.
func (s *Session) endCaching(cmd *commands.Command) {
	if s.track.caching && s.tx == nil && !cmd.In("client") {
		s.track.caching = false
	}
}

// predictCaching reports whether a queued command is a CLIENT CACHING that will succeed.
func (s *Session) predictCaching(q *queued) bool {
	return q.command.Has(commands.SetsCaching) && commands.CheckCaching(q.args, s.Tracking()) == nil
}

// tracks reports whether the client may cache what a command reads. In broadcasting mode the table does not record the keys, but
// invalidations still must not overtake the reply.
func (s *Session) tracks(cmd *commands.Command, caching bool) bool {
	t := &s.info.tracking
	return (cmd.Flags&commands.ReadOnly != 0 || cmd.Scripts) && (!t.OptIn || caching) && (!t.OptOut || !caching)
}

// Tracker implements tracking.Reader. The session runs no command that changes the tracker while a request is unfinished.
func (sl *slot) Tracker() *tracking.Tracker { return sl.tracker }

// DidRead implements tracking.Reader.
func (sl *slot) DidRead() {
	s := sl.session
	s.mu.Lock()
	if sl.state != slotFilled {
		s.track.last = sl
	}
	s.mu.Unlock()
}

// Invalidate implements tracking.Receiver. It notifies the client, or the client named by REDIRECT.
func (s *Session) Invalidate(i *tracking.Invalidation) {
	s.mu.Lock()
	redirect := s.info.tracking.Redirect
	s.mu.Unlock()
	if redirect == 0 {
		s.push(func(p wire.Proto, _ bool) []byte {
			if p == wire.RESP2 {
				return nil // the client can't receive messages
			}
			return encodedInvalidation(i, p)
		})
		return
	}
	to := s.server.clients.find(redirect)
	if to == nil {
		s.redirectBroken(redirect)
		return
	}
	to.push(func(p wire.Proto, subscribed bool) []byte {
		if p == wire.RESP2 && !subscribed {
			return nil
		}
		return encodedInvalidation(i, p)
	})
}

// redirectBroken notifies the client that its REDIRECT target no longer exists.
func (s *Session) redirectBroken(id uint64) {
	s.updateInfo(func(i *sessionInfo) { i.tracking.Broken = true })
	s.push(func(p wire.Proto, _ bool) []byte {
		if p == wire.RESP2 {
			return nil
		}
		b := wire.AppendBulkString(wire.AppendPush(nil, p, 2), "tracking-redir-broken")
		return wire.AppendInt(b, int64(id))
	})
}

// push sends a message after the reply of every command that has read tracked keys, and before the replies of later unfinished
// commands. A caller on another goroutine than the session's must call Flush afterwards.
func (s *Session) push(frame func(p wire.Proto, subscribed bool) []byte) {
	s.mu.Lock()
	if s.closed || s.aborted {
		s.mu.Unlock()
		return
	}
	b := frame(s.info.proto, s.pubsub.counts.Any())
	switch last := s.track.last; {
	case len(b) == 0:
		s.mu.Unlock()
		return
	case !s.withinLimitLocked(len(b)):
		s.overflowLocked()
	case last != nil:
		last.trailing = append(last.trailing, b...)
		s.kept += len(b)
	case s.pubsub.hold:
		s.pubsub.held = append(s.pubsub.held, b...)
	default:
		s.out.add(b)
	}
	s.unlockAndNotify()
}

// encodedInvalidation returns the wire encoding of an invalidation: a push in RESP3, or a pub/sub message in RESP2.
func encodedInvalidation(i *tracking.Invalidation, p wire.Proto) []byte {
	b := &i.Encoded[p-wire.RESP2]
	if *b != nil {
		return *b
	}
	if p == wire.RESP2 {
		*b = wire.AppendBulkString(wire.AppendArray(nil, 3), "message")
		*b = wire.AppendBulkString(*b, invalidateChannel)
	} else {
		*b = wire.AppendBulkString(wire.AppendPush(nil, p, 2), "invalidate")
	}
	if i.Keys == nil {
		*b = wire.AppendNull(*b, p)
		return *b
	}
	*b = wire.AppendArray(*b, len(i.Keys))
	for _, k := range i.Keys {
		*b = wire.AppendBulkString(*b, k)
	}
	return *b
}

// Tracked returns the table of keys that clients cache. A caller that invalidates keys from outside a session must call Flush
// afterwards.
func (srv *Server) Tracked() *tracking.Table { return srv.tracked }
