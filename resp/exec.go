package resp

import (
	"cmp"
	"encoding/binary"
	"errors"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// execution is an EXEC in progress.
type execution struct {
	*slot // EXEC's own slot
	queue []*queued
	next  int // index in queue of the next command for serveExec to consider
	db    int // database selected before the transaction
}

// exec runs EXEC. The commands on keys go to the partition as one request, and so get a single position in the log. After they have
// run, the session's owner runs the connection and node commands. The reply lists all results in transaction order.
func (s *Session) exec(sl *slot) {
	tx := s.tx
	if tx == nil {
		sl.stats.Failed.Add(1)
		s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], commands.ErrExecWithoutMulti))
		s.feedMonitors(sl)
		return
	}
	watches := s.watches.keys
	s.endTransaction()
	if tx.bad {
		sl.stats.Failed.Add(1)
		s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], commands.ErrExecAbort))
		s.feedMonitors(sl)
		return
	}
	x := &execution{slot: sl, queue: tx.queue, db: s.info.db}
	sl.final = true
	s.wait = sl
	r := s.execRequest(x, watches)
	if len(r.Exec) == 0 && len(watches) == 0 {
		sl.execution, sl.state = x, slotParked
		return
	}
	sl.req = r
	if err := s.server.router.Route(&sl.req); err != nil {
		s.refuseRoute(sl, err)
		if sl.state == slotFilled {
			s.feedMonitors(sl)
		}
		return
	}
	s.submit(sl, tx.contains(func(c *commands.Command) bool { return c.Scripts }))
}

// execRequest collects the commands for the partition. SELECT and HELLO in the transaction apply to the commands after them.
func (s *Session) execRequest(x *execution, watches []replication.Watched) replication.Request {
	x.tracker = s.tracker
	r := replication.Request{Exec: []*replication.Request{}, Watch: watches, Kind: replication.Read, Proto: s.info.proto, Pipeline: s.id, To: x}
	db, proto, caching := s.info.db, s.info.proto, s.track.caching
	for _, q := range x.queue {
		q.stats.Calls.Add(1)
		q.db = db
		if s.deniedInExec(q) {
			continue
		}
		s.logOperator(q.command, q.args)
		if q.own {
			if predict := q.command.Predict; predict != nil {
				db, proto = predict(q.args, db, proto, s.server.node)
			}
			caching = caching || s.predictCaching(q)
			q.db = db
			continue
		}
		args, err := prepared(s.server.node, q.command, q.args)
		if err = cmp.Or(s.refusedInCluster(q.command, q.args), err, q.checkAlteredLimits(r.Exec)); err != nil {
			q.Fill(replication.NotRun, wire.AppendError(nil, err.Error()))
			continue
		}
		q.req = replication.Request{Op: q.command, Args: args, Keys: &q.keys, DB: db, Proto: proto, InExec: true, Note: q.note, To: q}
		if q.command.Scripts {
			q.req.Note = s.scriptNote()
		}
		if s.tracker != nil {
			q.req.Client, q.req.Tracks = x.slot, s.track.tracks(q.command, caching)
		}
		if q.command.Class == commands.Read {
			q.req.Kind = replication.Read
		} else {
			r.Kind = replication.Change
		}
		r.Exec = append(r.Exec, &q.req)
	}
	if s.info.readOnly && r.Kind == replication.Read {
		r.Kind = replication.ReadHere
	}
	return r
}

// Fill implements replication.Replier for the whole transaction. If the transaction did not run, reply gives the reason: a watched key
// changed, or an error occurred.
func (e *execution) Fill(o replication.Outcome, reply []byte) {
	if o != replication.Ran {
		if isCrossSlot(reply) { // the router has looked for topics first
			e.reportCrossSlot()
		}
		if !e.returns(reply) {
			e.feedMonitors(nil)
		}
		e.slot.Fill(o, reply)
		return
	}
	for _, q := range e.queue {
		if q.own {
			e.park()
			return
		}
	}
	e.feedMonitors(e.queue)
	e.slot.Fill(replication.Ran, e.assemble())
}

// feedMonitors sends the commands that ran, followed by EXEC, to the monitors. Any goroutine may call it before EXEC's slot is filled.
func (e *execution) feedMonitors(ran []*queued) {
	s := e.session
	if !s.server.monitors.any.Load() {
		return
	}
	db := e.db
	for _, q := range ran {
		s.sendToMonitors(e.slot, q.command, q.args, q.db)
		db = q.db
	}
	s.sendToMonitors(e.slot, e.command, e.args, db)
}

// park marks the transaction as ready to resume. The session's goroutine resumes it once all earlier requests are answered.
func (e *execution) park() {
	s := e.session
	s.mu.Lock()
	e.execution, e.state = e, slotParked
	s.unlockAndNotify()
}

// assemble returns the reply of EXEC. The caller must fill EXEC's slot immediately afterwards.
func (e *execution) assemble() []byte {
	e.session.mu.Lock()
	e.session.replies.endGather()
	e.session.mu.Unlock()
	n := 0
	for _, q := range e.queue {
		n += len(q.reply)
	}
	reply := wire.AppendArray(make([]byte, 0, n+16), len(e.queue))
	for _, q := range e.queue {
		reply = append(reply, q.reply...)
	}
	return reply
}

