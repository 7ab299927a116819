package snapshot_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// syncPoint is one fsync in the code, and what is lost without it.
type syncPoint struct {
	name string
	is   func(op vfs.Op) bool
	// act runs on fsys, which wraps m, and returns the disk to crash.
	act func(m *vfs.Mem, fsys vfs.FS) (*vfs.Mem, error)
	// lost returns what is wrong after the crash.
	lost func(after *vfs.Mem) error
}

func dirSync(path string) func(vfs.Op) bool {
	return func(op vfs.Op) bool { return op.Kind == vfs.OpSyncDir && op.Path == path }
}

func opened(m *vfs.Mem, fsys vfs.FS) (*vfs.Mem, error) {
	_, err := snapshot.Open(fsys, dir, group)
	return m, err
}

func savedThree(m *vfs.Mem, fsys vfs.FS) (*vfs.Mem, error) {
	s, err := snapshot.Open(fsys, dir, group)
	if err != nil {
		return nil, err
	}
	return m, save(s, 3)
}

func wantNewest(index string) func(*vfs.Mem) error {
	return func(after *vfs.Mem) error {
		got, err := check(after)
		if err == nil && !strings.HasPrefix(got, index) {
			err = fmt.Errorf("listed %q, want %s first", got, index)
		}
		return err
	}
}

func wantDir(path string) func(*vfs.Mem) error {
	return func(after *vfs.Mem) error {
		_, err := after.Stat(path)
		return err
	}
}

var syncPoints = []syncPoint{
	{"file before rename", func(op vfs.Op) bool { return op.Kind == vfs.OpSync }, savedThree, wantNewest("3")},
	{"directory after rename", dirSync(where), savedThree, wantNewest("3")},
	{"data directory when the directory of snapshots is made", dirSync(dir), opened, wantDir(dir + "/snapshots")},
	{"directory of snapshots when the group's is made", dirSync(dir + "/snapshots"), opened, wantDir(where)},
	{"directory at open, after a kill between rename and sync", dirSync(where), func(m *vfs.Mem, fsys vfs.FS) (*vfs.Mem, error) {
		renamed := false
		dying := vfs.WithFaults(m, func(op vfs.Op) error {
			if renamed {
				return vfs.ErrStopped
			}
			renamed = op.Kind == vfs.OpRename
			return nil
		})
		if _, err := savedThree(m, dying); err == nil {
			return nil, fmt.Errorf("the first process did not die")
		}
		next := m.KillProcess()
		s, err := snapshot.Open(rehook(fsys, next), dir, group)
		if err == nil && indexes(s) != "3" {
			err = fmt.Errorf("the next process lists %q", indexes(s))
		}
		return next, err // Raft has seen snapshot 3, so it may not vanish
	}, wantNewest("3")},
	{"directory after delete", dirSync(where), func(m *vfs.Mem, fsys vfs.FS) (*vfs.Mem, error) {
		s, err := snapshot.Open(m, dir, group)
		if err != nil {
			return nil, err
		}
		if err := save(s, 3); err != nil {
			return nil, err
		}
		if s, err = snapshot.Open(fsys, dir, group); err != nil {
			return nil, err
		}
		return m, s.Delete(s.List()[0].ID)
	}, func(after *vfs.Mem) error {
		if got, err := check(after); err != nil || got != "" {
			return fmt.Errorf("listed %q, %v, want nothing", got, err)
		}
		return nil
	}},
}

// hooked injects faults into the file system, including that of the next process.
type hooked struct {
	vfs.FS
	hook func(vfs.Op) error
}

func rehook(fsys vfs.FS, next *vfs.Mem) vfs.FS {
	return vfs.WithFaults(next, fsys.(hooked).hook)
}

// Each fsync is skipped in turn. Without it, some crash must lose something, or the fsync would be superfluous. With it, no crash may.
// A row therefore fails if its fsync is missing from the code.
func TestFsync(t *testing.T) {
	for _, p := range syncPoints {
		t.Run(p.name, func(t *testing.T) {
			rng := newRand(t)
			if err := p.worst(rng, false); err != nil {
				t.Errorf("lost with all syncs in place: %v", err)
			}
			if err := p.worst(rng, true); err == nil {
				t.Error("nothing is lost without this sync: the test proves nothing")
			}
		})
	}
}

