package schedule_test

import (
	"errors"
	"io/fs"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestFailures(t *testing.T) {
	for name, fault := range map[string]func(mem *vfs.Mem, fails *atomic.Bool) vfs.FS{
		"full directory": func(mem *vfs.Mem, fails *atomic.Bool) vfs.FS {
			return vfs.WithFaults(mem, func(o vfs.Op) error {
				if fails.Load() && o.Kind == vfs.OpWrite {
					return &vfs.ShortWrite{N: 100, Err: syscall.ENOSPC}
				}
				return nil
			})
		},
		"read-only directory": func(mem *vfs.Mem, fails *atomic.Bool) vfs.FS {
			return vfs.WithFaults(mem, func(o vfs.Op) error {
				if fails.Load() && o.Kind.Changes() {
					return syscall.EROFS
				}
				return nil
			})
		},
		"no directory": func(mem *vfs.Mem, fails *atomic.Bool) vfs.FS {
			return vfs.WithFaults(mem, func(o vfs.Op) error {
				if fails.Load() {
					return fs.ErrNotExist
				}
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var fails atomic.Bool
				mem := vfs.NewMem()
				f, n := newBackupDir(t, fault(mem, &fails)), new(node)
				fails.Store(true)
				s, _ := f.start(t, "a", n, 9)
				pass(10*time.Minute - 1)
				backupDir{mem}.has(t)
				if k := s.Stats(); !k.Failed || k.Failures != 1 || k.Running || k.File != "" {
					t.Errorf("after the first try: %+v", k)
				}
				fails.Store(false)
				pass(1)
				f.has(t, first)
				if k := s.Stats(); k.Failed || k.Failures != 1 {
					t.Errorf("after the second try: %+v", k)
				}
			})
		})
	}
}

// A state that can't be written leaves no file, and no old backup is removed.
func TestFailedStateKeepsOldBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		f.start(t, "a", n, 1)
		n.set(func(n *node) { n.changes, n.err = 1, errors.New("no leader") })
		pass(every)
		f.has(t, first)
		n.set(func(n *node) { n.err = nil })
		pass(10 * time.Minute)
		f.has(t, second)
	})
}

func TestStopWhileABackupIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), &node{took: time.Hour}
		s, stop := f.start(t, "a", n, 1)
		if !s.Stats().Running {
			t.Error("the figures do not say that a backup is being made")
		}
		stop()
		f.has(t)
		if s.Stats().Failed {
			t.Error("the stop counts as a failure")
		}
		pass(time.Hour)
		f.put(t, "millrace-c1-19991231T180000Z.backup.a.part") // as after kill -9
		f.put(t, first+".b.part")
		n.set(func(n *node) { n.took = 0 })
		f.start(t, "a", n, 1)
		f.has(t, first, first+".b.part")
	})
}

// A network disk whose server is gone hangs without returning an error. The node must release its view of the state, which pins more
// and more memory, and retry.
func TestStalledDirectory(t *testing.T) {
	for name, ends := range map[string]func(s *schedule.Schedule){
		"left to itself":       func(*schedule.Schedule) { pass(time.Minute) },
		"another place is set": func(s *schedule.Schedule) { s.SetPlan(schedule.Plan{}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				back := make(chan struct{})
				f, n := newBackupDir(t, vfs.WithFaults(vfs.NewMem(), func(o vfs.Op) error {
					if o.Kind == vfs.OpWrite {
						<-back
					}
					return nil
				})), &node{bytes: 1 << 20}
				s, _ := f.start(t, "a", n, 9)
				ends(s)
				pass(5 * time.Second)
				n.set(func(n *node) {
					if n.busy || s.Stats().Running {
						t.Error("the backup was not given up")
					}
				})
				close(back)
				s.SetPlan(schedule.Plan{To: "backups", Every: every, Keep: 9})
				pass(10 * time.Minute)
				f.has(t, first)
			})
		})
	}
}
