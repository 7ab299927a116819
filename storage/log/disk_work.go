package log

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/vfs"
)

// diskWork times the writer's disk operations. Times are relative to processStart.
type diskWork struct {
	since atomic.Int64 // when the write or sync in progress began; 0 if there is none
	due   atomic.Int64 // when the operation in progress has had the time that its size needs; 0 if there is none

	writes, total atomic.Int64 // see Log.Latency
}

// begin starts an operation of the given size, and returns the time that the size needs.
func (w *diskWork) begin(now time.Time, bytes int64) (allowed time.Duration) {
	allowed = time.Duration(bytes) * vfs.TimePerByte
	w.due.Store(int64(now.Sub(processStart) + allowed))
	return allowed
}

func (w *diskWork) end() { w.due.Store(0) }

// processStart is the reference for monotonic time, which does not jump with the wall clock.
var processStart = time.Now()

// time runs a write or sync. If that succeeds and took is not nil, it calls took with the duration.
func (w *diskWork) time(bytes int64, run func() error, took func(time.Duration)) error {
	began := time.Now()
	w.since.Store(int64(began.Sub(processStart)))
	allowed := w.begin(began, bytes)
	err := run()
	elapsed := time.Since(began)
	w.total.Add(int64(max(elapsed-allowed, min(elapsed, time.Millisecond))))
	w.writes.Add(1)
	w.end()
	w.since.Store(0)
	if err == nil && took != nil {
		took(elapsed)
	}
	return err
}

// Latency returns the number of writes and syncs, their total duration, and the age of an unfinished
// operation, or 0. The durations exclude the time that large writes need for their size.
func (l *Log) Latency() (writes int64, total, pending time.Duration) {
	w := &l.diskWork
	if due := w.due.Load(); due != 0 {
		pending = max(time.Since(processStart)-time.Duration(due), 0)
	}
	return w.writes.Load(), time.Duration(w.total.Load()), pending
}

// Counters returns what a pacer watches.
func (l *Log) Counters() pacer.Log {
	writes, took, _ := l.Latency()
	return pacer.Log{Bytes: l.stats.bytes.Load(), Writes: writes, Took: took, Pending: l.StalledFor()}
}

// Probe writes a sync mark, so that Latency is current for an idle log. It leaves the reserve alone.
func (l *Log) Probe() {
	// Ignore the error: it has already failed the log and been reported to Options.Fatal.
	_ = l.exclusive(func(w *writer) error {
		if w.ensureSpace(headerSize, KindEntries) == nil {
			w.tail.small(KindMark, 0, 0, 0, nil)
			w.flush(l.syncMode() == SyncAlways)
		}
		return w.failed
	})
}

// StalledFor returns how long the current write or sync has been running, or 0 if there is none.
func (l *Log) StalledFor() time.Duration {
	since := l.diskWork.since.Load()
	if since == 0 {
		return 0
	}
	return time.Since(processStart) - time.Duration(since)
}