// worst returns what is lost in the worst of many crashes.
func (p syncPoint) worst(rng *rand.Rand, skip bool) error {
	m := vfs.NewMem()
	if err := m.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := m.SyncDir("/"); err != nil {
		return err
	}
	hook := func(op vfs.Op) error {
		if skip && p.is(op) {
			return vfs.ErrSkip
		}
		return nil
	}
	after, err := p.act(m, hooked{vfs.WithFaults(m, hook), hook})
	if err != nil {
		return err
	}
	if err := p.lost(after.CrashKeepNothing()); err != nil {
		return err
	}
	for range 50 {
		if err := p.lost(after.Crash(rng)); err != nil {
			return err
		}
	}
	return nil
}

// The syncs during a write are not for durability: they keep the disk free for the log
// (invariant 7).
func TestSyncsDuringWriteBoundUnsyncedBytes(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; other tests write smaller snapshots")
	const limit = 128 << 10
	unsynced, worst := 0, 0
	fsys := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
		switch op.Kind {
		case vfs.OpWrite:
			unsynced += op.N
			worst = max(worst, unsynced)
		case vfs.OpSync, vfs.OpDataSync:
			unsynced = 0
		}
		return nil
	})
	s := open(t, fsys)
	w, err := s.Create(metaAt(1))
	must.OK(t, err)
	must.OK(t, w.Section(1, make([]byte, 30<<20)))
	for range 3000 {
		must.OK(t, w.Section(2, make([]byte, 10_000)))
	}
	must.OK(t, w.Commit())
	if worst > limit || worst < limit/2 {
		t.Errorf("up to %d bytes were unsynced, want at most %d and not far less", worst, limit)
	}
}

func TestStepsAreLongOnlyWhileTheLogIsAhead(t *testing.T) {
	var steps []int
	m := newMem(t)
	s := open(t, vfs.WithFaults(m, func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite {
			steps = append(steps, op.N>>10)
		}
		return nil
	}))
	logged := uint64(1 << 30)
	p := pacer.New(time.Now)
	p.WatchLog(func() pacer.Log { return pacer.Log{Bytes: logged} })
	s.SetPacer(p)
	w, err := s.Create(metaAt(1))
	must.OK(t, err)
	must.OK(t, w.Section(1, make([]byte, 128<<10)))
	logged += 3 << 20
	must.OK(t, w.Section(1, make([]byte, 8<<20+256<<10)))
	if want := []int{128, 128, 4096, 4096, 128}; !slices.Equal(steps, want) {
		t.Errorf("steps of %v KiB, want %v", steps, want)
	}
	must.OK(t, w.Commit())
	if after := open(t, m.CrashKeepNothing()); indexes(after) != "1" {
		t.Errorf("after a crash %q is listed, want 1; damaged: %v", indexes(after), after.Damaged())
	}
}

// A restore would take five times as long with a sync and a pause for each step.
func TestStoreAloneSyncsOnce(t *testing.T) {
	m, syncs := newMem(t), 0
	s, err := snapshot.OpenUnthrottled(vfs.WithFaults(m, func(op vfs.Op) error {
		if op.Kind == vfs.OpSync || op.Kind == vfs.OpDataSync {
			syncs++
		}
		return nil
	}), dir, group)
	must.OK(t, err)
	w, err := s.Create(metaAt(1))
	must.OK(t, err)
	must.OK(t, w.Section(1, make([]byte, 1<<20)))
	must.OK(t, w.Commit())
	if syncs != 1 {
		t.Errorf("%d syncs, want 1", syncs)
	}
	if after := open(t, m.CrashKeepNothing()); indexes(after) != "1" {
		t.Errorf("after a crash %q is listed, want 1; damaged: %v", indexes(after), after.Damaged())
	}
}
