package replication

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/syncx"
)

// queue holds the submitted requests that the proposer has not dequeued yet. The submitting sessions bound its size: each has a
// limited number of outstanding requests, and applies backpressure to its client while Backlog is too large.
type queue struct {
	mu       sync.Mutex // guards the lists and closed
	waiting  []*Request
	woken    []*Request // retries of blocked requests
	internal []*Request // the node's internal commands
	closed   bool       // set by Retire
	bell     *bell      // signaled when a request is queued

	pipelines map[uint64][]*Request // by Request.Pipeline, the requests that wait for the load of an earlier one

	flush   func()       // Options.Flush
	loading atomic.Int64 // goroutines that will queue submitted requests after a load

	bytes atomic.Int64 // the size of the submitted requests that are not in flight yet
}

// bell wakes the goroutine that dequeues the submitted requests.
type bell struct {
	due  atomic.Bool  // the queue may hold requests that no goroutine has seen
	rung syncx.Signal // wakes a goroutine to check the queue
}

func newBell() *bell { return &bell{rung: syncx.NewSignal()} }

func (b *bell) ring() {
	b.due.Store(true)
	b.rung.Notify()
}

// answer reports whether the queue may hold new requests. It clears the flag, so the caller must check the queue afterwards.
func (b *bell) answer() bool { return b.due.Swap(false) }

func (q *queue) add(reqs []*Request) {
	q.put(reqs)
	q.poke()
}

// put is like add, but wakes no goroutine.
func (q *queue) put(reqs []*Request) {
	for _, r := range reqs {
		if r.Load != nil || r.FollowsLoads {
			q.putLoading(reqs)
			return
		}
	}
	q.putLoaded(reqs)
}

func (q *queue) putLoaded(reqs []*Request) {
	n := int64(0)
	for _, r := range reqs {
		n += r.size()
	}
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		q.reject(NotRun, ReplyInterrupted(), reqs...)
		return
	}
	q.waiting = append(q.waiting, reqs...)
	q.bytes.Add(n)
	q.mu.Unlock()
	q.bell.due.Store(true)
}

func (q *queue) addWoken(reqs []*Request) {
	q.mu.Lock()
	q.woken = append(q.woken, reqs...)
	q.mu.Unlock()
	q.poke()
}

func (q *queue) addInternal(r *Request) {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		q.reject(Elsewhere, nil, r)
		return
	}
	q.internal = append(q.internal, r)
	q.mu.Unlock()
	q.poke()
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
}

// reject answers requests that arrive after close. It uses a new goroutine, because the caller may hold locks that the Repliers need.
func (q *queue) reject(o Outcome, reply []byte, reqs ...*Request) {
	reqs = slices.Clone(reqs)
	go func() {
		for _, r := range reqs {
			r.To.Fill(o, reply)
		}
		q.flush()
	}()
}

func (q *queue) poke() { q.bell.ring() }

func (q *queue) size() int64 { return q.bytes.Load() }

// drain returns all submitted requests to the proposer. reqs is the proposer's previous slice, which
// the queue reuses.
func (q *queue) drain(reqs []*Request) (taken, woken, internal []*Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken, q.waiting = q.waiting, reqs[:0]
	woken, q.woken = q.woken, nil
	internal, q.internal = q.internal, nil
	return taken, woken, internal
}

// takeUrgent is like drain, without the requests of clients. An internal command must not wait for those:
// one that moves entries to disk frees less memory than a full queue adds.
func (q *queue) takeUrgent() (woken, internal []*Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	woken, q.woken = q.woken, nil
	internal, q.internal = q.internal, nil
	return woken, internal
}

// done subtracts n bytes from the backlog, for requests that were answered or are in flight.
func (q *queue) done(n int64) { q.bytes.Add(-n) }
