package log

import (
	"errors"
	"fmt"
)

// Turn begins a segment in a new file, and returns its number. No earlier segment is recycled from
// then on. So once Collect has removed them, no file of the log holds bytes from before the call.
func (l *Log) Turn() (first SegmentNum, err error) {
	l.collect.Lock()
	defer l.collect.Unlock()
	defer wake(l.spare.want)
	if err := l.removeSpare(); err != nil {
		return 0, err
	}
	var noSpace error
	err = l.exclusive(func(w *writer) error {
		noSpace = w.roll(0)
		w.flush(true)
		l.recycleFrom = w.tail.seg.incarnation.number
		return w.failed
	})
	if err != nil {
		return 0, l.endedErr()
	}
	return l.recycleFrom, noSpace
}

// removeSpare deletes the spare, which may be an old segment.
func (l *Log) removeSpare() error {
	s := &l.spare
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.f == nil {
		return nil
	}
	f := s.f
	s.setLocked(nil)
	if err := errors.Join(l.fs.Remove(sparePath(l.dir)), f.Close()); err != nil {
		return fmt.Errorf("remove the spare log segment: %w", err)
	}
	return nil
}

// Oldest returns the number of the oldest segment.
func (l *Log) Oldest() SegmentNum {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	return l.segs[0].incarnation.number
}
