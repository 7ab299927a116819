package replication

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A replica halts at an entry that it cannot apply (partition_unreadable.go). Comparing state hashes does not reveal this to the
// leader, so the replica requests a snapshot. Until the leader has one, the replica keeps storing log entries: the leader may need its
// acknowledgment to commit the entry at which it halted.

// quarantine tracks the recovery of replicas that have halted at a log entry that they cannot apply. An index of zero means none.
type quarantine struct {
	needs   atomic.Uint64 // the index at which this replica halted
	taken   atomic.Uint64 // the last index in the leader's snapshot, as reported by the leader
	takenIn atomic.Uint64 // the term of that report
	asked   atomic.Uint64 // the index at which another replica halted, until its snapshot request is answered
	askedAt sync.Map      // by node, the time of its last snapshot request

	whole  func() bool // Options.Whole
	fatal  func(error) // Options.Fatal
	broken atomic.Bool // files were unreadable at the time of the halt
}

// awaitsSnapshot reports whether this replica needs a snapshot that the current leader has yet to take.
func (c *comparison) awaitsSnapshot() bool {
	q := &c.quarantine
	needs := q.needs.Load()
	return needs != 0 && (q.taken.Load() < needs || q.takenIn.Load() != c.group.raft.CurrentTerm())
}

func (c *comparison) receiveTaken(node, index uint64) {
	if leader, term, _ := c.group.term.current(); leader == node {
		c.quarantine.taken.Store(index)
		c.quarantine.takenIn.Store(term)
	}
}

// askForSnapshot requests a snapshot from the leader. Once the unreadable files are repaired, it restarts the node instead, because
// every replica may have halted.
func (c *comparison) askForSnapshot() {
	if s := &c.quarantine; c.awaitsSnapshot() && s.broken.Load() && s.whole() {
		s.fatal(fmt.Errorf("%w: the files that partition %s needs to apply its log are available again", ErrStartAgain, c.group.id))
	}
	c.broadcast(msgNeed, max(c.quarantine.needs.Load(), c.newestSnapshot()+1))
}

func (c *comparison) receiveSnapshotRequest(node, index uint64) {
	c.quarantine.askedAt.Store(node, time.Now())
	c.requestSnapshot(index)
}

// hasHalted reports whether another replica is still requesting a snapshot.
func (q *quarantine) hasHalted(node uint64) bool {
	at, ok := q.askedAt.Load(node)
	return ok && time.Since(at.(time.Time)) < 2*healAgain
}

// requestSnapshot makes a leader take a snapshot that includes an entry.
func (c *comparison) requestSnapshot(index uint64) {
	c.quarantine.asked.Store(index)
	if c.health.Load() != healthDiffers { // quarantined replicas would wake each other endlessly
		c.wake()
	}
}

// answerSnapshotRequest makes a leader take the snapshot that another replica has requested, if possible, and announce it.
func (c *comparison) answerSnapshotRequest() {
	index := c.quarantine.asked.Swap(0)
	if index == 0 || !c.group.term.leads.Load() {
		return
	}
	if c.state.published.Load() < index {
		if c.group.raft.LastIndex() < index {
			c.compare() // the other replica's own snapshot ends with the log, and the new one must be later
		}
		return
	}
	if c.newestSnapshot() < index {
		c.snapshotForOthers()
	}
	c.broadcast(msgTaken, c.newestSnapshot())
}

func (c *comparison) newestSnapshot() uint64 {
	if list, err := c.stores.Snapshots.List(); err == nil && len(list) > 0 {
		return list[0].Index
	}
	return 0
}

func (c *comparison) broadcast(kind byte, index uint64) {
	for _, m := range c.group.committed() {
		if m.Node != c.group.self {
			c.group.sendTo(m.Node, kind, index)
		}
	}
}
