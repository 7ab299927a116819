package vfs

import (
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// TimePerByte is the time that an operation may take for its size alone: 20 MB/s.
const TimePerByte = 50 * time.Nanosecond

// Stalls describes the unfinished operations on a disk. Its durations exclude the time that large
// operations need for their size.
type Stalls struct {
	// Any is for how long an operation has been waiting while no sync has finished. Only a sync counts
	// as progress, because the page cache can serve all other operations.
	Any time.Duration
	// Read is for how long a read has been waiting. A damaged disk can block reads while it still syncs.
	Read time.Duration
}

// Watch wraps inner to detect a disk that hangs. Opens and reads are repeated after a transient error
// (see IsTransient), and until a file has returned EIO for 20 seconds. Both so look like a slow disk.
func Watch(inner FS) (watched FS, stalls func() Stalls) {
	w := &watchedFS{inner: inner, open: map[uint64]watchedOp{}}
	return w, w.stalls
}

type watchedOp struct {
	due  time.Time // when it has had the time that its size needs
	read bool
}

type watchedFS struct {
	inner    FS
	ioErrors ioErrors
	misses   atomic.Int32 // reads that have missed the page cache, minus later reads that have finished

	mu     sync.Mutex           // guards the fields below
	open   map[uint64]watchedOp // the unfinished operations
	lastOp uint64
	synced time.Time // when a sync last finished
}

func (w *watchedFS) begin(bytes int64) (op uint64) { return w.add(bytes, false) }

func (w *watchedFS) beginRead(bytes int) (op uint64) { return w.add(int64(bytes), true) }

func (w *watchedFS) add(bytes int64, read bool) (op uint64) {
	due := time.Now().Add(time.Duration(bytes) * TimePerByte)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastOp++
	w.open[w.lastOp] = watchedOp{due, read}
	return w.lastOp
}

func (w *watchedFS) end(op uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.open, op)
}

func (w *watchedFS) endSync(op uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.open, op)
	w.synced = time.Now()
}

func (w *watchedFS) stalls() (s Stalls) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.open {
		s.Any = max(s.Any, time.Since(op.due))
		if op.read {
			s.Read = max(s.Read, time.Since(op.due))
		}
	}
	s.Any = min(s.Any, time.Since(w.synced))
	return s
}

func (w *watchedFS) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	defer w.end(w.begin(0))
	open := func() (File, error) { return w.inner.OpenFile(name, flag, perm) }
	var f File
	var err error
	if flag&(os.O_CREATE|os.O_TRUNC) == 0 {
		f, err = retryRead(&w.ioErrors, name, open)
	} else { // an EIO is that of a write, and final
		f, err = retryWhile(IsTransient, open)
	}
	if err != nil {
		return nil, err
	}
	return &watchedFile{inner: f, fs: w, path: name}, nil
}

func (w *watchedFS) Rename(oldName, newName string) error {
	defer w.end(w.begin(0))
	return w.inner.Rename(oldName, newName)
}

func (w *watchedFS) publish(oldName, newName string) error {
	defer w.end(w.begin(0))
	return Publish(w.inner, oldName, newName)
}

func (w *watchedFS) Remove(name string) error {
	defer w.end(w.begin(0))
	return w.inner.Remove(name)
}

func (w *watchedFS) MkdirAll(dir string, perm fs.FileMode) error {
	defer w.end(w.begin(0))
	return w.inner.MkdirAll(dir, perm)
}

func (w *watchedFS) ReadDir(dir string) ([]string, error) {
	defer w.end(w.begin(0))
	return retryRead(&w.ioErrors, dir, func() ([]string, error) { return w.inner.ReadDir(dir) })
}

func (w *watchedFS) Stat(name string) (fs.FileInfo, error) {
	defer w.end(w.begin(0))
	return retryRead(&w.ioErrors, name, func() (fs.FileInfo, error) { return w.inner.Stat(name) })
}

func (w *watchedFS) SyncDir(dir string) error {
	defer w.endSync(w.begin(0))
	// Only opening the directory may be repeated. A failed sync is final.
	_, err := retryWhile(lacksDescriptors, func() (any, error) { return nil, w.inner.SyncDir(dir) })
	return err
}

func (w *watchedFS) Lock(path string) (io.Closer, error) {
	defer w.end(w.begin(0))
	return w.inner.Lock(path)
}

func (w *watchedFS) LockShared(path string) (io.Closer, error) {
	defer w.end(w.begin(0))
	return w.inner.LockShared(path)
}

func (w *watchedFS) FreeBytes(dir string) (int64, error) {
	defer w.end(w.begin(0))
	return w.inner.FreeBytes(dir)
}

func (w *watchedFS) sizeBytes(dir string) (int64, error) {
	defer w.end(w.begin(0))
	return SizeBytes(w.inner, dir)
}

type watchedFile struct {
	inner    File
	fs       *watchedFS
	path     string       // when it was opened
	unsynced atomic.Int64 // bytes written since the last sync began
}

func (f *watchedFile) Name() string { return f.inner.Name() }

func (f *watchedFile) beginWrite(bytes int) (op uint64) {
	f.unsynced.Add(int64(bytes))
	return f.fs.begin(int64(bytes))
}

func (f *watchedFile) ReadAt(b []byte, off int64) (int, error) { return f.read(f.inner, b, off) }

func (f *watchedFile) readOnce(b []byte, off int64) (int, error) {
	return f.read(Once(f.inner), b, off)
}

func (f *watchedFile) readDirect(b []byte, off int64) (int, error) {
	return f.read(Direct(f.inner), b, off)
}

func (f *watchedFile) read(from io.ReaderAt, b []byte, off int64) (int, error) {
	defer f.fs.end(f.fs.beginRead(len(b)))
	defer f.fs.noteRead()
	return retryRead(&f.fs.ioErrors, f.path, func() (int, error) { return from.ReadAt(b, off) })
}

func (f *watchedFile) WriteAt(b []byte, off int64) (int, error) {
	defer f.fs.end(f.beginWrite(len(b)))
	return f.inner.WriteAt(b, off)
}

func (f *watchedFile) WriteVAt(bufs [][]byte, off int64) (int, error) {
	defer f.fs.end(f.beginWrite(totalLen(bufs)))
	return f.inner.WriteVAt(bufs, off)
}

func (f *watchedFile) WriteSync(b []byte, off int64) (int, error) {
	defer f.fs.endSync(f.fs.begin(int64(len(b))))
	return f.inner.WriteSync(b, off)
}

func (f *watchedFile) Sync() error {
	defer f.fs.endSync(f.fs.begin(f.unsynced.Swap(0)))
	return f.inner.Sync()
}

func (f *watchedFile) DataSync() error {
	defer f.fs.endSync(f.fs.begin(f.unsynced.Swap(0)))
	return f.inner.DataSync()
}

func (f *watchedFile) Truncate(size int64) error {
	defer f.fs.end(f.fs.begin(0))
	return f.inner.Truncate(size)
}

func (f *watchedFile) Allocate(off, n int64) error {
	defer f.fs.end(f.fs.begin(n))
	return f.inner.Allocate(off, n)
}

func (f *watchedFile) Size() (int64, error) {
	defer f.fs.end(f.fs.begin(0))
	return f.inner.Size()
}

func (f *watchedFile) Close() error {
	defer f.fs.end(f.fs.begin(0))
	return f.inner.Close()
}
