package steps_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	slowSync = 20 * time.Millisecond
	logRate  = 16 << 20 // bytes per second; short steps write less than half of that
	fileSize = 256 << 20
)

// slowFile takes one slow sync for each change, while clients write.
type slowFile struct {
	vfs.File
	pacer *pacer.Pacer
}

func (f slowFile) Sync() error {
	time.Sleep(slowSync)
	f.pacer.NoteWrites(2)
	return nil
}

func (f slowFile) WriteSync(b []byte, _ int64) (int, error) { return len(b), f.Sync() }
func (f slowFile) Truncate(int64) error                     { return f.Sync() }
func (f slowFile) Close() error                             { return f.Sync() }
func (f slowFile) Size() (int64, error)                     { return fileSize, nil }

func writeAs(job pacer.Job, f slowFile) error {
	w := steps.Writer{File: f, Run: f.pacer.Begin(job)}
	part := make([]byte, 1<<20)
	for range fileSize / len(part) {
		_ = w.Put(part) // Finish returns the error
	}
	return w.Finish()
}

func TestJobsKeepUpWithTheLogOnASlowDisk(t *testing.T) {
	free := func(_ pacer.Job, f slowFile) error { return steps.Free(f, f.pacer) }
	hurried := func(job pacer.Job, f slowFile) error {
		defer f.pacer.Hurry(job)()
		return writeAs(job, f)
	}
	for job, work := range map[pacer.Job]func(pacer.Job, slowFile) error{
		pacer.Snapshots: writeAs, pacer.PackCompaction: writeAs, pacer.Freeing: free,
		pacer.PackWrites: hurried, pacer.PackFetches: hurried,
	} {
		synctest.Test(t, func(t *testing.T) {
			p, began := pacer.New(time.Now), time.Now()
			logged := func() uint64 { return uint64(time.Since(began).Seconds() * logRate) }
			p.WatchLog(func() pacer.Log { return pacer.Log{Bytes: logged()} })
			must.OK(t, work(job, slowFile{pacer: p}))
			if limit := uint64(fileSize + 8<<20); logged() > limit {
				t.Errorf("%v: the log has grown by %d bytes during %d bytes of work, want at most %d", job, logged(), fileSize, limit)
			}
			if u := p.Usage()[job]; u.Worked+u.Rested != time.Since(began) {
				t.Errorf("%v: %v of work and %v of rests are counted in %v", job, u.Worked, u.Rested, time.Since(began))
			}
		})
	}
}
