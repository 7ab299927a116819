package tiered

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/streams"
)

// minWaiting is how many bytes of packs the write queue may always hold without counting as overfull.
const minWaiting = 16 << 20

var errStopped = errors.New("the node is stopping")

// Pace is how fast packs are written.
type Pace int32

// The write speeds. A Store starts with Hurried, because log replay may create packs much faster than clients do.
const (
	Hurried Pace = iota // unthrottled
	Gentle              // throttled, to leave disk bandwidth for the log
	Plain               // unthrottled and uncompressed
)

// queue holds the packs that have no file yet. It is bounded by backpressure on writes.
type queue struct {
	bytes     atomic.Int64
	pace      atomic.Int32
	fileBytes atomic.Int64          // the maximum bytes of packs per file; if 0, only the file size limit applies
	failed    atomic.Pointer[error] // the error of the last write, or nil
	more      syncx.Signal          // notified when there may be new packs or flushes

	mu       sync.Mutex // guards the fields below
	packs    []*streams.Pack
	done     int // packs that have left the queue so far
	flushes  []flush
	stopped  bool
	endHurry func() // ends the hurry that SetPace has begun, or is nil
}

// flush is a Flush call that waits until upTo packs have left the queue.
type flush struct {
	upTo   int
	result chan error // capacity 1
}

func (q *queue) init() { q.more = syncx.NewSignal() }

// Add queues new packs for writing. It does not block.
func (s *Store) Add(made []keyspace.NewPack) {
	q := &s.queue
	q.mu.Lock()
	for _, p := range made {
		q.packs = append(q.packs, p.Pack)
		q.bytes.Add(p.Memory())
	}
	q.mu.Unlock()
	q.more.Notify()
}

// SetPace sets how fast packs are written, and the maximum bytes of packs per file. Their memory is freed only when the file is
// complete.
func (s *Store) SetPace(p Pace, fileBytes int64) {
	q := &s.queue
	q.pace.Store(int32(p))
	q.fileBytes.Store(fileBytes)
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case p != Gentle && q.endHurry == nil:
		q.endHurry = s.pacer.Hurry(pacer.PackWrites)
	case p == Gentle && q.endHurry != nil:
		q.endHurry()
		q.endHurry = nil
	}
}

// Overfull reports whether more packs wait to be written than fit in the current file and the next, plus minWaiting bytes.
func (s *Store) Overfull() bool { return s.Unwritten() > minWaiting+2*s.queue.fileBytes.Load() }

// WriteError returns the last write error if the queue is overfull, and otherwise nil.
func (s *Store) WriteError() error {
	if err := s.queue.failed.Load(); err != nil && s.Overfull() {
		return *err
	}
	return nil
}

// Flush blocks until all previously added packs are durable, or a write fails.
func (s *Store) Flush() error {
	defer s.pacer.Hurry(pacer.PackWrites)()
	q := &s.queue
	f := flush{result: make(chan error, 1)}
	q.mu.Lock()
	f.upTo = q.done + len(q.packs)
	q.flushes = append(q.flushes, f)
	q.completeFlushesLocked(nil)
	if q.stopped {
		q.completeFlushesLocked(errStopped)
	}
	q.mu.Unlock()
	q.more.Notify()
	return <-f.result
}

// completeFlushesLocked answers the flushes that are complete, or all flushes if err is not nil.
func (q *queue) completeFlushesLocked(err error) {
	q.flushes = slices.DeleteFunc(q.flushes, func(f flush) bool {
		if f.upTo > q.done && err == nil {
			return false
		}
		f.result <- err
		return true
	})
}

// peek returns the pack at a position, or nil. Positions count all packs that were ever added. urgent is true if a
// Flush call is waiting. enough is true if one is waiting for exactly the packs before that position.
func (q *queue) peek(position int) (p *streams.Pack, urgent, enough bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := position - q.done; i < len(q.packs) {
		p = q.packs[i]
	}
	return p, len(q.flushes) > 0, slices.ContainsFunc(q.flushes, func(f flush) bool { return f.upTo == position })
}

// ended records the result of writing a file: it contains the first n packs, or the write failed. It
// returns the position of the first pack that remains.
func (q *queue) ended(n int, err error) (position int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.packs, q.done = slices.Delete(q.packs, 0, n), q.done+n
	q.stopped = errors.Is(err, errStopped)
	q.completeFlushesLocked(err)
	return q.done
}
