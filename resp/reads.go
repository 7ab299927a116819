package resp

import "github.com/millrace-io/millrace/commands"

// Pipelined reads run in batches, called groups. A group acquires the locks and reads the partition's clock once, and all of its keys
// are fetched from memory together.

const (
	maxReads = 16
	// maxReadsReply is the total reply size of a batch of reads above which the next batch has only one read. A session can be
	// throttled only between batches, so long replies would otherwise pile up for a client that does not read.
	maxReadsReply = 256 << 10
	// minHardLimit is the hard output limit below which reads run one at a time, because a group's replies could exceed the limit.
	minHardLimit = 64 << 20
	// maxAwaitedReplies limits the expected size of the replies to unfinished reads. Those that wait
	// for a partition run together, so a thousand large replies would otherwise be built at once.
	maxAwaitedReplies = 8 << 20
)

// awaitsLargeReads reports whether a pipeline of reads has reached maxAwaitedReplies. Writes are not
// held back, because a second batch would cost a second sync.
func (s *Session) awaitsLargeReads() bool {
	expected := (s.base.commands + s.fresh.waiting) * s.base.replySize
	return expected >= maxAwaitedReplies && s.lastCmd != nil && s.lastCmd.Class == commands.Read
}

// nothingBefore reports whether every request before the newest one is answered, or is a read in the current batch.
func (s *Session) nothingBefore() bool {
	return s.base.commands == 0 && s.fresh.waiting == len(s.reads)+1
}

// addRead adds a read to the current batch of reads, and runs the batch if it is full.
func (s *Session) addRead(sl *slot) {
	s.reads = append(s.reads, &sl.req)
	if len(s.reads) >= s.groupSize {
		s.runReads()
	}
}

// runReads runs the batched reads on this goroutine for as long as the partition's read lock is available. The rest are submitted to
// the router later.
func (s *Session) runReads() {
	if len(s.reads) == 0 {
		return
	}
	s.enqueue()
	n, _ := s.server.router.ReadNow(s.reads)
	s.reqs = append(s.reqs, s.reads[n:]...)
	clear(s.reads)
	s.reads = s.reads[:0]

	before := s.base.unsent
	s.mu.Lock()
	s.base = s.loadLocked()
	hard := s.replies.limit().Hard
	s.mu.Unlock()
	s.groupSize = min(2*s.groupSize+1, maxReads)
	if s.base.unsent-before > maxReadsReply || hard > 0 && hard < minHardLimit {
		s.groupSize = 1
	}
}
