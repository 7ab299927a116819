package forward

import (
	"bytes"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// timeoutCountsFor is how long OldestWrite reports a write that has timed out.
const timeoutCountsFor = 10 * time.Second

// OldestWrite returns how long the oldest write has been waiting for its outcome, or 0. It ignores
// requests that are blocked on a key, or whose connection is reading a long reply.
//
// A write that has recently timed out counts until the partition applies another log entry: a
// stalled replica rejects further writes at once, so none of them grows old.
func (cl *Client) OldestWrite() (age time.Duration) {
	now := time.Now()
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if now.Sub(cl.timedOut) < timeoutCountsFor && cl.heard == cl.timedOutIndex {
		age = giveUpAfter
	}
	for _, c := range cl.calls {
		if c.awaitsCommit() {
			age = max(age, now.Sub(c.since))
		}
	}
	return age
}

func (c *call) awaitsCommit() bool { return !c.waits && !c.parted && changes(c.r) }

// isTimeout reports whether a server's reply means that the call, or an earlier one, has timed out.
func (c *call) isTimeout(o replication.Outcome, reply []byte) bool {
	if o == replication.Uncertain {
		return time.Since(c.since) >= giveUpAfter
	}
	return o == replication.NotRun && bytes.Equal(reply, replication.ReplyTimedOut(true))
}

// noteTimeoutLocked records for OldestWrite that a call has timed out.
func (cl *Client) noteTimeoutLocked(c *call) {
	if c.awaitsCommit() {
		cl.timedOut = time.Now()
		cl.timedOutIndex = cl.heard
	}
}
