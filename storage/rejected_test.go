package storage_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage"
)

func TestRejectedDirectoryIsNotStartedAgain(t *testing.T) {
	for reason, wantText := range map[string]string{"node 1 runs elsewhere": "node 1 runs elsewhere;", "two\nlines": "two lines;", "": "as outdated;"} {
		m := made(t)
		f, err := storage.Open(m, dir, noNewNode(t))
		must.OK(t, err)
		must.OK(t, f.MarkRejected(reason))
		must.OK(t, f.Close())
		m = m.CrashKeepNothing()
		for range 2 { // the first Open must release the lock
			_, err = storage.Open(m, dir, noNewNode(t))
			wantLine(t, err, storage.ErrRejected, wantText)
			wantLine(t, err, storage.ErrRejected, "never start a node from this data directory again")
		}
		f, err = openRead(m)
		must.OK(t, err)
		must.OK(t, f.Close())
	}
}
