package store_test

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// slowStat is a file system on which each Stat takes a second.
type slowStat struct{ vfs.FS }

func (s slowStat) Stat(name string) (fs.FileInfo, error) {
	time.Sleep(time.Second)
	return s.FS.Stat(name)
}

func TestSlowListingIsNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		must.OK(t, disk.MkdirAll("place", 0o700))
		s, err := store.Open("place", store.Options{FS: slowStat{disk}, Writer: "a"})
		for i := 0; i < 100 && err == nil; i++ {
			_, err = s.Write(t.Context(), fmt.Sprint(i), strings.NewReader("x"))
		}
		must.OK(t, err)
		if files, err := s.List(t.Context(), ""); err != nil || len(files) != 100 {
			t.Errorf("got %d of 100 files: %v", len(files), err)
		}
	})
}
