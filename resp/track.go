package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/resp/wire"
)

// invalidateChannel is the channel on which a RESP2 client receives invalidations for keys that another client tracks (CLIENT TRACKING
// REDIRECT).
const invalidateChannel = "__redis__:invalidate"

var (
	_ tracking.Receiver = (*Session)(nil)
	_ tracking.Reader   = (*slot)(nil)
)

// Tracking implements commands.Session.
func (s *Session) Tracking() tracking.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.track.statusLocked()
}

// Track implements commands.Session.
func (s *Session) Track(o tracking.Options) {
	if s.replies.closed {
		return // the connection is closed, and its tracking has ended
	}
	if s.tracker == nil {
		s.tracker = tracking.NewTracker(s)
	}
	s.mu.Lock()
	s.track.startLocked(o)
	s.mu.Unlock()
	s.server.tracked.Start(s.tracker, o)
	s.recheckPermission(func(u *commands.User) bool { return u.MayCall(s.server.lasting.tracking) })
}

// StopTracking implements commands.Session.
func (s *Session) StopTracking() {
	if s.tracker == nil {
		return
	}
	s.server.tracked.Stop(s.tracker)
	s.tracker = nil
	s.mu.Lock()
	s.track.stopLocked()
	s.mu.Unlock()
}

// SetCaching implements commands.Session.
func (s *Session) SetCaching() { s.track.setCaching(true) }

// predictCaching reports whether a queued command is a CLIENT CACHING that will succeed.
func (s *Session) predictCaching(q *queued) bool {
	return q.command.Has(commands.SetsCaching) && commands.CheckCaching(q.args, s.Tracking()) == nil
}

// Tracker implements tracking.Reader. The session runs no command that changes the tracker while a request is unfinished.
func (sl *slot) Tracker() *tracking.Tracker { return sl.tracker }

// DidRead implements tracking.Reader.
func (sl *slot) DidRead() {
	s := sl.session
	s.mu.Lock()
	s.replies.didRead(sl)
	s.mu.Unlock()
}

// Invalidate implements tracking.Receiver. It notifies the client, or the client named by REDIRECT.
func (s *Session) Invalidate(i *tracking.Invalidation) {
	s.mu.Lock()
	redirect := s.track.status.Redirect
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
	s.mu.Lock()
	s.track.breakRedirectLocked()
	s.mu.Unlock()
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
	if s.replies.discards() {
		s.mu.Unlock()
		return
	}
	b := frame(s.info.proto, s.pubsub.counts.Any())
	if len(b) == 0 {
		s.mu.Unlock()
		return
	}
	s.replies.pushInvalidation(b)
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
