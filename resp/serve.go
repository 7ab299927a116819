package resp

import (
	"runtime/debug"

	"github.com/millrace-io/millrace/commands"
)

// serveInOrder runs a command that needs no partition. It runs the command immediately if it need not wait for earlier commands;
// otherwise the command runs once they are all answered.
func (s *Session) serveInOrder(sl *slot) {
	mustWait := sl.command.Has(commands.ChangesDelivery) && (s.Subscribed() || s.tracker != nil)
	if sl.command.Class == commands.Own && !mustWait {
		s.fresh.answer(sl, s.serve(sl, nil))
		s.feedMonitors(sl)
		return
	}
	// Messages to the connection itself must follow the reply, which takes a slot in the queue.
	if sl.command.Class == commands.Deferred && s.nothingBefore() && !s.Subscribed() {
		s.feedMonitors(sl)
		s.fresh.answer(sl, s.serve(sl, nil))
		return
	}

	sl.state = slotParked
	if sl.command.Class == commands.Deferred {
		s.deferred = sl
		s.feedMonitors(sl) // now, so that monitors see it before any later command
	}
	if sl.command.Class == commands.Barrier || mustWait {
		s.wait = sl
	}
}

// serve runs a connection or node command and returns its reply, which aliases the pool's scratch buffer.
func (s *Session) serve(sl *slot, later func() func([]byte)) []byte {
	c := &s.pool.call
	*c = commands.ServeCall{
		Command: sl.command, Args: sl.args, Session: s, Node: s.server.node, Table: s.server.table,
		Later: later, Parts: sl, Out: s.pool.scratch[:0], InExec: s.inExec,
	}
	s.forceReply = false
	s.pool.laps.Resume()
	if err := s.serveRecovered(c); err != nil {
		c.Out = s.errorReply(c.Out[:0], err)
		sl.stats.Failed.Add(1)
	}
	took := s.pool.laps.Lap() + c.Asleep
	sl.Took(took, false)
	if served := s.server.options.Served; served != nil {
		served(sl.command, sl.args, sl, took)
	}
	if s.forceReply {
		sl.silent = false
	}
	s.parser.limits = s.server.limits.Load().parse(s.info.user != nil)
	out := c.Out
	if cap(out) <= maxScratch {
		s.pool.scratch = out[:0]
	}
	*c = commands.ServeCall{}
	return sl.filter.Apply(out)
}

// serveRecovered turns a panic into an error for that command only.
func (s *Session) serveRecovered(c *commands.ServeCall) (err error) {
	defer func() {
		if r := recover(); r != nil {
			s.server.log.Error("command panicked", "code", "node-command-panic", "command", c.Command.FullName(), "client", s.remote,
				"panic", r, "stack", string(debug.Stack()))
			err = commands.ErrInternal
		}
	}()
	return c.Command.Serve(c)
}
