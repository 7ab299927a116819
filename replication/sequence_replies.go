package replication

import "slices"

// A client is throttled only between requests, and all replies of a sequence are built before any is
// sent. So a sequence ends once its replies are large. A logged one must end at the same command on
// every replica, and is therefore shortened before it is logged, by an estimate.

// maxSequenceReplies is the size of the replies after which a sequence begins no further unit.
const maxSequenceReplies = 1 << 20

// limitReplies shortens a sequence that is about to be logged. The caller must not hold the lock.
func (s *state) limitReplies(r *Request) {
	m, ok := s.machine.(Admitting)
	if !ok || !slices.ContainsFunc(r.Exec, m.ReturnsData) {
		return
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.torn {
		return
	}
	now, size := s.now(), int64(0)
	var last []*Request // a unit is measured only if another follows
	r.KeepWhile(func(unit []*Request) bool {
		for _, c := range last {
			if size < maxSequenceReplies && m.ReturnsData(c) {
				size += m.ReplySize(c, now)
			}
		}
		last = unit
		return size < maxSequenceReplies
	})
}
