package resp

import "github.com/millrace-io/millrace/replication"

var _ replication.PartReplier = (*slot)(nil)

// FillPart implements replication.PartReplier: it sends one part of a long reply. It blocks until all earlier replies and the previous
// part have been sent; the caller builds the next part while this one is sent. Sending several parts at once would speed up a long
// reply at the expense of all other clients. For a client that keeps sending without reading, parts are buffered in memory.
func (sl *slot) FillPart(part []byte) bool {
	s := sl.session
	s.mu.Lock()
	for !s.replies.discards() && !sl.silent && (sl != s.replies.slots.head || s.replies.sending() && !s.mayBufferLocked()) {
		s.replies.awaitProgress(&s.mu)
	}
	if s.replies.discards() || sl.silent {
		s.mu.Unlock()
		return false
	}
	added := s.replies.addPart(sl, part)
	s.unlockAndNotify()
	s.server.Flush()
	return added
}

// wakeParts wakes the goroutines blocked in FillPart.
func (q *replyQueue) wakeParts() {
	if q.partSent != nil {
		q.partSent.Broadcast()
	}
}
