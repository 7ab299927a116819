package packs_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

var update = flag.Bool("update", false, "write the golden file of the present format")

const (
	dir   = "/data"
	first = dir + "/packs/000001.packs"
)

func newMem(t testing.TB) *vfs.Mem {
	m := vfs.NewMem()
	must.OK(t, vfs.MakeFolder(m, dir))
	return m
}

func open(t testing.TB, fs vfs.FS) *packs.Store {
	t.Helper()
	s, err := packs.Open(fs, dir)
	must.OK(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// pack returns pack i. The entries of even-numbered packs are compressible.
func pack(i, size int) (k packs.Key, ids, entries []byte) {
	entries = bytes.Repeat([]byte{byte(i)}, size)
	if i%2 == 1 {
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(entries)
	}
	return packs.Key{Index: uint64(i), Group: 1, Hash: xxh3.Hash128(entries).Bytes()}, fmt.Appendf(nil, "IDs of %d", i), entries
}

func write(s *packs.Store, size int, numbers ...int) ([]*packs.Record, error) {
	w, err := s.Create(packs.Pace{})
	if err != nil {
		return nil, err
	}
	for _, i := range numbers {
		k, ids, entries := pack(i, size)
		if err := w.Add(packs.Pack{Key: k, Size: int64(size), IDs: ids, Entries: entries}); err != nil {
			return nil, errors.Join(err, w.Abort())
		}
	}
	records, err := w.Commit()
	if err != nil {
		err = errors.Join(err, w.Abort())
	}
	return records, err
}

// has returns an error unless the store contains these packs intact.
func has(s *packs.Store, size int, numbers ...int) error {
	for _, i := range numbers {
		k, wantIDs, wantEntries := pack(i, size)
		r := s.Find(k)
		if r == nil {
			return fmt.Errorf("pack %d is missing", i)
		}
		ids, idsErr := r.IDs()
		entries, err := r.Entries()
		if err := errors.Join(idsErr, err); err != nil {
			return err
		}
		if !bytes.Equal(ids, wantIDs) || !bytes.Equal(entries, wantEntries) {
			panic(fmt.Sprintf("pack %d has other bytes, and no error says so", i))
		}
	}
	return nil
}

func corruptions(s *packs.Store) (all []error) {
	for _, f := range s.Files() {
		s.Verify(f.Number, func(err error, _ *packs.Record) { all = append(all, err) })
	}
	return all
}

func content(t testing.TB, fs vfs.FS, path string) []byte {
	f, err := fs.OpenFile(path, os.O_RDONLY, 0)
	must.OK(t, err)
	defer f.Close()
	size, _ := f.Size()
	b := make([]byte, size)
	_, _ = f.ReadAt(b, 0)
	return b
}

func withFile(t testing.TB, b []byte) *vfs.Mem {
	m := newMem(t)
	must.OK(t, m.MkdirAll(dir+"/packs", 0o700))
	f, err := m.OpenFile(first, os.O_RDWR|os.O_CREATE, 0o600)
	must.OK(t, err)
	_, err = f.WriteAt(b, 0)
	must.OK(t, errors.Join(err, f.Close()))
	return m
}

func golden(t testing.TB) []byte {
	b, err := os.ReadFile("testdata/format1.golden")
	must.OK(t, err)
	return b
}

func old(packs.Key) bool { return false }

func TestGoldenFileOpens(t *testing.T) {
	if *update {
		m := newMem(t)
		_, err := write(open(t, m), 100, 1, 2, 3)
		must.OK(t, errors.Join(err, os.WriteFile("testdata/format1.golden", content(t, m, first), 0o644)))
	}
	s := open(t, withFile(t, golden(t)))
	must.OK(t, errors.Join(append(corruptions(s), has(s, 100, 1, 2, 3))...))
}

// One flipped bit loses the entries of at most one pack, and never any IDs.
func TestEachFlippedBitIsFound(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for at := range golden(t) {
		b := golden(t)
		b[at] ^= 1 << (at % 8)
		s := open(t, withFile(t, b))
		var damage *packs.DamageError
		if found := corruptions(s); len(found) == 0 || !errors.As(found[0], &damage) || damage.Path != first {
			t.Fatalf("byte %d: %v", at, found)
		}
		lost := 0
		for i := 1; i <= 3; i++ {
			k, _, _ := pack(i, 100)
			if _, err := s.Find(k).IDs(); err != nil {
				t.Fatalf("byte %d: %v", at, err)
			}
			if err := has(s, 100, i); err != nil {
				lost++
				if lost > 1 || !errors.As(err, &damage) || damage.Offset > int64(at) {
					t.Fatalf("byte %d: %v", at, err)
				}
			}
		}
	}
}

func TestFileUnderAnotherNameIsNotTaken(t *testing.T) {
	m := withFile(t, golden(t))
	must.OK(t, m.Rename(first, dir+"/packs/000002.packs"))
	s := open(t, m)
	if removed, err := s.Sweep(nil, old); s.Stats().Packs != 0 || s.Files()[0].TableErr == nil || removed != 0 || err != nil {
		t.Errorf("%+v, %+v; the sweep removes %d files: %v", s.Stats(), s.Files(), removed, err)
	}
}

func TestNewerFormatIsRefused(t *testing.T) {
	b := golden(t)
	copy(b[8:], packs.HeaderOf(2)[8:])
	if _, err := packs.Open(withFile(t, b), dir); !errors.Is(err, packs.ErrNewer) {
		t.Error(err)
	}
}

// The process dies before each step of writing two files, a sweep and a copy.
func TestCrashLosesNoPack(t *testing.T) {
	const size = 20_000
	rng := rand.New(rand.NewPCG(1, 2))
	for step, finished := 0, false; !finished; step++ {
		m := newMem(t)
		hook, passed := vfs.StopAfter(step)
		var durable []int
		err := func() error {
			s, err := packs.Open(vfs.WithFaults(m, hook), dir)
			if err != nil {
				return err
			}
			a, err := write(s, size, 1, 3, 5, 7)
			if err != nil {
				return err
			}
			durable = []int{1, 3, 5, 7}
			if _, err = write(s, size, 9, 11); err != nil {
				return err
			}
			durable = []int{3}
			_, err = s.Sweep([][]*packs.Record{a[1:2]}, old)
			if err == nil {
				_, err = s.Compact(packs.Pace{}, 0.5, 1<<30)
			}
			if err == nil && (s.Stats().Files != 1 || s.Stats().Bytes > 2*size) {
				t.Fatalf("after the copy: %+v", s.Stats())
			}
			return errors.Join(err, s.Close())
		}()
		finished = passed() <= step
		if finished {
			must.OK(t, err)
		}
		for _, after := range []*vfs.Mem{m.CrashKeepNothing(), m.Crash(rng), m.Crash(rng), m.Crash(rng)} {
			s := open(t, after)
			if err := errors.Join(append(corruptions(s), has(s, size, durable...))...); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
		}
	}
}

func TestFailedWriteCostsOnlyItsFile(t *testing.T) {
	for name, fail := range map[string]func(vfs.Op) error{
		"full disk":   only(vfs.OpWrite, syscall.ENOSPC),
		"failed sync": only(vfs.OpSync, syscall.EIO),
		"failed name": only(vfs.OpSyncDir, syscall.EIO),
		"lost write":  only(vfs.OpWrite, vfs.ErrSkip),
	} {
		m, failing := newMem(t), false
		s := open(t, vfs.WithFaults(m, func(op vfs.Op) error {
			if failing {
				return fail(op)
			}
			return nil
		}))
		_, err := write(s, 1000, 1)
		must.OK(t, err)
		failing = true
		if _, err := write(s, 1000, 2); err == nil || has(s, 1000, 2) == nil {
			t.Errorf("%s: no error", name)
		}
		failing = false
		_, err = write(s, 1000, 2)
		must.OK(t, errors.Join(err, has(s, 1000, 1, 2)))
		if names, _ := m.ReadDir(dir + "/packs"); !slices.Equal(names, []string{"000001.packs", "000003.packs"}) {
			t.Errorf("%s: %v", name, names)
		}
	}
}

func only(kind vfs.OpKind, err error) func(vfs.Op) error {
	return func(op vfs.Op) error {
		if op.Kind == kind {
			return err
		}
		return nil
	}
}

func TestSweptPackCanBeReadByThoseThatHaveIt(t *testing.T) {
	m := newMem(t)
	s := open(t, m)
	swept, err := write(s, 1000, 1, 2)
	must.OK(t, err)
	_, err = write(s, 1000, 3)
	must.OK(t, err)
	if removed, err := s.Sweep(nil, func(k packs.Key) bool { return k.Index > 2 }); removed != 1 || err != nil {
		t.Fatalf("%d files removed: %v", removed, err)
	}
	_, _, want := pack(1, 1000)
	if got, err := swept[0].Entries(); !bytes.Equal(got, want) || has(s, 1000, 1) == nil || has(s, 1000, 3) != nil {
		t.Errorf("%v, %+v", err, s.Stats())
	}
}

func TestUnlinkedFileIsFreedOnlyWhenUnreachable(t *testing.T) {
	s := open(t, newMem(t))
	swept, err := write(s, 1000, 1)
	must.OK(t, err)
	_, err = s.Sweep(nil, func(packs.Key) bool { return false })
	must.OK(t, err)
	runtime.GC()
	if s.FreeUnreachable(t.Context()) != 0 {
		t.Error("a file was freed that can still be read")
	}
	runtime.KeepAlive(swept)
	runtime.GC()
	stopping, stop := context.WithCancel(t.Context())
	stop()
	if s.FreeUnreachable(stopping) != 0 {
		t.Error("freeing delays a shutdown")
	}
	if n := s.FreeUnreachable(t.Context()); n != 1 {
		t.Errorf("%d files were freed, want 1", n)
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(golden(f))
	f.Add(golden(f)[:300])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := packs.OpenReadOnly(withFile(t, b), dir)
		if err == nil {
			corruptions(s)
			_ = has(s, 100, 1, 2, 3) // panics if a read returns wrong bytes
		} else if !errors.Is(err, packs.ErrNewer) {
			t.Error(err)
		}
	})
}

func TestCopyHasItsGoldenBytesAndEachFlippedBitIsFound(t *testing.T) {
	const path = "testdata/copy-1.golden"
	k, ids, entries := pack(2, 100)
	if *update {
		records, err := write(open(t, newMem(t)), 100, 2)
		must.OK(t, err)
		c, err := records[0].Copy()
		must.OK(t, errors.Join(err, os.WriteFile(path, c.Bytes(), 0o644)))
	}
	b, err := os.ReadFile(path)
	must.OK(t, err)
	c, err := packs.ParseCopy(k, b)
	must.OK(t, err)
	gotIDs, _ := c.IDs()
	if got, _ := c.Entries(); !bytes.Equal(got, entries) || !bytes.Equal(gotIDs, ids) || !bytes.Equal(c.Bytes(), b) {
		t.Errorf("%q, %q", gotIDs, got)
	}
	other, _, _ := pack(4, 100)
	if _, err := packs.ParseCopy(other, b); err == nil {
		t.Error("it passes for another pack")
	}
	for bit := range 8 * len(b) {
		flipped := bytes.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		for _, bad := range [][]byte{flipped, b[:bit/8]} {
			if _, err := packs.ParseCopy(k, bad); err == nil {
				t.Fatalf("bit %d: %q passes", bit, bad)
			}
		}
	}
}

func TestEvictDuringCompaction(t *testing.T) {
	var s *packs.Store
	never := func(packs.Key) bool { return false }
	compacting := false
	s = open(t, vfs.WithFaults(newMem(t), func(op vfs.Op) error {
		if !compacting || op.Kind != vfs.OpWrite {
			return nil
		}
		compacting = false
		return s.Evict(nil, never, 0)
	}))
	records, err := write(s, 100_000, 1, 3, 5, 7)
	must.OK(t, err)
	_, err = s.Sweep([][]*packs.Record{records[:1]}, never)
	must.OK(t, err)
	compacting = true
	_, err = s.Compact(packs.Pace{Alone: true}, 0.5, 1<<30)
	if err != nil || len(s.Files()) != 0 {
		t.Errorf("%v, files %v", err, s.Files())
	}
}
