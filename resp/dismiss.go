package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// A stopping server does not wait for blocked clients, but it must not simply close their connections: a BLPOP may have removed an
// element whose reply is still on its way. So it cancels the wait, sends the reply unless it is empty, and only then closes.

// DismissBlocked disconnects the network clients that are blocked, and from now on those that send a blocking command, which is not run.
// Workers then receive no more jobs, but can still report on the last ones through their other connections.
func (srv *Server) DismissBlocked() {
	srv.dismissing.Store(true)
	srv.Resumed()
}

// mustDismiss reports whether the session of a blocking command must end.
func (sl *slot) mustDismiss() bool {
	s := sl.session
	return s.server.stopping.Load() || s.server.dismissing.Load() && !s.inProcess
}

// dismiss cancels a blocking command that was routed, and closes the connection once its outcome is known.
func (sl *slot) dismiss() {
	s := sl.session
	s.mu.Lock()
	first := !sl.dismissed
	sl.dismissed = true
	s.mu.Unlock()
	if first {
		s.server.router.Cancel(&sl.req)
		s.CloseAfterReply()
	}
}

// endsEmptyLocked reports whether a dismissed command has ended without a result. Its client would mistake a null for a timeout.
func (sl *slot) endsEmptyLocked(o replication.Outcome, reply []byte) bool {
	return sl.dismissed && !sl.begun && (o == replication.Dropped || commands.IsNull(reply))
}
