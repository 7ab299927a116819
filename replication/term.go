package replication

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/entry"
)

// The number of in-flight entries of a leader whose followers are near (window.go).
// A sole voter has one, and proposes the next when it starts to apply the
// previous one. A second entry in flight doubles the latency and gains nothing (measured: Raft's loop chooses at random between
// committing and the next append).
const (
	windowAlone   = 1
	windowLeading = 2
)

// term holds what this replica knows about the partition's leader, and its own bookkeeping while it is the leader.
type term struct {
	self uint64 // this node

	leads atomic.Bool  // this replica leads, and has applied an entry of its term
	alone atomic.Bool  // this replica leads and is the only voter, so no replica has a newer state
	begun syncx.Signal // signaled when this replica becomes leader
	// ours is the number of the term in which this replica leads, 0 if it does not lead.
	ours atomic.Uint64

	// mu guards the fields below. Only the functions in this file acquire it, except those whose names end in Locked. Its holder
	// acquires no other lock except the lease's.
	mu     sync.Mutex
	number uint64    // the number of the newest term that a leader has announced
	leader uint64    // the node that leads that term, 0 if it is not known
	lost   time.Time // when the last known leader was lost
	fails  time.Time // see failFrom
	terms  uint64    // the number of terms for which a leader was announced

	// These are used only while this replica leads.
	inFlight int                    // entries of this term, proposed and not yet applied
	taken    map[uint64]originState // by node, the last batch that this leader has accepted
	inbox    [][]byte               // encoded batches of other nodes, to be proposed
	inboxed  int64                  // the size of the inbox, in bytes
}

// open records that Raft has opened the partition. No leader is known yet.
func (t *term) open(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lost = now
}

// lead begins a term in which this replica leads. alone is true if it is the only voter, and taken holds each node's last batch in the
// log. lease is called before the leadership becomes visible.
// lead returns false if another leader has announced a later term.
func (t *term) lead(number uint64, alone bool, taken map[uint64]originState, lease func(term uint64)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if number < t.number {
		return false
	}
	t.setLeaderLocked(number, t.self)
	t.ours.Store(number)
	lease(number)
	t.inFlight, t.taken, t.inbox, t.inboxed = 0, taken, nil, 0
	t.alone.Store(alone)
	t.leads.Store(true)
	return true
}

// end records that this replica is no longer the leader.
func (t *term) end(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leads.Store(false)
	t.alone.Store(false)
	t.ours.Store(0)
	if t.leader == t.self {
		t.leader, t.lost = 0, now
	}
	t.inFlight, t.taken, t.inbox, t.inboxed = 0, nil, nil, 0
}

// announced records a node's announcement that it leads a term. It returns false if the announcement is outdated.
//
// This replica may still be leading an earlier term, if the announcement arrives before Raft's own notification. It must record the
// new leader anyway, because each leader is announced only once.
func (t *term) announced(node, number uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if number < t.number || number == t.number && t.leads.Load() {
		return false
	}
	t.setLeaderLocked(number, node)
	return true
}

// compare checks the recorded leader against the leader and term that Raft knows. It returns true if Raft's leader was not announced.
func (t *term) compare(node uint64, known bool, number uint64, now time.Time) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !known && !t.leads.Load() && t.leader != 0 {
		t.leader, t.lost = 0, now
	}
	return known && node != t.self && (t.number < number || t.number == number && t.leader != node)
}

// countVoters records whether this replica is the only voter.
func (t *term) countVoters(alone bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.alone.Store(t.leads.Load() && alone)
}

// setLeaderLocked records the leader of a term.
func (t *term) setLeaderLocked(number, leader uint64) {
	if number != t.number {
		t.terms++
	}
	t.number, t.leader, t.lost = number, leader, time.Time{}
}

// current implements Partition.Leader.
func (t *term) current() (node, number uint64, known bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leader, t.number, t.leader != 0
}

// elections implements Partition.Elections.
func (t *term) elections() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.terms
}

// failFrom sets from when on requests fail, unless an earlier time is set. Zero resets it.
func (t *term) failFrom(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.fails.IsZero() || at.Before(t.fails) {
		t.fails = at
	}
}

// failing reports whether requests fail because of this node's Fault.
func (t *term) failing(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.fails.IsZero() && !now.Before(t.fails)
}

// down reports whether no leader has been known for longer than the given duration, or this node is failing.
func (t *term) down(now time.Time, long time.Duration) bool {
	if t.failing(now) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leader == 0 && now.Sub(t.lost) > long
}

// full reports whether this leader's window of in-flight entries is full.
func (t *term) full(extra int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.alone.Load() {
		return t.inFlight >= windowAlone
	}
	return t.inFlight >= windowLeading+extra
}

// proposed records that this leader has passed an entry to Raft.
func (t *term) proposed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inFlight++
}

// applied records that an entry was applied. It reports whether this leader proposed the entry, in which case the next one may follow.
func (t *term) applied(number uint64) bool {
	if !t.leads.Load() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if number != t.number || t.inFlight == 0 {
		return false
	}
	t.inFlight--
	return true
}

// accept queues a forwarded batch to be proposed, but only if it is its sender's next batch. If an earlier batch is missing, the
// sender resends all of them.
func (t *term) accept(from Origin, b entry.Batch, encoded []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leads.Load() || b.Origin != from {
		return false
	}
	st := t.taken[from.Node]
	if !st.follows(b.Origin, b.Number) {
		return false
	}
	t.taken[from.Node] = originState{b.Origin, b.Number}
	t.inbox = append(t.inbox, encoded)
	t.inboxed += int64(len(encoded))
	return true
}

// waiting returns the size of the forwarded batches that wait to be proposed, in bytes.
func (t *term) waiting() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.inboxed
}

// fetch dequeues forwarded batches for the next entry: up to max bytes, but at least one batch.
func (t *term) fetch(max int64) (batches [][]byte, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	for n < len(t.inbox) && (n == 0 || bytes+int64(len(t.inbox[n])) <= max) {
		bytes += int64(len(t.inbox[n])) + 4
		n++
	}
	batches = t.inbox[:n:n]
	t.inbox = t.inbox[n:]
	if len(t.inbox) == 0 {
		t.inbox = nil
	}
	t.inboxed -= bytes - 4*int64(n)
	return batches, bytes
}

// refuseInbox drops the forwarded batches that are queued, because they currently cannot be proposed. Their senders resend them.
func (t *term) refuseInbox() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, encoded := range t.inbox {
		if b, err := entry.ReadBatch(encoded); err == nil {
			if st := t.taken[b.Origin.Node]; st.Boot == b.Origin.Boot && st.number >= b.Number {
				st.number = b.Number - 1
				t.taken[b.Origin.Node] = st
			}
		}
	}
	t.inbox, t.inboxed = nil, 0
}
