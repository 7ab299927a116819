package replication

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/syncx"
)

// readIndexer implements ReadIndex for a group with several voters. It holds each read until this replica has applied everything that
// was acknowledged before the read arrived. It requests the commit index from the leader, which first confirms its leadership. All
// reads that are waiting at the time share one request.
//
// The reads and writes of a connection run in order: when the proposer builds a batch, it includes all requests that are waiting here.
// They run at the batch's position in the log.
type readIndexer struct {
	*reader
	leaderCheck *leaderCheck
	outbox      *outbox
	queue       *queue
	maintenance *maintenance
	comparison  *comparison
	ready       *atomic.Bool // Partition.ready
	follows     *atomic.Bool // Partition.follows

	poke syncx.Signal // wakes loop
	// wanted is the read index that the next reads are waiting for, or 0. The apply goroutine wakes loop after applying that index.
	wanted   atomic.Uint64
	hasLocal atomic.Bool // true if the list local is not empty
	// changing is the total size of the waiting requests that may need to be logged. A request counts until it is answered or batched.
	// Later local reads wait until then, and the next batch needs space for it.
	changing atomic.Int64

	// run is held while reads are being answered. The proposer acquires it before draining the remaining requests.
	run sync.Mutex

	mu       sync.Mutex         // guards the fields below
	local    []*Request         // local reads: they wait only for the state's lock
	waiting  round              // the reads that arrived after the current ReadIndex request was sent
	asking   *round             // the reads of the current ReadIndex request, or nil
	due      []*round           // groups of reads that have their read index and wait for this replica to apply it
	returned []*Request         // requests that turned out to need a log entry; they precede all other waiting requests
	requests []readIndexRequest // local and remote ReadIndex requests that this replica must answer as leader
	last     uint64             // the ID of the last ReadIndex request; starts at random, so that no earlier process has used it
}

func (ri *readIndexer) wake() { ri.poke.Notify() }

// add queues reads for the next ReadIndex request. after is the number of this node's newest batch, which must be applied before the
// reads run.
func (ri *readIndexer) add(reqs []*Request, after uint64) {
	ri.mu.Lock()
	if len(ri.waiting.reqs) == 0 {
		ri.waiting.arrived = time.Now()
	}
	ri.waiting.reqs = append(ri.waiting.reqs, reqs...)
	ri.waiting.after = after
	ri.mu.Unlock()
	ri.wake()
}

// barrier returns a channel that is closed once a read that arrives now could run.
func (ri *readIndexer) barrier() <-chan struct{} {
	c := make(chan struct{})
	ri.mu.Lock()
	ri.waiting.barriers = append(ri.waiting.barriers, c)
	ri.mu.Unlock()
	ri.wake()
	return c
}

// drain removes all waiting requests for the proposer and appends them to reqs in arrival order. Writes that were to be tried as reads
// are marked to be logged.
func (ri *readIndexer) drain(reqs []*Request) []*Request {
	ri.run.Lock()
	defer ri.run.Unlock()
	ri.mu.Lock()
	defer ri.mu.Unlock()
	before := len(reqs)
	reqs = append(reqs, ri.returned...)
	ri.returned = nil
	for _, r := range ri.due {
		reqs = append(reqs, r.reqs...)
		r.reqs = nil
	}
	if ri.asking != nil {
		reqs = append(reqs, ri.asking.reqs...)
		ri.asking.reqs = nil
	}
	reqs = append(reqs, ri.waiting.reqs...)
	clear(ri.waiting.reqs)
	ri.waiting.reqs = ri.waiting.reqs[:0]
	for _, r := range reqs {
		if r.override == toRead {
			r.log()
		}
	}
	ri.changing.Add(-mayLog(reqs[before:]))
	return reqs
}

// mayLog returns the total size of the requests that may need to be logged.
func mayLog(reqs []*Request) (bytes int64) {
	for _, r := range reqs {
		if r.override == toRead || r.logged() {
			bytes += r.size()
		}
	}
	return bytes
}

// takeReturned removes and returns the requests that must be logged, along with the reads that follow them.
func (ri *readIndexer) takeReturned() []*Request {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	reqs := ri.returned
	ri.returned = nil
	ri.changing.Add(-mayLog(reqs))
	return reqs
}

