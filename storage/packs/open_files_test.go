package packs_test

import (
	"io/fs"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// readBudget is what the node reserves for reads of pack files.
const readBudget = 8

// countingFS counts the files that are open for reading.
type countingFS struct {
	vfs.FS
	mu         sync.Mutex // guards the fields below
	open, peak int
}

func (c *countingFS) add(n int) (open, peak int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.peak = max(c.peak, c.open)
	return c.open, c.peak
}

func (c *countingFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag, perm)
	if err != nil || flag != os.O_RDONLY {
		return f, err
	}
	c.add(1)
	return countedFile{f, c}, nil
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (f countedFile) Close() error {
	f.fs.add(-1)
	return f.File.Close()
}

// slowStore has one pack in each file. Reads of the paths that end in hangs block until resume.
func slowStore(t *testing.T, files int, hangs string) (s *packs.Store, records []*packs.Record, disk *countingFS, resume func()) {
	var resumed chan struct{}
	disk = &countingFS{FS: vfs.WithFaults(newMem(t), func(op vfs.Op) error {
		if resumed != nil && op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, hangs) {
			<-resumed
		}
		return nil
	})}
	s = open(t, disk)
	for i := range files {
		records = append(records, must.Get(write(s, 100, i))(t)...)
	}
	resumed = make(chan struct{})
	return s, records, disk, func() { close(resumed) }
}

func TestConcurrentReadsStayWithinTheirDescriptors(t *testing.T) {
	for _, kept := range []int{0, 1, 16} {
		synctest.Test(t, func(t *testing.T) {
			s, records, disk, resume := slowStore(t, 40, ".packs")
			s.KeepOpen(kept)
			var reads sync.WaitGroup
			for i := range 400 {
				reads.Go(func() {
					read := records[i/10].IDs
					if i%2 == 0 {
						read = records[i/10].Entries
					}
					if _, err := read(); err != nil {
						t.Error(err)
					}
				})
			}
			synctest.Wait()
			resume()
			reads.Wait()
			s.CloseKept()
			if open, peak := disk.add(0); open != 0 || peak != kept+readBudget {
				t.Errorf("%d kept: %d files at once and %d at the end, want %d and 0", kept, peak, open, kept+readBudget)
			}
		})
	}
}

func TestReadersOfAHungFileDelayNoOtherFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, records, _, resume := slowStore(t, 2, first)
		defer resume()
		for range 10 * readBudget {
			go records[0].IDs()
		}
		synctest.Wait()
		must.Get(records[1].IDs())(t) // synctest reports a deadlock if this waits
	})
}

func TestKeepingAFileNeedsNoSecondDescriptor(t *testing.T) {
	s, records, disk, resume := slowStore(t, 1, first)
	resume()
	s.KeepOpen(1)
	must.Get(records[0].IDs())(t)
	if open, peak := disk.add(0); open != 1 || peak != 1 {
		t.Errorf("%d files at once and %d kept, want 1 and 1", peak, open)
	}
}

// The callback of Verify reads the damaged pack, and may have to wait for a descriptor.
func TestVerifyHoldsNoDescriptorWhileItReports(t *testing.T) {
	b := framedFile(t)
	b[len(b)-1] ^= 1
	disk := &countingFS{FS: withFile(t, b)}
	var held []int
	open(t, disk).Verify(1, func(error, *packs.Record) {
		open, _ := disk.add(0)
		held = append(held, open)
	})
	if len(held) != 1 || held[0] != 0 {
		t.Errorf("open files during each report: %v, want [0]", held)
	}
}
