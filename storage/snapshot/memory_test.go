package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"runtime"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// allocated returns the total bytes that f allocates.
func allocated(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func wantAllocated(t *testing.T, what string, limit int64, f func()) {
	t.Helper()
	if got := allocated(f); got > limit {
		t.Errorf("%s allocates %d bytes, want at most %d", what, got, limit)
	}
}

func openReal(t testing.TB) *snapshot.Store {
	t.Helper()
	s, err := snapshot.Open(vfs.OS(), t.TempDir(), group)
	must.OK(t, err)
	return s
}

// A huge value is written without a copy, read into one buffer, and verified without a
// buffer.
func TestHugeBodyTakesOneCopyAtMost(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; other tests write smaller snapshots")
	const huge, slack = 64 << 20, 4 << 20
	s := openReal(t)
	body := make([]byte, huge)
	wantAllocated(t, "writing", slack, func() {
		w, err := s.Create(metaAt(1))
		must.OK(t, err)
		must.OK(t, w.Section(1, body))
		must.OK(t, w.Commit())
	})
	id := s.List()[0].ID
	wantAllocated(t, "reading", huge+slack, func() {
		r, err := s.Open(id)
		must.OK(t, err)
		defer r.Close()
		_, got, err := r.Next()
		must.OK(t, err)
		if len(got) != huge {
			t.Fatalf("read %d bytes", len(got))
		}
	})
	wantAllocated(t, "arriving", slack, func() { // raw: written, then verified
		r, err := s.Open(id)
		must.OK(t, err)
		rc := r.Raw()
		defer rc.Close()
		w, err := s.CreateRaw(metaAt(1))
		must.OK(t, err)
		_, err = io.Copy(w, rc)
		must.OK(t, err)
		must.OK(t, w.Commit())
	})
}

// A corrupt length field causes no large allocation, whatever its value and however large the file is.
func TestDamagedLengthTakesNoMemory(t *testing.T) {
	_, at := image(t)
	for _, off := range []int{52, at["A"] + 8} {
		b, _ := image(t)
		binary.LittleEndian.PutUint32(b[off:], 1<<30)
		wantAllocated(t, "reading", 2<<20, func() { // the read buffer accounts for half of this
			r, err := snapshot.NewReader(io.MultiReader(bytes.NewReader(b), zeros{}), 1<<40)
			if err == nil {
				_, _, err = r.Next()
			}
			if err == nil {
				t.Error("not noticed")
			}
		})
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// BenchmarkWrite writes a 64 MiB snapshot to a real disk, including all syncs and the rename.
func BenchmarkWrite(b *testing.B) {
	s := openReal(b)
	body := make([]byte, 16<<10)
	b.SetBytes(64 << 20)
	b.ReportAllocs()
	for b.Loop() {
		w, err := s.Create(metaAt(1))
		must.OK(b, err)
		for range 64 << 20 / len(body) {
			must.OK(b, w.Section(1, body))
		}
		must.OK(b, w.Commit())
	}
}

// BenchmarkRead reads such a snapshot from the page cache.
func BenchmarkRead(b *testing.B) {
	s := openReal(b)
	w, err := s.Create(metaAt(1))
	must.OK(b, err)
	for range 64 << 20 / (16 << 10) {
		must.OK(b, w.Section(1, make([]byte, 16<<10)))
	}
	must.OK(b, w.Commit())
	id := s.List()[0].ID
	b.SetBytes(64 << 20)
	b.ReportAllocs()
	for b.Loop() {
		r, err := s.Open(id)
		must.OK(b, err)
		for err == nil {
			_, _, err = r.Next()
		}
		if err != io.EOF {
			b.Fatal(err)
		}
		must.OK(b, r.Close())
	}
}
