package resp

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

// load holds the values that decide whether a session is throttled: its unfinished commands and their size, its unsent bytes, the
// limit on unsent bytes, and the size of its recent replies.
type load struct{ commands, bytes, unsent, throttleAt, replySize int }

// run performs one pass: it runs buffered requests until the input is exhausted or the session is throttled, then submits the requests
// for the partition.
func (s *Session) run() {
	s.server.pause.enter()
	defer s.server.pause.exit()
	s.begin()
	for sl := s.nextRequest(); sl != nil; sl = s.nextRequest() {
		s.dispatch(sl)
	}
	s.commit()
}

// nextRequest returns the next request of a pass, which the caller must dispatch, or nil if the
// pass is over. A request that a pause has postponed is dispatched first, and then those that were parsed ahead.
func (s *Session) nextRequest() *slot {
	for s.mayRun() {
		if sl := s.takePostponed(); sl != nil {
			s.dispatch(sl)
			continue
		}
		if !s.ahead.isEmpty() && s.advanceAhead() {
			continue
		}
		ok, err := s.parser.next()
		if !ok && s.ahead.collects {
			s.endOfInput(err)
			continue
		}
		if err != nil {
			s.rejectInput(err)
			return nil
		}
		if !ok {
			s.stopped = false
			if s.ended {
				s.CloseAfterReply()
			}
			return nil
		}
		sl := s.pool.slot()
		s.parser.moveRequest(&sl.request)
		return sl
	}
	return nil
}

// begin prepares the session for running its buffered requests. It sets notified to suppress wakeups, because the session's goroutine
// checks for work afterwards anyway.
func (s *Session) begin() {
	s.stopped = true
	s.parser.limits = s.server.limits.Load().parse(s.info.user != nil)
	s.mu.Lock()
	s.notified = true
	s.base = s.loadLocked()
	s.info.netIn += uint64(s.received)
	s.info.lastUsed = s.now
	s.mu.Unlock()
	s.received, s.runsPaused = 0, max(s.runsPaused-1, 0)
	s.pool.laps.Stop()
	s.full = s.server.router.Full()
}

// mayRun reports whether the session may run another command.
func (s *Session) mayRun() bool {
	o := &s.server.options
	return s.end == open && s.wait == nil && !s.full && !s.paused() && !s.server.stopping.Load() &&
		s.base.commands+s.fresh.count < o.MaxUnfinished &&
		s.base.bytes+s.fresh.bytes < o.MaxUnfinishedBytes &&
		s.base.unsent+s.fresh.replyBytes < s.base.throttleAt &&
		!s.awaitsLargeReads()
}

// rejectInput closes a connection whose input cannot be parsed.
func (s *Session) rejectInput(err error) {
	if errors.Is(err, errQueryLimit) {
		s.server.log.Warn("closed client that exceeded client-query-buffer-limit", "code", "client-query-buffer-limit", "client", s.remote)
		s.stats.QueryLimit.Add(1)
		s.end = aborting
		return
	}
	sl := s.pool.slot()
	s.reserve(sl)
	s.fresh.answer(sl, s.errorReply(s.pool.scratch[:0], err))
	s.CloseAfterReply()
}

// reserve gives a slot the next position in the reply order, and records whether its reply is suppressed.
func (s *Session) reserve(sl *slot) {
	sl.session = s
	sl.silent = s.skip || s.mode == commands.ReplyOff
	s.skip = false
	s.fresh.add(sl)
}

// enqueue moves the slots of the newly parsed requests into the reply queue.
func (s *Session) enqueue() {
	if s.fresh.slots.head == nil {
		return
	}
	s.mu.Lock()
	s.replies.enqueue(s.fresh.slots)
	s.info.command = s.lastCmd
	s.info.commands += uint64(s.fresh.count)
	s.base = s.loadLocked()
	s.mu.Unlock()
	s.stats.Commands.Add(uint64(s.fresh.count))
	s.fresh, s.joinable = freshSlots{}, nil
}

// commit adds the newly parsed requests to the reply queue, and submits those that need a partition.
func (s *Session) commit() {
	s.runReads()
	s.enqueue()
	if len(s.reqs) > 0 {
		s.owner.submit(s.reqs)
		clear(s.reqs)
		s.reqs = s.reqs[:0]
	}
	if s.hungUp {
		s.cancelWait()
	}
}

// cancelWait unblocks a disconnected client that is waiting for a key or for the end of a pause. A request postponed by the pause is
// never run.
func (s *Session) cancelWait() {
	if sl := s.takePostponed(); sl != nil {
		s.pool.recycle(sl)
		s.CloseAfterReply()
	}
	if sl := s.wait; sl != nil && sl.blocking {
		s.server.router.Cancel(&sl.req)
	}
}

func (s *Session) loadLocked() load {
	return load{s.replies.unfilled, s.replies.unfilledBytes, s.replies.unsent(), s.throttleAtLocked(), s.replies.recentSize}
}
