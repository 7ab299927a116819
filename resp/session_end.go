package resp

// closeState is a session's progress toward closing.
type closeState uint8

const (
	open     closeState = iota
	closing             // runs nothing more; closes when all replies are sent
	aborting            // closes immediately
)

// CloseAfterReply closes the connection once all replies are sent. Commands pipelined after the current one are not run.
func (s *Session) CloseAfterReply() {
	if s.end == open {
		s.end = closing
		s.updateInfo(func(i *sessionInfo) { i.closing = true })
	}
}

// markLost records that replies can no longer reach the client. The commands that it already sent still run.
func (s *Session) markLost() {
	s.hungUp = true
	s.cancelWait()
	s.mu.Lock()
	s.replies.close()
	s.mu.Unlock()
}

// disconnected records that the connection is closed. No further commands run.
func (s *Session) disconnected() {
	s.cancelWait()
	s.end = aborting
	s.mu.Lock()
	s.replies.close()
	s.mu.Unlock()
	s.noteOverflow()
}

// close discards the output and prevents any more from being sent.
func (q *replyQueue) close() {
	q.closed = true
	q.out.drop()
	q.writing = 0
	q.wakeParts()
}

// unregister removes the session from the tables through which other sessions find it (subscriptions, monitors and tracked keys), and
// updates its user's last-seen time. It must be called on the session's goroutine, without holding s.mu.
func (s *Session) unregister() {
	s.recordLastSeen(s.info.commands)
	s.unsubscribeAll()
	s.unmonitor()
	s.StopTracking()
	if sl := s.takePostponed(); sl != nil {
		s.pool.recycle(sl)
	}
}
