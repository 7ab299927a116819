package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// maxRounds limits how often one call of turn resumes a session's input, so that other sessions are not starved.
const maxRounds = 8

// turn does a session's pending work. It recycles the slots of answered requests, runs commands that were waiting for earlier ones,
// and resumes requests that were read before the session was throttled. The caller sends the output afterwards. turn returns true if
// it was cut short and there is more to run.
func (s *Session) turn() bool {
	defer s.flushPublished()
	for round := 0; ; round++ {
		round += s.advanceQueue()
		if !s.mayResume() {
			s.parser.releaseIfIdle()
			return false
		}
		if round >= maxRounds {
			return true
		}
		s.run()
	}
}

// advanceQueue does the part of a turn that needs no input. It returns the number of parked
// commands that it has served.
func (s *Session) advanceQueue() (served int) {
	for parked := s.collect(); parked != nil; parked = s.collect() {
		if !s.serveParked(parked) {
			break
		}
		served++
	}
	if s.wait != nil && s.wait.blocking && s.wait.mustDismiss() {
		s.wait.dismiss()
	}
	if s.end != open {
		s.discardAhead()
	}
	return served
}

// collect recycles the slots of answered requests, and clears notified so that the next reply wakes the session's goroutine again. It
// returns the first queued request if that request was only waiting for earlier ones to finish.
func (s *Session) collect() (parked *slot) {
	s.mu.Lock()
	s.notified = false
	done, parked := s.replies.collect()
	if s.wait != nil && s.wait.state == slotFilled {
		s.gaveUp = s.gaveUp || s.hungUp && s.wait.unserved
		s.wait = nil
	}
	if s.deferred != nil && s.deferred.state == slotFilled {
		s.deferred = nil
	}
	s.info.buffered = s.parser.buffered() + s.ahead.bytes
	s.info.postponed = s.postponed != nil
	s.info.blocked = s.wait != nil && s.wait.blocking || s.info.postponed
	if s.replies.aborted {
		s.end = aborting
	}
	revoked := s.revoked && s.end == open
	s.mu.Unlock()
	if revoked {
		s.closeRevoked()
	}
	for sl := done.head; sl != nil; {
		next := sl.next
		if sl.run != nil && sl.run.wasSplit {
			s.runsPaused = runPause
		}
		s.pool.recycle(sl)
		sl = next
	}
	return parked
}

// serveParked runs a command that was waiting for all earlier commands to finish. Its reply may come later, from another goroutine.
// It returns false if the command must also wait for a pause that has begun meanwhile, or for the outcome of later requests.
func (s *Session) serveParked(sl *slot) bool {
	paused := false
	if sl.state == slotHeld { // no other goroutine has the slot
		s.server.pause.enter()
		defer s.server.pause.exit()
		paused = sl.heldByPause()
	}
	if paused && s.end != aborting && !s.server.stopping.Load() {
		return false
	}
	s.pool.laps.Stop()
	s.mu.Lock()
	state, reason := sl.state, sl.reply
	if state == slotReturned && sl.mayBeOvertaken() {
		s.mu.Unlock()
		s.catalogVersion = noCatalog // so that no further request is submitted
		return false
	}
	overtaken := state == slotReturned && s.returned.remove(sl)
	sl.state, sl.reply = slotWaiting, sl.reply[:0]
	s.mu.Unlock()
	switch err := sl.command.CheckAlteredLimits(s.server.node, sl.req.DB, sl.args); {
	case paused:
		sl.Fill(replication.Dropped, nil)
	case err != nil:
		sl.Fill(replication.NotRun, commands.AppendError(nil, err))
	case overtaken:
		sl.Fill(replication.NotRun, commands.AppendError(nil, errOvertaken))
	case state == slotReturned:
		sl.retry(reason)
	case state == slotHeld:
		s.owner.submit([]*replication.Request{&sl.req})
	default:
		sl.serveLocally()
	}
	return true
}

// serveLocally runs a parked command that needs no partition.
func (sl *slot) serveLocally() {
	s := sl.session
	if q, is := sl.req.To.(*sequence); is {
		q.answer()
		return
	}
	if sl.execution != nil {
		s.serveExec(sl.execution)
		return
	}
	later := false
	reply := s.serve(sl, func() func([]byte) {
		later = true
		sl.final = true // the command may retain the function indefinitely
		return func(reply []byte) {
			sl.Fill(outcomeOf(reply), reply)
			s.server.Flush()
		}
	})
	if sl.command.Class != commands.Deferred {
		s.feedMonitors(sl)
	}
	if later && len(reply) == 0 {
		return
	}
	s.mu.Lock()
	if sl.state != slotFilled {
		s.replies.fill(sl, reply)
	}
	s.mu.Unlock()
}

// outcomeOf returns the outcome of a command run by the session or the node. An empty reply, as after SHUTDOWN, means that the
// connection must be closed.
func outcomeOf(reply []byte) replication.Outcome {
	if len(reply) == 0 {
		return replication.Dropped
	}
	return replication.Ran
}

// mayResume reports whether a throttled session can run commands again.
func (s *Session) mayResume() bool {
	if !s.stopped || s.end != open {
		return false
	}
	if s.full {
		s.full = s.server.router.Full()
	}
	s.mu.Lock()
	s.base = s.loadLocked()
	s.mu.Unlock()
	return s.mayRun()
}

// finished reports whether a session has sent all its replies.
func (s *Session) finished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replies.drained()
}

// sentLocked records that n bytes were written to the connection.
func (s *Session) sentLocked(n int) {
	if !s.replies.closed {
		s.info.netOut += uint64(n)
		s.replies.sent(n)
	}
}
