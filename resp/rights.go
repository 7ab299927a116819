package resp

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

var _ replication.Guarded = (*slot)(nil)

// denied returns the ACL denial for a call by the session's user in database db, or nil if the call is allowed.
func (s *Session) denied(sl *slot, cmd *commands.Command, db int) *commands.Denial {
	if s.info.user == nil {
		return nil // the command requires no authentication
	}
	return s.info.user.Refuses(cmd, sl.args, &sl.keys, s.server.node, db)
}

// Refused implements replication.Guarded.
func (sl *slot) Refused() []byte {
	if !sl.blocking { // its arguments may be in use for another request already
		return nil
	}
	s := sl.session
	s.mu.Lock()
	user, db, answered := s.info.user, s.info.db, sl.state == slotFilled
	s.mu.Unlock()
	if answered { // a request to a shard can outlast the reply
		return nil
	}
	var keys commands.Keys // sl.keys belongs to the goroutine that runs the request
	args := sl.args
	if name := topic.NameOf(args[1]); len(name) != len(args[1]) { // the router has put in a shard's key
		args = slices.Clone(args)
		args[1] = name
	}
	d := user.Refuses(sl.command, args, &keys, s.server.node, db)
	if d == nil {
		return nil
	}
	s.noteDenial(d, false)
	return wire.AppendError(nil, d.Error())
}

// noteDenial adds an entry to the ACL log if err is an ACL denial. Any goroutine may call it.
func (s *Session) noteDenial(err error, inMulti bool) {
	d, ok := err.(*commands.Denial)
	if !ok {
		return
	}
	info := s.Info()
	info.Command = d.Command // the session sets Command only after the command has run
	var context commands.DenialContext
	if inMulti {
		context = commands.InMulti
	}
	s.server.node.ACLLog().Note(d.Denied(info, context), time.Now())
}

// NoteDenied adds a script's denied call to the ACL log. to is the script's replier. If it does not belong to a client of this node,
// another node logs the denial.
func (srv *Server) NoteDenied(to replication.Replier, d *commands.Denial) {
	if sl := slotOf(to); sl != nil {
		info := sl.session.Info()
		info.Command = sl.command.FullName()
		srv.node.ACLLog().Note(d.Denied(info, commands.InScript), time.Now())
	}
}

// deniedInExec fails a command in a transaction if the user has lost the permission for it since it was queued.
func (s *Session) deniedInExec(q *queued) bool {
	d := s.denied(&q.slot, q.command, q.db)
	if d == nil {
		return false
	}
	s.noteDenial(d, true)
	q.Fill(0, s.errorReply(nil, d.InExec()))
	q.own = false // there is nothing left to run
	return true
}

// logOperator logs a client's call of an administrative command.
func (s *Session) logOperator(cmd *commands.Command, args [][]byte) {
	if cmd.IsLogged() {
		s.server.log.Info("command of an operator", "command", commands.LogLine(cmd, args, s.server.node), "user", s.info.user.String(), "client", s.remote)
	}
}
