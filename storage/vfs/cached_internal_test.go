package vfs

import (
	"testing"
	"testing/synctest"
	"time"
)

// uncachedFile counts the reads that would submit I/O.
type uncachedFile struct {
	File
	submitted int
	hangs     chan struct{}
}

func (f *uncachedFile) readCached([]byte, int64) bool {
	f.submitted++
	return false
}

func (f *uncachedFile) ReadAt(b []byte, _ int64) (int, error) {
	<-f.hangs
	return len(b), nil
}

func TestCachedReadsDoNotFillTheQueueOfAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &uncachedFile{hangs: make(chan struct{})}
		fs, _ := Watch(NewMem())
		f := &watchedFile{inner: inner, fs: fs.(*watchedFS)}
		wantSubmitted := func(when string, reads, want int) {
			t.Helper()
			inner.submitted = 0
			for range reads {
				_, _ = Cached(f).ReadAt(make([]byte, 1), 0)
			}
			if inner.submitted != want {
				t.Errorf("%s, %d of %d reads submit I/O, want %d", when, inner.submitted, reads, want)
			}
		}
		wantSubmitted("at first", 1, 1)
		go func() { _, _ = f.ReadAt(make([]byte, 1), 0) }()
		time.Sleep(time.Second)
		wantSubmitted("while a read hangs", 300, 0)
		close(inner.hangs)
		synctest.Wait()
		wantSubmitted("while no read finishes", 300, maxQueuedReads)
		_, _ = f.ReadAt(make([]byte, 1), 0)
		wantSubmitted("after one has finished", 300, 1)
	})
}
