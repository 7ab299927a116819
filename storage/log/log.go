package log

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/storage/vfs"
)

// Log is the write-ahead log shared by all Raft groups of a node. Create it with Open, call Run for the background work (sync marks,
// the spare segment, and syncs in everysec mode), and call Close after Run has returned. It is safe for concurrent use.
type Log struct {
	fs     vfs.FS
	dir    string
	o      Options
	logger *slog.Logger
	mode   atomic.Uint32 // SyncMode
	stats  counters

	mu         sync.Mutex // protects the fields from here through idle
	writerFree *sync.Cond // signalled when the writer is released
	busy       bool       // a goroutine holds the writer
	queue      []*request // pending requests; at most one per caller and group
	ended      error      // ErrClosed, ErrReadOnly or a wrapped ErrFailed, once the log rejects writes
	// contended counts down the batches since one had requests from several callers, or since requests queued up during a write.
	contended int
	idle      idleState

	writer   writer // accessed only by the goroutine that has set busy
	diskWork diskWork

	segMu sync.RWMutex // protects segs and each segment's top
	segs  []*segment   // consecutively numbered; the last is the active segment

	groupsMu sync.RWMutex
	groups   map[GroupID]*Group

	spare       spare
	collect     sync.Mutex // serializes Collect and Turn, and protects recycleFrom
	recycleFrom SegmentNum // earlier segments are not recycled

	begun    incarnation // the segment that Open started
	short    atomic.Bool // the disk had no space for a full-size segment; see Short
	rollBack atomic.Bool // see RollBackOnClose
}

// request is a change waiting to be written.
type request struct {
	group  *Group
	op     operation
	urgent bool // synced regardless of the sync mode

	done bool // protected by Log.mu, as is err once the batch is written
	err  error
}

// commit blocks until r is written, using group commit: a caller that finds the writer free writes and syncs the requests of all
// waiting callers. Requests that arrive in the meantime form the next batch.
func (l *Log) commit(r *request) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended != nil {
		return l.ended
	}
	l.queue = append(l.queue, r)
	l.awaitLocked(r, 1)
	return r.err
}

// awaitLocked blocks until r is written, and writes a batch itself if no other goroutine is writing. own is the number of requests
// that the caller has queued.
func (l *Log) awaitLocked(r *request, own int) {
	for !r.done {
		if l.busy {
			l.writerFree.Wait()
		} else {
			l.leadLocked(own)
		}
	}
}

const (
	maxYields        = 4 // how often leadLocked may yield the CPU for one batch
	contendedBatches = 8 // for how many batches it does so after contention
)

// leadLocked writes one batch for all waiting callers. Groups that are written together are acknowledged together, so their next
// entries arrive at about the same time. Under contention, leadLocked therefore yields the CPU before forming the batch, for as
// long as that adds requests. With 4 groups, this saves a fifth of the syncs.
func (l *Log) leadLocked(own int) {
	if l.contended > 0 {
		l.busy = true
		for yields, before := 0, 0; yields < maxYields && len(l.queue) > before; yields++ {
			before = len(l.queue)
			l.mu.Unlock()
			runtime.Gosched()
			l.mu.Lock()
		}
		l.busy = false
		if l.ended != nil {
			l.writerFree.Broadcast() // a caller woken by failLocked may have seen busy and be waiting again
		}
	}
	batch := l.nextBatchLocked()
	err := l.exclusiveLocked(func(w *writer) error { return w.run(batch) })
	l.contended = max(l.contended-1, 0)
	if len(batch) > own || len(l.queue) > 0 {
		l.contended = contendedBatches
	}
	for _, r := range batch {
		if err != nil {
			r.err = l.ended
		}
		r.done = true
	}
}

// nextBatchLocked dequeues at most one pending request per Raft group, so that each request is validated against group state that is
// already written and visible to readers.
func (l *Log) nextBatchLocked() []*request {
	if len(l.queue) == 1 {
		batch := l.queue
		l.queue = nil
		return batch
	}
	seen := make(map[GroupID]bool, len(l.queue))
	var batch, rest []*request
	for _, r := range l.queue {
		if seen[r.group.id] {
			rest = append(rest, r)
			continue
		}
		seen[r.group.id] = true
		batch = append(batch, r)
	}
	l.queue = rest
	return batch
}

// exclusiveLocked calls f with exclusive access to the writer, and releases mu during the call. An error from f fails the log.
func (l *Log) exclusiveLocked(f func(*writer) error) error {
	for l.busy {
		l.writerFree.Wait()
	}
	if l.ended != nil {
		return l.ended
	}
	l.busy = true
	l.mu.Unlock()
	err := f(&l.writer)
	l.mu.Lock()
	l.busy = false
	if err != nil {
		l.failLocked(err)
	}
	l.noteWriteLocked()
	l.writerFree.Broadcast()
	return err
}

