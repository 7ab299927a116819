package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
)

// lasting holds the commands that stay in effect after their reply: MONITOR and CLIENT TRACKING.
type lasting struct{ monitor, tracking *commands.Command }

func lastingOf(t *commands.Table) lasting {
	return lasting{t.Named([][]byte{[]byte("monitor")}), t.Named([][]byte{[]byte("client"), []byte("tracking")})}
}

// EnforceRights disconnects the clients of deleted users, and clients that receive something for which their user has lost the
// permission: a channel's messages, MONITOR output, or CLIENT TRACKING invalidations. Any goroutine may call it after users have
// changed. A blocked command is checked when it is about to be served (slot.Refused).
func (srv *Server) EnforceRights() {
	for _, s := range srv.clients.all() {
		if s.lacksPermission(srv.lasting) {
			s.revoke()
		}
	}
	var forbidden []*Session
	srv.pubsub.Each(func(to pubsub.Receiver, k pubsub.Kind, name string) {
		s, ok := to.(*Session)
		if !ok {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.info.user != nil && !s.info.user.MaySubscribe(name, k == pubsub.Pattern) {
			forbidden = append(forbidden, s)
		}
	})
	for _, s := range forbidden {
		s.revoke()
	}
}

// lacksPermission reports whether the user was deleted, or may no longer call a command that is still in effect for this client.
func (s *Session) lacksPermission(l lasting) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := &s.info
	return i.user != nil && (i.user.Deleted() || s.pubsub.monitor && !i.user.MayCall(l.monitor) || s.track.status.On && !i.user.MayCall(l.tracking))
}

// recheckPermission disconnects a client that has lost a permission since its command was checked. It is called after the command's
// effect is visible to EnforceRights, so at least one of the two sees the new permissions.
func (s *Session) recheckPermission(may func(*commands.User) bool) {
	if u := s.info.user; u != nil && !may(u) {
		s.revoke()
	}
}

// revoke closes the connection after a loss of permissions. A client that revoked its own permissions still receives the reply to that
// command. Any goroutine may call it.
func (s *Session) revoke() {
	s.mu.Lock()
	if s.replies.empty() && !s.info.closing {
		s.replies.abort()
	}
	s.revoked = true
	s.unlockAndNotify()
	s.server.Flush()
}

// closeRevoked closes a session whose user lost a permission while one of its commands was running.
func (s *Session) closeRevoked() {
	if s.wait != nil && s.wait.blocking {
		s.end = aborting
		return
	}
	s.unregister()
	s.CloseAfterReply()
}
