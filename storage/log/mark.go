package log

import (
	"context"
	"time"
)

const (
	markAfter = 100 * time.Millisecond
	syncEvery = time.Second
)

// idleState informs Run's goroutines about writes. Log.mu protects it.
type idleState struct {
	last      time.Time     // when the writer was last released
	wantMark  bool          // some bytes are synced, but no frame on disk records that
	markArmed bool          // runIdle's timer is set
	dirty     bool          // some bytes are written but not synced
	mark      chan struct{} // capacity 1, never closed: wakes runIdle
	sync      chan struct{} // capacity 1, never closed: wakes runEverySec
}

func newIdleState() idleState {
	return idleState{mark: make(chan struct{}, 1), sync: make(chan struct{}, 1)}
}

// noteWriteLocked is called each time the writer is released.
func (l *Log) noteWriteLocked() {
	t := &l.writer.tail
	l.idle.last = time.Now()
	l.idle.wantMark = t.wantsMark()
	if l.idle.wantMark && !l.idle.markArmed {
		l.idle.markArmed = true
		wake(l.idle.mark)
	}
	if dirty := t.synced < t.start; dirty != l.idle.dirty {
		l.idle.dirty = dirty
		if dirty {
			wake(l.idle.sync)
		}
	}
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// runIdle writes a sync mark once the log has been idle for a while after a sync, so that recovery cannot mistake the last
// acknowledged entries for a torn tail.
func (l *Log) runIdle(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	for {
		select {
		case <-ctx.Done():
			timer.Stop()
			l.disarm()
			return
		case <-l.idle.mark:
			timer.Reset(markAfter)
		case <-timer.C:
			if wait := l.markIfIdle(); wait > 0 {
				timer.Reset(wait)
			}
		}
	}
}

// disarm records that no timer is set, in case Run is called again.
func (l *Log) disarm() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.idle.markArmed = false
}

// markIfIdle writes a sync mark, a frame that records the synced offset, if the log has been idle for markAfter. Otherwise it returns
// how long to wait before the next check, or 0 if no mark is needed.
func (l *Log) markIfIdle() (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.idle.wantMark || l.ended != nil {
		l.idle.markArmed = false
		return 0
	}
	if l.busy {
		return markAfter
	}
	if rest := markAfter - time.Since(l.idle.last); rest > 0 {
		return rest
	}
	l.idle.markArmed = false
	// Ignore the error: it has already failed the log and been reported to Options.Fatal.
	_ = l.exclusiveLocked(func(w *writer) error { w.mark(); return w.failed })
	return 0
}

// mark writes and syncs a frame that records the segment's synced offset. It does nothing if the segment is full.
func (w *writer) mark() {
	if w.failed != nil || !w.tail.wantsMark() || w.tail.end+headerSize > w.tail.seg.size {
		return
	}
	w.tail.small(KindMark, 0, 0, 0, nil)
	w.tail.copiesMark = true
	w.flush(true)
}

// finish syncs everything and writes a sync mark, so that the next Open has nothing to repair.
func (w *writer) finish() error {
	w.sync()
	w.mark()
	return w.failed
}

// runEverySec syncs the log one second after the first unsynced write.
func (l *Log) runEverySec(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	for {
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-l.idle.sync:
			timer.Reset(syncEvery)
		case <-timer.C:
			if l.syncMode() == SyncEverySec && l.syncInBackground() {
				timer.Reset(syncEvery)
			}
		}
	}
}

// syncInBackground syncs everything written so far without blocking other writers. It reports whether there is more to sync.
func (l *Log) syncInBackground() (more bool) {
	var seg *segment
	var upto int64
	note := func(w *writer) error { seg, upto = w.tail.seg, w.tail.start; return nil }
	if l.exclusive(note) != nil {
		return false
	}
	seg.use.RLock()
	var err error
	if !seg.gone {
		err = seg.dataSync()
	}
	seg.use.RUnlock()
	if err != nil {
		_ = l.fail(err)
		return false
	}
	l.stats.syncs.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	done := func(w *writer) error {
		if w.tail.seg == seg {
			w.tail.synced = max(w.tail.synced, upto)
		}
		return nil
	}
	return l.exclusiveLocked(done) == nil && l.idle.dirty
}

// ofMarkCopy returns the incarnation in the copy of a sync mark. Its salt differs, so that versions before 0.7.0 ignore the copy.
func (in incarnation) ofMarkCopy() incarnation { return incarnation{number: in.number, salt: ^in.salt} }