// mustLog reports whether a waiting request has turned out to need a log entry.
func (ri *readIndexer) mustLog() bool {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	return len(ri.returned) > 0
}

// empty reports whether no request is waiting for ReadIndex or to be logged. Local reads do not count.
func (ri *readIndexer) empty() bool {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	if len(ri.returned) > 0 || len(ri.waiting.reqs) > 0 || ri.asking != nil && len(ri.asking.reqs) > 0 {
		return false
	}
	return !slices.ContainsFunc(ri.due, func(r *round) bool { return len(r.reqs) > 0 })
}

// loop sends ReadIndex requests, answers those of other nodes, and runs the reads, until ctx is canceled.
func (ri *readIndexer) loop(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ri.poke:
		case <-timer.C:
		}
		ri.answerLocal()
		ri.askLeader()
		ri.answerRequests()
		ri.answerDue()
		if ri.pending() {
			timer.Reset(askAgain)
		} else {
			timer.Stop()
		}
	}
}

// pending reports whether loop must run again after a delay, even if nothing wakes it.
func (ri *readIndexer) pending() bool {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	return ri.asking != nil || len(ri.due) > 0 || len(ri.waiting.reqs) > 0 || len(ri.waiting.barriers) > 0
}

// round is a set of reads that share a ReadIndex request.
type round struct {
	reqs     []*Request
	barriers []chan struct{} // closed when the round's reads can run
	after    uint64          // the number of this node's batch that must be applied before the reads run
	arrived  time.Time       // when the first read arrived
	first    uint64          // the IDs of the round's first and newest request; id is 0 if the request must be resent
	id       uint64
	asked    time.Time
	term     uint64 // of the leader that was asked
	index    uint64 // the read index, which this replica must apply first
	// clock is the leader's clock reading in its response, in Unix ms, or 0 if unknown. heard is when the response arrived.
	clock int64
	heard time.Time
}

// awaitsAnswer reports whether the leader of a term may still answer the round's request.
func (r *round) awaitsAnswer(term uint64, now time.Time) bool {
	return r.id != 0 && r.term == term && now.Sub(r.asked) < askAgain
}

// answerDue runs the reads whose read index this replica has applied.
func (ri *readIndexer) answerDue() {
	ri.run.Lock()
	defer ri.run.Unlock()
	for {
		r := ri.nextDue()
		if r == nil {
			return
		}
		if len(r.barriers) > 0 && r.clock > 0 && !ri.ready.Load() {
			ri.state.clock.Adopt(r.clock, r.heard)
		}
		for _, c := range r.barriers {
			close(c)
		}
		here := mayLog(r.reqs) // computed first, because a request must not be accessed after it is answered
		if back := ri.answerRound(r.reqs); len(back) > 0 {
			here -= mayLog(back)
			ri.mu.Lock()
			ri.returned = append(ri.returned, back...)
			ri.mu.Unlock()
			ri.queue.poke()
		}
		ri.changing.Add(-here)
		ri.flush()
	}
}

// nextDue returns the next group of reads whose read index is applied, or nil. It sets wanted before it reads the applied index, so
// that an apply goroutine that reaches the index in between sees wanted and wakes loop.
func (ri *readIndexer) nextDue() *round {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	if len(ri.due) == 0 {
		ri.wanted.Store(0)
		return nil
	}
	r := ri.due[0]
	ri.wanted.Store(r.index)
	if ri.state.published.Load() < r.index || ri.comparison.differs() || ri.outbox.seen() < r.after || len(ri.returned) > 0 && len(r.reqs) > 0 {
		return nil
	}
	ri.due = ri.due[1:]
	return r
}

// answerRound runs reads in order. If one must be logged, it returns that request and all later ones.
func (ri *readIndexer) answerRound(reqs []*Request) (back []*Request) {
	var notes notifier
	for i, r := range reqs {
		ri.state.mu.RLock()
		now := ri.state.now()
		outcome := ri.read(r, now, false, &notes)
		ri.maintenance.reschedule() // the read may have recorded data that maintenance must log later
		ri.state.mu.RUnlock()
		switch outcome {
		case ReadExpired:
			r.log()
			back = reqs[i:]
		case ReadLong:
			ri.readLong(r, ri.state.viewFor(r), now)
		}
		if back != nil {
			break
		}
	}
	notes.deliver(ri.emit)
	return back
}

