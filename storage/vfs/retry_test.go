package vfs_test

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

// failingFile returns a watched file whose reads fail with err until a time.
func failingFile(t *testing.T, err error, until time.Time) vfs.File {
	fs, _ := vfs.Watch(vfs.WithFaults(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && time.Now().Before(until) {
			return err
		}
		return nil
	}))
	f, failed := fs.OpenFile("/f", os.O_RDWR|os.O_CREATE, 0o600)
	must.OK(t, failed)
	_, failed = f.WriteAt([]byte("x"), 0)
	must.OK(t, failed)
	return f
}

func TestReadsOutlastErrorsThatPass(t *testing.T) {
	for err, lasts := range map[syscall.Errno]time.Duration{
		syscall.EIO: 19 * time.Second, syscall.ENOMEM: 55 * time.Second, syscall.ETIMEDOUT: 55 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, failed := failingFile(t, err, time.Now().Add(lasts)).ReadAt(make([]byte, 1), 0); failed != nil {
				t.Errorf("%v for %v: %v", err, lasts, failed)
			}
		})
	}
}

func TestOnlyTheFirstReadOfABadFileWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := failingFile(t, syscall.EIO, time.Now().Add(time.Hour))
		for _, row := range []struct{ after, waits time.Duration }{{0, 20 * time.Second}, {5 * time.Second, 0}, {2 * time.Minute, 20 * time.Second}} {
			time.Sleep(row.after)
			began := time.Now()
			_, err := f.ReadAt(make([]byte, 1), 0)
			if took := time.Since(began).Truncate(time.Second); !errors.Is(err, syscall.EIO) || took != row.waits {
				t.Errorf("after a pause of %v, a read returns %v in %v, want EIO in %v", row.after, err, took, row.waits)
			}
		}
	})
}
