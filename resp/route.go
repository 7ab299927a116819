package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// route sends a request to its partition: a read with its neighbours if everything before them is finished, any other request with
// the pass.
func (s *Session) route(sl *slot) {
	cmd := sl.command
	if cmd.MayBlock != nil && cmd.MayBlock(sl.args) {
		sl.blocking, sl.final = true, true
		sl.detach(s.pool)
		s.wait = sl
	}
	r := &sl.req // it is zero; a literal would be built elsewhere, and copied
	r.Op, r.Args, r.Keys, r.DB, r.Proto, r.To = cmd, sl.args, &sl.keys, s.info.db, s.info.proto, sl
	if cmd.Scripts {
		r.Note = s.scriptNote()
	} else if cmd.Has(commands.UsesFieldsets) {
		r.Note = s.fieldsets.Note(sl.args)
	}
	if cmd.Class == commands.Read {
		r.Kind = replication.Read // before Route, which may make several of it
		r.LedOnly = s.server.options.ScansLed && s.followsRedirects()
		if s.info.readOnly {
			r.Kind = replication.ReadHere
		}
	}
	if s.track.tracker != nil {
		sl.tracker = s.track.tracker
		r.Client, r.Tracks = sl, s.tracks(cmd, s.track.caching)
	}
	if err := s.server.router.Route(r); err != nil {
		s.refuseRoute(sl, err)
		return
	}
	if r.Holds {
		s.wait = sl
	}
	if cmd.Has(commands.Watches) {
		// The next command may be EXEC, which needs the versions.
		r.To, sl.final = watchReply{sl}, true
		s.wait = sl
	}
	if cmd.Class == commands.Read && s.nothingBefore() {
		s.addRead(sl)
		return
	}
	s.submit(sl, cmd.Scripts)
}

// submit adds a request to those that the pass submits. A request with a script waits until the deferred commands
// before it have run, and holds back the commands after it, so that the messages of a connection are sent in the order
// of its commands.
func (s *Session) submit(sl *slot, scripts bool) {
	if scripts && s.deferred != nil {
		sl.state, s.wait = slotHeld, sl
		return
	}
	s.reqs = append(s.reqs, &sl.req)
}

// scriptNote encodes what a script of this client may do now.
func (s *Session) scriptNote() []byte {
	return commands.ScriptNote(s.info.user, s.server.node.OutOfMemory(0))
}

// refuseRoute answers a request that can't be routed. To the client it has run and failed.
func (s *Session) refuseRoute(sl *slot, err error) {
	if s.wait == sl {
		s.wait, sl.blocking = nil, false
	}
	sl.stats.Failed.Add(1)
	s.answer(sl, s.errorReply(s.pool.scratch[:0], err))
}