// overdue removes and returns the reads that arrived before the given time and still wait for a leader or for its entries.
func (ri *readIndexer) overdue(before time.Time) (reqs []*Request) {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	for _, r := range slices.Concat(ri.due, []*round{ri.asking, &ri.waiting}) {
		if r != nil && r.arrived.Before(before) {
			reqs = append(reqs, r.reqs...)
			r.reqs = nil
		}
	}
	ri.changing.Add(-mayLog(reqs))
	return reqs
}

// refuseOverdue rejects the reads that wait for entries for which this replica's log has no space, if their ReadIndex request was sent
// before the given time. Partition.Ready is not affected and keeps waiting.
func (ri *readIndexer) refuseOverdue(before time.Time, text []byte) {
	ri.run.Lock()
	defer ri.run.Unlock()
	ri.mu.Lock()
	var reqs []*Request
	for _, r := range ri.due {
		if r.asked.Before(before) {
			reqs = append(reqs, r.reqs...)
			r.reqs = nil
		}
	}
	ri.changing.Add(-mayLog(reqs))
	ri.mu.Unlock()
	ri.refuseReads(reqs, text)
}

// readIndexRequest asks the leader for the index that a node must apply before it serves a read.
type readIndexRequest struct{ node, id uint64 }

// askAgain is the timeout after which a ReadIndex request is retried.
const askAgain = 300 * time.Millisecond

func (ri *readIndexer) receiveRequest(q readIndexRequest) {
	ri.mu.Lock()
	ri.requests = append(ri.requests, q)
	ri.mu.Unlock()
	ri.wake()
}

// receiveResponse handles the leader's response to a ReadIndex request. A slow response may belong to an earlier attempt for the same
// reads. An index of 0 means that the responding node is not the leader.
func (ri *readIndexer) receiveResponse(id, index uint64, clock int64) {
	ri.mu.Lock()
	defer ri.mu.Unlock()
	if ri.asking == nil || ri.asking.first == 0 || id < ri.asking.first || id > ri.last {
		return
	}
	if index == 0 && id != ri.asking.id {
		return
	}
	if index == 0 {
		ri.asking.id = 0 // askLeader asks again when a leader is known
		return
	}
	ri.asking.index, ri.asking.clock, ri.asking.heard = index, clock, time.Now()
	ri.due = append(ri.due, ri.asking)
	ri.asking = nil
	ri.wake()
}

// askLeader sends a ReadIndex request for the waiting reads. Only one request is in flight at a time.
func (ri *readIndexer) askLeader() {
	leader, term, known := ri.leaderCheck.term.current()
	if broken.Is(broken.ReadWithoutBarrier) {
		defer func() { ri.receiveResponse(ri.last, ri.state.published.Load(), 0) }()
		known = true
	}
	ri.mu.Lock()
	if ri.asking == nil && (len(ri.waiting.reqs) > 0 || len(ri.waiting.barriers) > 0) {
		r := ri.waiting
		ri.waiting = round{}
		ri.asking = &r
	}
	r := ri.asking
	now := time.Now()
	if r == nil || !known || r.awaitsAnswer(term, now) {
		ri.mu.Unlock()
		return
	}
	ri.last++
	r.id, r.asked, r.term = ri.last, now, term
	if r.first == 0 {
		r.first = r.id
	}
	id := r.id
	if leader == ri.leaderCheck.self {
		ri.requests = append(ri.requests, readIndexRequest{leader, id})
	}
	ri.mu.Unlock()
	if leader != ri.leaderCheck.self && !ri.leaderCheck.sendTo(leader, msgAsk, id) {
		ri.receiveResponse(id, 0, 0)
	}
}

// answerRequests answers all received ReadIndex requests, with a single leader check for all of them.
func (ri *readIndexer) answerRequests() {
	ri.mu.Lock()
	requests := ri.requests
	ri.requests = nil
	ri.mu.Unlock()
	if len(requests) == 0 {
		return
	}
	index := ri.leaderCheck.readIndex()
	for _, q := range requests {
		if q.node == ri.leaderCheck.self {
			ri.receiveResponse(q.id, index, 0)
		} else {
			ri.leaderCheck.sendTo(q.node, msgAnswer, q.id, index, ri.state.clock.reading().pack())
		}
	}
}
