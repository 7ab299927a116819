package assembly

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// statesIn returns the states in the newest snapshots of a directory.
func statesIn(t *testing.T, fs vfs.FS, dir string, partitions int) (all []*keyspace.State) {
	t.Helper()
	for i := range partitions {
		store, err := snapshot.OpenReadOnly(fs, dir, uint32(i+1))
		must.OK(t, err)
		r, err := store.Open(store.Newest())
		must.OK(t, err)
		state, err := fsm.StateIn(r)
		must.OK(t, errors.Join(err, r.Close()))
		all = append(all, state)
	}
	return all
}

func hashesIn(t *testing.T, fs vfs.FS, dir string, partitions int) (all []uint64) {
	t.Helper()
	for _, state := range statesIn(t, fs, dir, partitions) {
		all = append(all, state.Hash())
	}
	return all
}

// contentsOf reads all files of a directory.
func contentsOf(t *testing.T, fs vfs.FS, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	names, err := fs.ReadDir(dir)
	must.OK(t, err)
	for _, name := range names {
		path := filepath.Join(dir, name)
		if st, err := fs.Stat(path); err != nil {
			t.Fatal(err)
		} else if st.IsDir() {
			for name, text := range contentsOf(t, fs, path) {
				files[name] = text
			}
			continue
		}
		files[path] = string(readFile(t, fs, path))
	}
	return files
}

func readFile(t *testing.T, fs vfs.FS, path string) []byte {
	t.Helper()
	f, err := fs.OpenFile(path, os.O_RDONLY, 0)
	must.OK(t, err)
	defer f.Close()
	size, _ := f.Size()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, size))
	must.OK(t, err)
	return b
}

func writeFile(t *testing.T, fs vfs.FS, path string, b []byte) {
	t.Helper()
	f, err := fs.OpenFile(path, os.O_RDWR|os.O_TRUNC, 0)
	must.OK(t, err)
	defer f.Close()
	if _, err := f.WriteAt(b, 0); err != nil {
		t.Fatal(err)
	}
}
