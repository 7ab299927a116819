package resp

import (
	"bytes"
	"errors"
	"net/netip"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// dispatch runs a parsed request. It performs the checks in the same order as Redis, then executes the command according to its class.
func (s *Session) dispatch(sl *slot) {
	if s.ahead.collects {
		s.collectAhead(sl)
		return
	}
	cmd, err := s.server.table.Find(sl.args)
	if cmd == nil || cmd.Class != commands.Read {
		s.runReads()
	}
	if cmd != nil && s.pausedFor(cmd) && s.check(cmd, sl) == nil {
		s.postpone(sl, cmd)
		return
	}
	if cmd != nil && (cmd.MayHoldConnection() || s.stepwise.streams != nil) && s.beginsSequence(cmd, sl) {
		s.beginLookahead(cmd, sl)
		return
	}
	s.fresh.bytes += sl.size
	if s.track.caching {
		defer func() { s.track.endCaching(cmd, s.tx != nil) }()
	}
	if cmd == nil && isCrossProtocol(sl.args[0]) {
		s.crossProtocol(sl)
		return
	}
	s.reserve(sl)
	if cmd == nil {
		if c := s.server.table.Named(sl.args); c != nil {
			sl.stats = s.commandStats(c)
		}
		s.reject(sl, s.refusedInMulti(sl.args, err))
		return
	}
	sl.command, sl.stats = cmd, s.commandStats(cmd)
	s.library.Observe(cmd.Title(), sl.args)
	sl.filter = s.library.Filter(cmd.Title(), s.server.limits.Load().LegacyReplies)
	if err := s.check(cmd, sl); err != nil {
		s.noteDenial(err, s.tx != nil)
		s.reject(sl, s.refusedInMulti(sl.args, err))
		return
	}
	s.lastCmd = cmd
	if s.tx != nil && !cmd.Has(commands.NotQueued) {
		s.enqueueInMulti(sl)
		return
	}
	s.countCall(sl)
	switch {
	case cmd.Class == commands.Transact:
		s.exec(sl)
	case cmd.Has(commands.Watches) && s.tx != nil:
		s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], commands.ErrWatchInMulti))
	case cmd.NeedsPartition():
		s.feedMonitors(sl)
		if err := s.checkArguments(cmd, sl.args); err != nil {
			sl.stats.Failed.Add(1)
			s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], err))
			return
		}
		s.route(sl)
	default:
		s.serveInOrder(sl)
	}
}

// countCall records that a command runs.
func (s *Session) countCall(sl *slot) {
	sl.stats.Calls.Add(1)
	s.logOperator(sl.command, sl.args)
}

// countError records that a command has failed with the given reply.
func (s *Session) countError(sl *slot, reply []byte) {
	sl.stats.Failed.Add(1)
	s.server.errors.count(reply)
}

// checkArguments validates the arguments without reading any keys, so that an invalid command never reaches the partition. As in
// Redis, such a command counts as failed rather than rejected.
func (s *Session) checkArguments(cmd *commands.Command, args [][]byte) error {
	if err := s.refusedInCluster(cmd, args); err != nil {
		return err
	}
	if cmd.Check == nil {
		return nil
	}
	err := cmd.Check(args)
	if cmd.NeedsTopics != nil && errors.Is(err, commands.ErrCrossSlot) {
		return nil
	}
	return err
}

// check returns an error if the command must be rejected or redirected.
func (s *Session) check(cmd *commands.Command, sl *slot) error {
	if cmd.Has(commands.NeedsDebug) && !s.server.node.DebugAllowed(isLocal(s.remote)) {
		return commands.ErrDebugNotAllowed
	}
	if s.info.user == nil && cmd.Flags&commands.NoAuth == 0 {
		return commands.ErrNoAuth
	}
	if denial := s.denied(sl, cmd, s.info.db); denial != nil {
		return denial
	}
	if err := s.checkAfterHangUp(cmd); err != nil {
		return err
	}
	if err := s.server.refusedWaiting(cmd); err != nil {
		return err
	}
	if err := s.redirected(cmd, sl); err != nil {
		return err
	}
	if s.tx.needsMemory(cmd, sl.args) && s.server.node.OutOfMemory(int64(sl.size)) ||
		cmd.SettingsExceedMemory(s.server.node, s.info.db, sl.args) {
		return cmd.WithSpaceAdvice(s.server.node.MemoryError())
	}
	if err := s.pubsub.check(cmd, s.info.proto); err != nil {
		return err
	}
	return s.checkLevel(cmd, sl.args)
}

// checkLevel returns an error if the command, or this form of it, needs a higher feature level than the log allows. Reads are exempt
// outside transactions, because they are not logged.
func (s *Session) checkLevel(cmd *commands.Command, args [][]byte) error {
	if cmd.Level == 0 && cmd.Forms == nil || s.server.options.Allows == nil || cmd.Class == commands.Read && s.tx == nil {
		return nil
	}
	return s.server.options.Allows(cmd.Needs(args))
}

var errGaveUp = errors.New("ERR command not run: the connection was closed while an earlier command was blocked")

// checkAfterHangUp rejects the commands with effects that follow the cancelled wait of a client, which
// may have crashed. Redis never runs them. Reads are answered, because the client may have only
// half-closed its connection.
func (s *Session) checkAfterHangUp(cmd *commands.Command) error {
	if !s.gaveUp || cmd.Class == commands.Read || cmd.Class == commands.Own || cmd.Class == commands.Transact {
		return nil
	}
	return errGaveUp
}

// isLocal reports whether a client's address is on this machine. A client without an IP address counts as local.
func isLocal(remote string) bool {
	addr, err := netip.ParseAddrPort(remote)
	return err != nil || addr.Addr().Unmap().IsLoopback()
}

func (s *Session) reject(sl *slot, err error) {
	if sl.stats != nil {
		sl.stats.Rejected.Add(1)
	}
	s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], err))
}

// isCrossProtocol reports whether name starts an HTTP request, as from a browser that was tricked into connecting to this port.
func isCrossProtocol(name []byte) bool {
	return bytes.EqualFold(name, []byte("post")) || bytes.EqualFold(name, []byte("host:"))
}

// crossProtocol closes the connection without a reply.
func (s *Session) crossProtocol(sl *slot) {
	s.server.log.Warn("closed client that sent an HTTP request: possible cross-protocol attack", "code", "client-sent-http", "client", s.remote)
	s.pool.recycle(sl)
	s.CloseAfterReply()
}

// errorReply appends the error reply for err to b, and counts it.
func (s *Session) errorReply(b []byte, err error) []byte {
	b = wire.AppendError(b, err.Error())
	s.server.errors.count(b)
	return b
}