// exclusive is like exclusiveLocked, for callers that do not hold mu.
func (l *Log) exclusive(f func(*writer) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.exclusiveLocked(f)
}

// failLocked permanently fails the log, because its on-disk state is unknown. All waiting callers receive the error.
func (l *Log) failLocked(err error) {
	if l.ended != nil {
		return
	}
	l.ended = fmt.Errorf("%w: %w", ErrFailed, err)
	for _, r := range l.queue {
		r.done, r.err = true, l.ended
	}
	l.queue = nil
	l.writerFree.Broadcast()
	l.logger.Error("write-ahead log failed", "code", "log-failed", "path", l.dir, "err", err)
	if l.o.Fatal != nil {
		l.o.Fatal(l.ended)
	}
}

func (l *Log) fail(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failLocked(err)
	return l.ended
}

// Err returns the reason why the log rejects writes, or nil if it accepts them.
func (l *Log) Err() error { return l.endedErr() }

func (l *Log) endedErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// closedErr returns ErrClosed after Close, and nil otherwise. A failed log can still be read.
func (l *Log) closedErr() error {
	if err := l.endedErr(); errors.Is(err, ErrClosed) {
		return err
	}
	return nil
}

// Group returns the log of a Raft group, which is empty if nothing was ever written to it.
func (l *Log) Group(id GroupID) *Group {
	l.groupsMu.RLock()
	g := l.groups[id]
	l.groupsMu.RUnlock()
	if g != nil {
		return g
	}
	l.groupsMu.Lock()
	defer l.groupsMu.Unlock()
	g = l.groups[id]
	if g == nil {
		g = newGroup(l, id)
		l.groups[id] = g
	}
	return g
}

// Groups returns the log's groups in unspecified order.
func (l *Log) Groups() []*Group {
	l.groupsMu.RLock()
	defer l.groupsMu.RUnlock()
	all := make([]*Group, 0, len(l.groups))
	for _, g := range l.groups {
		all = append(all, g)
	}
	return all
}

func (l *Log) syncMode() SyncMode { return SyncMode(l.mode.Load()) }

// SetSync changes the sync mode. If the new mode is SyncAlways, it syncs everything written so far before returning.
func (l *Log) SetSync(m SyncMode) error {
	l.mode.Store(uint32(m))
	if m != SyncAlways {
		return l.endedErr()
	}
	return l.Sync()
}

// Sync makes everything written so far durable.
func (l *Log) Sync() error {
	err := l.exclusive(func(w *writer) error {
		w.sync()
		return w.failed
	})
	if err != nil {
		return l.endedErr()
	}
	return nil
}

// Run writes sync marks, keeps a spare segment ready, and syncs in everysec mode until ctx is done. The log works without Run, but
// none of these tasks is performed. Run always returns nil.
func (l *Log) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { l.runSpares(ctx) })
	wg.Go(func() { l.runIdle(ctx) })
	wg.Go(func() { l.runEverySec(ctx) })
	wg.Wait()
	return nil
}

// Close waits for pending writes, syncs the log, writes a final sync mark and closes the files. Run must have returned. If the log has
// failed, Close only closes the files and returns the failure.
func (l *Log) Close() error {
	l.mu.Lock()
	for l.busy || len(l.queue) > 0 && l.ended == nil {
		l.writerFree.Wait()
	}
	if errors.Is(l.ended, ErrClosed) {
		l.mu.Unlock()
		return ErrClosed
	}
	err := l.exclusiveLocked(func(w *writer) error { return w.finish() })
	failure := l.ended
	if errors.Is(failure, ErrReadOnly) {
		failure, err = nil, nil // a read-only log has nothing to sync, so this is not a failure
	}
	l.ended = ErrClosed
	l.writerFree.Broadcast()
	l.mu.Unlock()
	if failure != nil {
		err = failure
	}
	return errors.Join(err, l.closeFiles())
}

func (l *Log) closeFiles() error {
	l.collect.Lock()
	defer l.collect.Unlock()
	errs := []error{l.spare.close()}
	l.segMu.Lock()
	segs := l.segs
	l.segs = nil
	l.segMu.Unlock()
	for _, s := range segs {
		errs = append(errs, s.close())
	}
	errs = append(errs, l.removeBegun(segs))
	return errors.Join(errs...)
}