// serveExec runs the connection and node commands of a transaction. It stops at a command that replies asynchronously, and is called
// again when that reply is ready.
func (s *Session) serveExec(x *execution) {
	s.inExec = true
	defer func() { s.inExec = false }()
	for x.next < len(x.queue) {
		q := x.queue[x.next]
		x.next++
		if !q.own {
			continue
		}
		later := false
		reply := s.serve(&q.slot, func() func([]byte) {
			later = true
			return func(reply []byte) {
				q.Fill(replication.Ran, reply)
				x.park()
				s.server.Flush()
			}
		})
		if later && len(reply) == 0 {
			return
		}
		q.reply = append(q.reply[:0], reply...)
	}
	s.track.setCaching(false)
	x.feedMonitors(x.queue)
	s.published = true
	reply := x.assemble()
	s.mu.Lock()
	s.replies.fill(x.slot, reply)
	s.mu.Unlock()
}

// Multi implements commands.Session.
func (s *Session) Multi() bool {
	if s.tx != nil {
		return false
	}
	s.tx = &transaction{}
	s.updateInfo(func(i *sessionInfo) { i.inMulti = true })
	return true
}

// Discard implements commands.Session.
func (s *Session) Discard() bool {
	if s.tx == nil {
		return false
	}
	s.endTransaction()
	return true
}

// Unwatch implements commands.Session.
func (s *Session) Unwatch() {
	s.mu.Lock()
	s.watches.clear()
	s.mu.Unlock()
}

func (s *Session) endTransaction() {
	s.tx = nil
	s.updateInfo(func(i *sessionInfo) {
		i.inMulti, i.queued, i.queuedBytes = false, 0, 0
		s.watches.clear()
	})
}

// refusedInMulti marks the transaction as failed after a command was rejected, and returns the error to send. As in Redis, a rejected
// EXEC discards the transaction with its own error, and drops the watches even outside a transaction.
func (s *Session) refusedInMulti(args [][]byte, err error) error {
	s.tx.fail()
	if c := s.server.table.Lookup(args[0]); c == nil || c.Class != commands.Transact {
		return err
	}
	s.endTransaction()
	if _, elsewhere := err.(redirection); elsewhere {
		return err
	}
	return errors.New("EXECABORT Transaction discarded because of: " + strings.TrimPrefix(err.Error(), "ERR "))
}

// enqueueInMulti queues a command of a transaction.
func (s *Session) enqueueInMulti(sl *slot) {
	if sl.command.Flags&commands.NoMulti != 0 {
		s.reject(sl, s.refusedInMulti(sl.args, commands.ErrNotInMulti))
		return
	}
	q := s.tx.newQueued(sl.args)
	q.command, q.stats, q.session, q.size = sl.command, sl.stats, s, sl.size
	q.filter = sl.filter
	q.keys, sl.keys = sl.keys, commands.Keys{} // the slot is reused before EXEC
	s.tx.add(q, &s.fieldsets)
	s.updateInfo(func(i *sessionInfo) { i.queued, i.queuedBytes = len(s.tx.queue), s.tx.size })
	if int64(s.tx.size) > s.server.limits.Load().ClientQueryBuffer {
		s.server.log.Warn("closed client that exceeded client-query-buffer-limit", "code", "client-query-buffer-limit", "client", s.remote)
		s.stats.QueryLimit.Add(1)
		s.endTransaction()
		s.end = aborting
		sl.silent = true // the slot is already in the queue, and must not block it
	}
	s.fresh.answer(sl, []byte("+QUEUED\r\n"))
}

// queued is one command of a transaction. It later holds the command's reply.
type queued struct {
	slot  // not in the session's queue; Fill is overridden
	reply []byte
	note  []byte // the fields of a HIMPORT SET
	own   bool   // a connection or node command, which runs in the session instead of a partition
	db    int    // the database that is selected after the command
}

// Fill implements replication.Replier. A transaction's replies are buffered until EXEC replies, so the output limit applies to their
// total: a short transaction can request the same large value a thousand times.
func (q *queued) Fill(_ replication.Outcome, reply []byte) {
	s := q.session
	reply = q.filter.Apply(reply)
	if commands.IsError(reply) {
		s.countError(&q.slot, reply)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.returned.ran(q.command, q.db, q.args, reply)
	if s.replies.gather(len(reply)) {
		q.reply = append(q.reply[:0], reply...)
	}
}

// checkAlteredLimits is Command.CheckAlteredLimits after the earlier requests of the transaction.
func (q *queued) checkAlteredLimits(requests []*replication.Request) error {
	if !q.command.MayAddZeroLimit(q.args) {
		return nil
	}
	var earlier [][][]byte
	for _, r := range requests {
		if r.DB == q.db {
			earlier = append(earlier, r.Args)
		}
	}
	return q.command.CheckAlteredLimits(q.session.server.node, q.db, q.args, earlier...)
}

// watchReply records the versions of the keys that WATCH has read.
type watchReply struct{ *slot }

// Fill implements replication.Replier.
func (w watchReply) Fill(o replication.Outcome, reply []byte) {
	const size = 12
	if len(reply) > 0 && reply[0] == 0 {
		names := w.args[1:]
		reply = reply[1:]
		w.session.mu.Lock()
		for k, name := range names {
			v := reply[k*size:]
			w.session.watches.add(replication.Watched{
				DB: w.req.DB, Key: append([]byte(nil), name...),
				Index: binary.LittleEndian.Uint64(v), Ordinal: binary.LittleEndian.Uint32(v[8:]),
			})
		}
		w.session.mu.Unlock()
		reply = wire.AppendSimple(nil, "OK")
	}
	w.slot.Fill(o, reply)
}
