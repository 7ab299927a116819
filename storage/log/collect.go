package log

import (
	"fmt"

	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Collect removes the oldest segments that no group needs, meaning that all their entries are below both keep(group) and the group's
// first index. One of them is recycled as the spare segment if there is none, and the others are deleted.
//
// Segments are removed oldest first, and the directory is synced after each removal, so a crash leaves no gap in the segment numbers.
func (l *Log) Collect(keep func(GroupID) uint64) error {
	for {
		removed, unlinked, err := l.collectOldest(keep)
		if unlinked != nil {
			err = steps.Free(unlinked, l.o.Pacer)
			if err != nil {
				err = fmt.Errorf("close removed log segment: %w", err)
			}
		}
		if !removed || err != nil {
			return err
		}
	}
}

// collectOldest removes the oldest segment if no group needs it. Unless it is recycled, the caller must free its file.
func (l *Log) collectOldest(keep func(GroupID) uint64) (removed bool, unlinked vfs.File, err error) {
	l.collect.Lock()
	defer l.collect.Unlock()
	if l.collectable(keep) == 0 {
		return false, nil, l.endedErr()
	}
	// The first frame of the newest segment holds the state of all groups. It must be durable before the frames that it supersedes are
	// deleted.
	if err := l.Sync(); err != nil {
		return false, nil, err
	}
	unlinked, err = l.dropOldest()
	return err == nil, unlinked, err
}

// collectable counts the oldest segments that no group needs.
func (l *Log) collectable(keep func(GroupID) uint64) int {
	below := make(map[GroupID]uint64)
	for _, g := range l.Groups() {
		g.mu.RLock()
		below[g.id] = g.first
		g.mu.RUnlock()
	}
	for id, first := range below {
		below[id] = min(first, keep(id))
	}
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	for n, seg := range l.segs {
		if n == len(l.segs)-1 || !seg.allBelow(below) {
			return n
		}
	}
	return 0
}

// BytesPinned returns the size of the segments that cannot be removed while a group needs its entries above index upto: from the
// oldest segment with such an entry up to, but excluding, the active segment.
func (l *Log) BytesPinned(id GroupID, upto uint64) (bytes int64) {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	pins := false
	for _, seg := range l.segs[:max(len(l.segs)-1, 0)] {
		pins = pins || seg.top[id] > upto
		if pins {
			bytes += seg.size
		}
	}
	return bytes
}

func (s *segment) allBelow(below map[GroupID]uint64) bool {
	for id, top := range s.top {
		if top >= below[id] {
			return false
		}
	}
	return true
}

// dropOldest unlinks the oldest segment and returns its file, or recycles it as the spare.
func (l *Log) dropOldest() (unlinked vfs.File, err error) {
	l.segMu.RLock()
	seg := l.segs[0]
	l.segMu.RUnlock()
	for _, g := range l.Groups() {
		g.mu.Lock()
		g.index.dropSegment(seg.incarnation.number)
		g.mu.Unlock()
	}
	seg.retire()
	recycled, err := l.recycleOrRemove(seg)
	if err != nil {
		return nil, err
	}
	l.segMu.Lock()
	l.segs = l.segs[1:]
	l.segMu.Unlock()
	if err := l.fs.SyncDir(l.dir); err != nil {
		return nil, l.fail(fmt.Errorf("sync directory %s: %w", l.dir, err))
	}
	if recycled {
		return nil, nil
	}
	return seg.f, nil
}

// recycleOrRemove renames the segment to the spare, or unlinks it. A file of nonstandard size is not recycled, such as one with an
// oversized frame or the truncated last segment of an earlier run.
func (l *Log) recycleOrRemove(seg *segment) (recycled bool, err error) {
	l.spare.mu.Lock()
	defer l.spare.mu.Unlock()
	if l.spare.f == nil && seg.size == l.o.SegmentBytes && seg.incarnation.number >= l.recycleFrom && vfs.Reusable(seg.f) {
		if err := l.fs.Rename(seg.path, sparePath(l.dir)); err != nil {
			return false, fmt.Errorf("recycle log segment: %w", err)
		}
		l.putSpareLocked(seg.f)
		return true, nil
	}
	if err := l.fs.Remove(seg.path); err != nil {
		return false, fmt.Errorf("remove log segment: %w", err)
	}
	return false, nil
}
