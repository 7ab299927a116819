package log

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/vfs"
)

// fillStep is the size of each synced write when zero-filling a spare, so that the log's own syncs never wait for 64 MiB of zeros.
const fillStep = 256 << 10

// largeWrite is the average log write size above which zero-filling stops. Small writes are twice as fast on previously written
// blocks, but large writes are limited by disk bandwidth, half of which filling would consume.
const (
	largeWrite = 32 << 10
	minWrites  = 8 // minimum number of writes for the average
)

// spare is the preallocated file that becomes the next segment. Until then it has its own file name. It is created in advance, so that
// a full disk is detected here and not in the middle of an append. It is also zero-filled, because a sync is twice as fast on
// previously written blocks.
type spare struct {
	mu   syncx.Mutex // protects the fields below, and is held during each fill step
	f    vfs.File    // nil if there is no spare
	size int64
	want chan struct{} // capacity 1, never closed: wakes runSpares

	// err is the reason why no spare can be created. It is written under mu but read without it, so that the check before each write
	// does not wait for a fill step.
	err atomic.Pointer[error]
	// exists reports whether f is set. Statistics read it, and must not wait for the disk either.
	exists atomic.Bool
}

func (s *spare) setLocked(f vfs.File) {
	s.f = f
	s.exists.Store(f != nil)
}

func (s *spare) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.f == nil {
		return nil
	}
	f := s.f
	s.setLocked(nil)
	return f.Close()
}

// SpaceErr returns the reason why no spare segment can be created, or nil. While it returns an error, the caller should reject writes,
// leaving the rest of the active segment for votes and for commands that free space. Run keeps retrying.
func (l *Log) SpaceErr() error {
	if err := l.spare.err.Load(); err != nil {
		return *err
	}
	return nil
}

// CheckSpace returns nil if an entry with n bytes of data and extensions can be appended. An entry larger than a segment does not fit in
// the spare, so in that case the disk's free space is checked.
func (l *Log) CheckSpace(n int64) error {
	if err := l.SpaceErr(); err != nil {
		return err
	}
	n += headerSize + entryHeadSize + l.reserve() + pageSize
	if n <= l.o.SegmentBytes {
		return nil
	}
	free, err := l.fs.FreeBytes(l.dir)
	if err != nil {
		return fmt.Errorf("%w in %s: %w", ErrNoSpace, l.dir, err)
	}
	if free < n+l.o.SegmentBytes {
		return fmt.Errorf("%w in %s: %d bytes needed, %d free", ErrNoSpace, l.dir, n, free)
	}
	return nil
}

// FitsWithoutSpare reports whether n more bytes fit in the first quarter of the active segment. The
// rest is left for concurrent appends, which must not run out of space.
func (l *Log) FitsWithoutSpare(n int64) bool {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	return len(l.segs) > 0 && l.stats.end.Load()+n <= l.segs[len(l.segs)-1].size/4
}

func sparePath(dir string) string { return filepath.Join(dir, spareName) }

// runSpares preallocates a spare segment whenever there is none.
func (l *Log) runSpares(ctx context.Context) {
	for {
		err := l.makeSpare(ctx)
		if errors.Is(err, ErrFailed) {
			return
		}
		if err == nil {
			select {
			case <-ctx.Done():
				return
			case <-l.spare.want:
			}
			continue
		}
		retry := time.NewTimer(l.o.Retry)
		select {
		case <-ctx.Done():
			retry.Stop()
			return
		case <-retry.C:
		}
	}
}

