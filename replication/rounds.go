package replication

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	// roundPatience is how long the next round waits while no partition finishes. It bounds the effect of a slow partition on the others.
	roundPatience = 20 * time.Millisecond
	// After a round, the next one waits until returningPercent of the known requests are queued, for at most lingerPercent of the
	// duration of the finished round.
	returningPercent = 90
	lingerPercent    = 50
	// Rounds trade latency for CPU time, so they apply only while writes arrive faster than one per
	// unbatchedGap, beyond a burst. They then apply for at most busyFor longer.
	unbatchedGap   = 300 * time.Microsecond
	unbatchedBurst = 10 * time.Millisecond
	busyFor        = 100 * time.Millisecond
)

// Rounds makes the partitions of a cluster node propose together, so that their entries share network writes and syncs. Without it,
// each partition proposes as soon as it has one request, and the cost per entry is paid for almost every request.
//
// A round releases the writes that clients have queued, and ends when they are applied. Writes that arrive meanwhile wait for the next
// round, which also waits briefly for the clients that were just answered. A lone client is all that a round waits for, so it is never
// delayed.
//
// Rounds only decides when a proposer, or the forwarding client of a partition without a local replica, is woken. Reads, internal
// commands and the requests of other nodes wake it at once, and it then takes all that is queued. So no request depends on a round for
// its order, and no node waits for another node's round.
type Rounds struct {
	mu      sync.Mutex     // guards the fields below, and RoundMember.waits
	waiting []*RoundMember // the partitions of the next round
	running []*RoundMember // the partitions of the current round
	pending int            // how many of running have not finished

	queued   int // the number of requests in the next round
	expected int // the number of requests in the current round, plus those that were queued before its first reply

	busyUntil time.Time // when the writes so far would end, at one per unbatchedGap
	began     time.Time // when the current round began
	deadline  time.Time // when the next round begins at the latest
	timer     *time.Timer
	timerAt   time.Time // when timer fires; zero if it is stopped
}

// RoundMember is a partition's part in the rounds of its node. It must not refer to the partition, because Rounds may keep it after
// the partition was dropped.
type RoundMember struct {
	rounds  *Rounds
	bell    *bell
	waits   bool        // it is in Rounds.waiting
	pending atomic.Bool // it counts toward Rounds.pending; written under Rounds.mu
	overdue atomic.Bool // it has not finished an earlier round, so no round waits for it; written under Rounds.mu
}

// NewRounds returns the rounds of a node.
func NewRounds() *Rounds {
	r := new(Rounds)
	r.timer = time.AfterFunc(time.Hour, r.Start)
	r.timer.Stop()
	return r
}

// NewMember returns the part of a partition whose requests are forwarded. A round notifies wake.
func (r *Rounds) NewMember(wake syncx.Signal) *RoundMember {
	return &RoundMember{rounds: r, bell: &bell{rung: wake}}
}

// Start begins a round with the requests that were passed to Partition.Queue, or schedules it if it must wait.
func (r *Rounds) Start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.startLocked()
}

func (r *Rounds) startLocked() {
	switch {
	case len(r.waiting) == 0:
	case r.pending == 0 && 100*r.queued >= returningPercent*r.expected, !time.Now().Before(r.deadline):
		r.releaseLocked()
	case r.timerAt != r.deadline:
		r.timerAt = r.deadline
		r.timer.Reset(time.Until(r.deadline))
	}
}

func (r *Rounds) releaseLocked() {
	r.timer.Stop()
	r.timerAt, r.began = time.Time{}, time.Now()
	r.deadline = r.began.Add(roundPatience)
	r.expected, r.queued = r.queued, 0
	for _, m := range r.running {
		if m.pending.Swap(false) {
			m.overdue.Store(true)
		}
	}
	clear(r.running)
	r.running, r.waiting = r.waiting, r.running[:0]
	r.pending = len(r.running)
	for _, m := range r.running {
		m.waits = false
		m.pending.Store(true)
		m.bell.ring()
	}
}

// busyLocked counts n writes, and reports whether their rate is worth batching.
func (r *Rounds) busyLocked(n int) bool {
	now := time.Now()
	backlog := min(max(r.busyUntil.Sub(now), 0)+time.Duration(n)*unbatchedGap, unbatchedBurst+busyFor)
	r.busyUntil = now.Add(backlog)
	return backlog > unbatchedBurst
}

// Join adds the partition to the next round, with n more requests. It is woken at once instead if it is
// overdue, or the node has few writes.
func (m *RoundMember) Join(n int) {
	if m.overdue.Load() {
		m.bell.ring()
		return
	}
	r := m.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.busyLocked(n) && !m.waits {
		m.bell.ring()
		return
	}
	r.queued += n
	if r.pending > 0 && r.pending == len(r.running) {
		r.expected += n // no client of the current round has a reply yet, so these are other clients
	}
	if !m.waits {
		m.waits = true
		r.waiting = append(r.waiting, m)
	}
}

// Finish reports that the partition has no writes in flight.
func (m *RoundMember) Finish() {
	if !m.pending.Load() && !m.overdue.Load() {
		return
	}
	r := m.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	m.overdue.Store(false)
	if !m.pending.Swap(false) {
		return
	}
	r.pending--
	now, wait := time.Now(), roundPatience
	if r.pending == 0 {
		wait = min(wait, now.Sub(r.began)*lingerPercent/100)
	}
	r.deadline = now.Add(wait)
	r.startLocked()
}
