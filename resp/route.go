package resp

import (
	"bytes"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// route sends a request to its partition. A read joins the current batch of reads if all requests before that batch are answered. Any
// other request is submitted when the pass ends.
func (s *Session) route(sl *slot) {
	cmd := sl.command
	if cmd.MayBlock != nil && cmd.MayBlock(sl.args) {
		if sl.mustDismiss() {
			s.fresh.answer(sl, nil)
			s.CloseAfterReply()
			return
		}
		sl.blocking, sl.final = true, true
		sl.detach(s.pool)
		s.wait = sl
	}
	args, err := prepared(s.server.node, cmd, sl.args)
	if err != nil {
		s.refuseRoute(sl, err)
		return
	}
	r := s.buildRequest(sl, args)
	r.Followed = cmd.SpansPartitions() && s.hasMoreInput()
	if s.tracker != nil {
		sl.tracker = s.tracker
		r.Client, r.Tracks = sl, s.track.tracks(cmd, s.track.caching)
	}
	if cmd.Repeated != nil && s.followsRedirects() {
		r.To, r.Holds = repeatedReply{sl}, true
	}
	if err := s.server.router.Route(r); err != nil {
		s.refuseRoute(sl, err)
		return
	}
	if r.Holds {
		s.wait, sl.final = sl, true
	}
	if cmd.Has(commands.Watches) {
		// The next command may be EXEC, which needs the versions of the watched keys.
		r.To, sl.final = watchReply{sl}, true
		s.wait = sl
	}
	if cmd.Class == commands.Read && r.CatalogVersion == s.catalogVersion && s.nothingBefore() {
		s.addRead(sl)
		return
	}
	if cmd.MayAddZeroLimit(sl.args) { // serveParked checks it against the result of the earlier commands
		s.catalogVersion = noCatalog
		sl.state, sl.final, s.wait = slotHeld, true, sl
		return
	}
	s.submit(sl, cmd.Scripts)
}

// buildRequest sets up the request of a slot, which must be zero: a literal would be built in a
// temporary and copied.
func (s *Session) buildRequest(sl *slot, args [][]byte) *replication.Request {
	cmd, r := sl.command, &sl.req
	r.Op, r.Args, r.Keys, r.DB, r.Proto, r.To = cmd, args, &sl.keys, s.info.db, s.info.proto, sl
	r.Pipeline = s.id
	if cmd.Scripts {
		r.Note = s.scriptNote()
	} else if cmd.Has(commands.UsesFieldsets) {
		r.Note = s.fieldsets.Note(sl.args)
	}
	if cmd.Class == commands.Read {
		r.Kind = replication.Read // before Route, which may split the request
		r.LedOnly = s.server.options.ScanLedOnly && s.followsRedirects()
		if s.info.readOnly {
			r.Kind = replication.ReadHere
		}
	}
	return r
}

// prepared returns the arguments with which a client's command is routed and logged.
func prepared(node commands.Node, cmd *commands.Command, args [][]byte) ([][]byte, error) {
	if cmd.Shorten != nil && node.OutOfMemory(0) {
		args = cmd.Shorten(args)
	}
	if cmd.Prepare == nil {
		return args, nil
	}
	return cmd.Prepare(args, time.Now().UnixMilli())
}

// submit adds a request to those submitted when the pass ends. If it runs a script and an earlier command such as PUBLISH has not
// run yet, it waits for that command and blocks later ones, so that a connection's messages are published in command order.
func (s *Session) submit(sl *slot, scripts bool) {
	follows := s.followsSteps(sl, scripts)
	if sl.mustAwaitEarlier() || !follows || scripts && s.deferred != nil || !sl.followsLoads() {
		sl.state, s.wait = slotHeld, sl
		return
	}
	if !s.joinRun(sl) {
		s.reqs = append(s.reqs, &sl.req)
	}
}

// followsLoads keeps the order of a connection's requests while some of them load cold entries. It returns false if the request must
// run alone instead, because the router may replace it with others.
func (sl *slot) followsLoads() bool {
	s, r := sl.session, &sl.req
	s.loads = r.Load != nil || s.loads && !s.nothingBefore()
	if !s.loads {
		return true
	}
	r.FollowsLoads = true
	return r.Plan == nil && (r.Sequence || r.Exec == nil && len(sl.keys.Of(sl.command, r.Args)) == 1)
}

// scriptNote encodes what this client's scripts may currently do, given its user's permissions and whether the node is out of memory.
func (s *Session) scriptNote() []byte {
	return commands.ScriptNote(s.info.user, s.server.node.OutOfMemory(0))
}

// refuseRoute fails a request that cannot be routed. To the client, the command ran and failed. A request that needs the
// definition of a topic is retried instead.
func (s *Session) refuseRoute(sl *slot, err error) {
	if err == commands.ErrTopicUnknown {
		sl.state, sl.final, s.wait = slotReturned, true, sl
		return
	}
	if s.wait == sl {
		s.wait, sl.blocking = nil, false
	}
	if err == commands.ErrCrossSlot {
		sl.reportCrossSlot()
	}
	sl.stats.Failed.Add(1)
	s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], err))
}

// isCrossSlot reports whether a reply is commands.ErrCrossSlot, without further advice.
func isCrossSlot(reply []byte) bool {
	return commands.IsError(reply) && string(bytes.TrimSpace(reply[1:])) == commands.ErrCrossSlot.Error()
}

func (sl *slot) reportCrossSlot() {
	if report := sl.session.server.options.CrossSlot; report != nil {
		report(&sl.req)
	}
}