// makeSpare allocates a spare and zero-fills it. The writer may claim the spare at any time, which stops the filling.
func (l *Log) makeSpare(ctx context.Context) error {
	f, err := l.allocateSpare()
	if f == nil {
		return err
	}
	zeros := make([]byte, fillStep) // Go page-aligns a slice of this size
	bytes, writes := l.stats.bytes.Load(), l.stats.writes.Load()
	run := l.o.Pacer.Begin(pacer.SpareSegment)
	rest := run.Step(0, 0) // the log has just synced its new segment
	for off := int64(0); off < l.o.SegmentBytes && ctx.Err() == nil; off += fillStep {
		used := l.stats.bytes.Load() - bytes
		if used > largeWrite*max(l.stats.writes.Load()-writes, minWrites) {
			return nil
		}
		l.pauseFilling(ctx, rest)
		began := time.Now()
		claimed, err := l.fill(f, zeros, off)
		rest = run.Step(time.Since(began), fillStep)
		if err != nil && !errors.Is(err, ErrNoSpace) {
			return l.fail(err) // the disk is broken rather than full, as after a failed sync of the log
		}
		if claimed || err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) pauseFilling(ctx context.Context, d time.Duration) {
	pause := time.NewTimer(d)
	defer pause.Stop()
	select {
	case <-ctx.Done():
	case <-l.spare.want: // the writer has taken the spare segment into use; stop pausing, and pass the signal on to runSpares
		wake(l.spare.want)
	case <-pause.C:
	}
}

// allocateSpare creates a spare. It returns nil, nil if one already exists.
func (l *Log) allocateSpare() (vfs.File, error) {
	s := &l.spare
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.f != nil {
		return nil, nil
	}
	f, err := l.createSegment(sparePath(l.dir), l.o.SegmentBytes)
	if err != nil {
		l.noSpareLocked(err)
		return nil, err
	}
	l.putSpareLocked(f)
	return f, nil
}

func (l *Log) putSpareLocked(f vfs.File) {
	l.spare.setLocked(f)
	l.spare.size = l.o.SegmentBytes
	if l.spare.err.Swap(nil) != nil {
		l.logger.Info("spare log segment created; accepting writes again", "path", l.dir)
	}
}

func (l *Log) noSpareLocked(err error) {
	if l.spare.err.Swap(&err) == nil {
		l.logger.Warn("cannot create a spare log segment; rejecting writes", "code", "disk-full", "path", l.dir, "err", err)
	}
}

// fill writes zeros to f at off, if f is still the spare segment. claimed is true if the log has started using f instead.
func (l *Log) fill(f vfs.File, zeros []byte, off int64) (claimed bool, err error) {
	s := &l.spare
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.f != f {
		return true, nil
	}
	_, err = f.WriteSync(zeros[:min(fillStep, s.size-off)], off)
	if err == nil {
		return false, nil
	}
	// The file's on-disk content is unknown, so the log must not use it.
	s.setLocked(nil)
	full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
	err = errors.Join(fmt.Errorf("fill %s in %s: %w", spareName, l.dir, err), f.Close(), l.fs.Remove(sparePath(l.dir)))
	if full { // a disk can be full although the blocks were allocated
		err = fmt.Errorf("%w: %w", ErrNoSpace, err)
		l.noSpareLocked(err)
	}
	return false, err
}

// createSegment creates a file and allocates its blocks. If the allocation fails, it removes the file.
func (l *Log) createSegment(path string, size int64) (vfs.File, error) {
	f, err := l.fs.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%w in %s: %w", ErrNoSpace, l.dir, err)
	}
	if err := f.Allocate(0, size); err != nil {
		return nil, errors.Join(fmt.Errorf("%w in %s: %w", ErrNoSpace, l.dir, err), f.Close(), l.fs.Remove(path))
	}
	return f, nil
}

// newSegment returns segment n with at least the given size, using the spare or a new file. If neither is possible, it returns
// ErrNoSpace and changes nothing.
func (l *Log) newSegment(n SegmentNum, minSize int64) (*segment, error) {
	seg := l.segmentWithoutFile(n)
	var err error
	if minSize <= l.o.SegmentBytes {
		if seg.f, seg.size, err = l.claimSpare(seg.path); err != nil {
			return nil, err
		}
	}
	if seg.f == nil {
		seg.size, seg.unfilled = max(minSize, l.o.SegmentBytes), true
		if seg.f, err = l.createSegment(seg.path, seg.size); err != nil {
			l.noteNoSpace(err)
			return nil, err
		}
	}
	if err := l.syncName(seg); err != nil {
		return nil, err
	}
	return seg, nil
}

// segmentWithoutFile returns segment n without creating its file.
func (l *Log) segmentWithoutFile(n SegmentNum) *segment {
	return &segment{incarnation: newIncarnation(n), path: segmentPath(l.dir, n), top: make(map[GroupID]uint64)}
}

// syncName makes a new segment's directory entry durable. This must happen before anything in the file is acknowledged.
func (l *Log) syncName(seg *segment) error {
	if broken.Is(broken.SkipDirSync) {
		return nil
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return errors.Join(fmt.Errorf("sync directory %s: %w", l.dir, err), seg.f.Close())
	}
	return nil
}

func (l *Log) noteNoSpace(err error) {
	l.spare.mu.Lock()
	defer l.spare.mu.Unlock()
	if l.spare.f == nil {
		l.noSpareLocked(err)
	}
}

// claimSpare renames the spare to path and returns its file, or nil if there is no spare.
func (l *Log) claimSpare(path string) (vfs.File, int64, error) {
	s := &l.spare
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.f == nil {
		return nil, 0, nil
	}
	if err := l.fs.Rename(sparePath(l.dir), path); err != nil {
		return nil, 0, fmt.Errorf("%w in %s: %w", ErrNoSpace, l.dir, err)
	}
	f := s.f
	s.setLocked(nil)
	wake(s.want)
	return f, s.size, nil
}

// findSpare reuses the spare of an earlier run, or removes it if its size is wrong or it is not reusable.
func (l *Log) findSpare() error {
	f, err := l.fs.OpenFile(sparePath(l.dir), os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open spare log segment: %w", err)
	}
	size, err := f.Size()
	if err != nil {
		return errors.Join(fmt.Errorf("open spare log segment: %w", err), f.Close())
	}
	if size != l.o.SegmentBytes || !vfs.Reusable(f) {
		return errors.Join(f.Close(), l.fs.Remove(sparePath(l.dir)))
	}
	l.putSpareLocked(f)
	return nil
}
