//go:build unix

package log_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// linkCopy links a file as cp -al does, and returns a check that the copy is unchanged.
func linkCopy(t *testing.T, path string) (check func()) {
	name := filepath.Join(t.TempDir(), "copy")
	must.OK(t, os.Link(path, name))
	want := must.Get(os.ReadFile(name))(t)
	return func() {
		t.Helper()
		if got := must.Get(os.ReadFile(name))(t); !bytes.Equal(got, want) {
			t.Errorf("the copy of %s has changed, and has %d of %d bytes", path, len(got), len(want))
		}
	}
}

func TestSegmentWithAnotherLinkIsNotRecycled(t *testing.T) {
	root := t.TempDir()
	l := mustOpen(t, vfs.OS(), root, smallLog())
	var check func()
	for next := uint64(1); next < 40; next += 5 {
		for _, c := range lap(next) {
			must.OK(t, c.do(l))
		}
		if next == 11 {
			check = linkCopy(t, must.Get(filepath.Glob(filepath.Join(root, "0*")))(t)[0])
		}
		if next >= 11 {
			must.OK(t, truncateFront(1, next).do(l))
			must.OK(t, collect().do(l))
		}
	}
	must.OK(t, l.Close())
	check()
}

func TestFileWithAnotherLinkIsNotTruncated(t *testing.T) {
	for _, p := range []*pacer.Pacer{nil, pacer.New(time.Now)} {
		path := filepath.Join(t.TempDir(), "file")
		must.OK(t, os.WriteFile(path, make([]byte, 5<<20), 0o600))
		check := linkCopy(t, path)
		f := must.Get(vfs.OS().OpenFile(path, os.O_RDWR, 0))(t)
		must.OK(t, os.Remove(path))
		must.OK(t, steps.Free(f, p))
		check()
	}
}
