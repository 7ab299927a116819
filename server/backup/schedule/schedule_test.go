package schedule_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The clock of a synctest bubble starts at midnight.
const (
	every  = 6 * time.Hour
	first  = "millrace-c1-20000101T000000Z.backup"
	second = "millrace-c1-20000101T060000Z.backup"
	third  = "millrace-c1-20000101T120000Z.backup"
)

// node is a fake node whose state is a change counter.
type node struct {
	mu      sync.Mutex
	changes uint64
	lively  bool // the state changes continuously
	turn    int
	took    time.Duration // how long a backup takes; the file grows each minute
	hangs   bool          // the file stops growing
	err     error
	bytes   int  // size of the state; defaults to 1000
	busy    bool // Backup is running
	made    int  // completed backups
	others  func() []schedule.Other
	clock   time.Duration // how far the node's clock is ahead
	log     bytes.Buffer  // warnings and errors
}

func (n *node) set(change func(n *node)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(n)
}

func (n *node) change() { n.set(func(n *node) { n.changes++ }) }

func (n *node) Turn() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.turn
}

func (n *node) Others() []schedule.Other {
	if n.others == nil {
		return nil
	}
	return n.others()
}

func (n *node) Holds(file io.Reader) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	content, err := io.ReadAll(file)
	return err == nil && !n.lively && strings.HasPrefix(string(content), fmt.Sprintf("%05d", n.changes))
}

func (n *node) Made(context.Context, schedule.Plan, backup.Name) error { return nil }

func (n *node) Backup(_ context.Context, _ backup.Name, to io.Writer, _ func()) error {
	n.mu.Lock()
	changes, took, err, bytes := n.changes, n.took, n.err, cmp.Or(n.bytes, 1000)
	n.busy = true
	n.mu.Unlock()
	defer n.set(func(n *node) { n.busy = false })
	if _, err := fmt.Fprintf(to, "%05d", changes); err != nil {
		return err
	}
	for ; took >= time.Minute && err == nil; took -= time.Minute {
		time.Sleep(time.Minute)
		_, err = io.WriteString(to, "x")
		bytes--
	}
	time.Sleep(took)
	for n.isHanging() {
		time.Sleep(59 * time.Second)
		err = errors.New("hung")
	}
	if err == nil {
		_, err = io.WriteString(to, strings.Repeat("x", bytes))
	}
	if err == nil {
		n.set(func(n *node) { n.made++ })
	}
	return err
}

func (n *node) isHanging() (is bool) {
	n.set(func(n *node) { is = n.hangs })
	return is
}

// backupDir is the directory that the schedules of a test share.
type backupDir struct{ vfs.FS }

func newBackupDir(t *testing.T, mem vfs.FS) backupDir {
	t.Helper()
	must.OK(t, mem.MkdirAll("backups", 0o700))
	return backupDir{mem}
}

// start runs the schedule of a node until the test ends, or stop is called.
func (d backupDir) start(t *testing.T, id string, n *node, keep int) (s *schedule.Schedule, stop func()) {
	t.Helper()
	return d.follow(t, id, n, schedule.Plan{To: "backups", Every: every, Keep: keep})
}

func (d backupDir) follow(t *testing.T, id string, n *node, p schedule.Plan) (s *schedule.Schedule, stop func()) {
	t.Helper()
	s = schedule.New(schedule.Options{
		Cluster: "c1", Node: n, Logger: slog.New(slog.NewTextHandler(&n.log, &slog.HandlerOptions{Level: slog.LevelWarn})),
		Clock: func() time.Time { return time.Now().Add(n.clock) },
		Open: func(location string) (store.Store, error) {
			return store.Open(location, store.Options{FS: d.FS, Writer: id})
		},
	})
	s.SetPlan(p)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		s.Run(ctx)
		close(ended)
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	synctest.Wait()
	return s, stop
}

// tag matches the random part of an unfinished file's name.
var tag = regexp.MustCompile(`\.[a-z0-9]{8}(\.\w+\.part)`)

func (d backupDir) has(t *testing.T, want ...string) {
	t.Helper()
	names, err := d.ReadDir("backups")
	must.OK(t, err)
	for i, name := range names {
		names[i] = tag.ReplaceAllString(name, "$1")
	}
	slices.Sort(names) // the files of two writers were ordered by their random tags
	if !slices.Equal(names, want) {
		t.Errorf("there are %s, want %s", names, want)
	}
}

func (d backupDir) put(t *testing.T, name string) {
	t.Helper()
	file, err := d.OpenFile("backups/"+name, os.O_CREATE|os.O_WRONLY, 0o600)
	must.OK(t, err)
	_ = file.Close()
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestOnlyOldBackupsOfThisClusterGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		others := []string{"19990101T000000Z.backup", "millrace-c1-19990101T000000Z.backup.txt", "millrace-c2-19990101T000000Z.backup", "monday.backup"}
		for _, name := range others {
			f.put(t, name)
		}
		f.start(t, "a", n, 2)
		for range 2 {
			n.change()
			pass(every)
		}
		f.has(t, others[0], others[1], second, third, others[2], others[3])
	})
}

func TestNothingChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		_, stop := f.start(t, "a", n, 9)
		pass(time.Hour)
		stop()
		s, _ := f.start(t, "b", n, 9) // like another node, or another process
		pass(every - time.Hour)
		f.has(t, first)
		if age := time.Since(s.Stats().Last); age != 0 {
			t.Errorf("the last backup is %v old, and nothing has changed since", age)
		}
		must.OK(t, f.Remove("backups/"+first))
		pass(time.Hour)
		f.has(t, second) // because the last backup is gone
	})
}

func TestRestartBetweenTwoSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		_, stop := f.start(t, "a", n, 9)
		pass(time.Hour)
		stop()
		n.change()
		s, _ := f.start(t, "a", n, 9)
		f.has(t, first)
		if k := s.Stats(); k.File != first || time.Since(k.Last) != time.Hour || k.Bytes != 1005 {
			t.Errorf("after the restart it knows %+v", k)
		}
		pass(every - time.Hour)
		f.has(t, first, second)
	})
}

func TestTwoNodesAtTheSameSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newBackupDir(t, vfs.NewMem())
		a, b := &node{took: time.Minute}, &node{took: time.Minute}
		s1, _ := f.start(t, "a", a, 9)
		s2, _ := f.start(t, "b", b, 9)
		f.has(t, first+".a.part", first+".b.part")
		pass(time.Minute)
		f.has(t, first)
		for _, s := range []*schedule.Schedule{s1, s2} {
			if k := s.Stats(); k.Failed || k.File != first || k.Bytes != 1005 {
				t.Errorf("it knows %+v", k)
			}
		}
	})
}

// When the node whose turn it was is down, the next node makes the backup.
func TestTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a, b := newBackupDir(t, vfs.NewMem()), new(node), &node{turn: 1}
		_, stop := f.start(t, "a", a, 9)
		s, _ := f.start(t, "b", b, 9)
		stop()
		pass(every)
		f.has(t, first)
		if s.Stats().File != first {
			t.Error("the other node does not know of the backup")
		}
		b.set(func(n *node) { n.turn, n.changes = 0, 1 })
		pass(10 * time.Minute)
		f.has(t, first, second)
	})
}

func TestBackupNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), &node{turn: -1}
		s, _ := f.start(t, "a", n, 9)
		pass(90 * time.Minute)
		n.set(func(n *node) { n.took = time.Second })
		name, err := s.Now()
		if err != nil || name != "millrace-c1-20000101T013000Z.backup" {
			t.Errorf("%s, %v", name, err)
		}
		for range 2 {
			if _, err := s.Now(); !errors.Is(err, schedule.ErrRunning) {
				t.Errorf("a second backup at the same time: %v", err)
			}
			synctest.Wait()
		}
		pass(time.Second)
		f.has(t, name)
		s.SetPlan(schedule.Plan{})
		if _, err := s.Now(); !errors.Is(err, schedule.ErrNoLocation) {
			t.Errorf("without a place: %v", err)
		}
	})
}

// A backup that a wrong clock dated in the future does not prevent later backups, and those count as newer.
func TestBackupFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		const future = "millrace-c1-20990101T000000Z.backup"
		f.put(t, future)
		_, stop := f.start(t, "a", n, 1)
		stop()
		pass(time.Hour)
		s, _ := f.start(t, "a", n, 1)
		f.has(t, first, future)
		if k := s.Stats(); k.File != first {
			t.Errorf("the last backup is %+v", k)
		}
	})
}

// A backup to a location that is no longer configured is cancelled.
func TestLocationChangesWhileABackupIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), &node{took: time.Minute}
		s, _ := f.start(t, "a", n, 9)
		must.OK(t, f.MkdirAll("new", 0o700))
		s.SetPlan(schedule.Plan{To: "new", Every: every, Keep: 9})
		synctest.Wait()
		f.has(t)
		if k := s.Stats(); !k.Running || k.File != "" {
			t.Errorf("while the new backup is written: %+v", k)
		}
		pass(time.Minute)
		if k := s.Stats(); k.Running || k.File != first {
			t.Errorf("at last: %+v", k)
		}
	})
}

// The client was given the name of the backup, so the log must show that it will not appear.
func TestCancelledBackupIsLogged(t *testing.T) {
	for _, plan := range []schedule.Plan{{}, {To: "backups", Every: every, Keep: 9, Chain: "new"}} {
		synctest.Test(t, func(t *testing.T) {
			f, n := newBackupDir(t, vfs.NewMem()), &node{took: time.Minute}
			s, stop := f.start(t, "a", n, 9)
			pass(time.Hour)
			name, err := s.Now()
			synctest.Wait()
			s.SetPlan(plan)
			pass(time.Hour)
			stop()
			if log := n.log.String(); err != nil || strings.Count(log, "backup canceled") != 1 || !strings.Contains(log, name) {
				t.Errorf("%+v: %v, the log has %q", plan, err, log)
			}
		})
	}
}

// A new backup interval applies at once.
func TestPlanChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newBackupDir(t, vfs.NewMem()), new(node)
		s, _ := f.start(t, "a", n, 9)
		pass(90 * time.Minute)
		n.change()
		s.SetPlan(schedule.Plan{To: "backups", Every: time.Hour, Keep: 9})
		synctest.Wait()
		f.has(t, first, "millrace-c1-20000101T010000Z.backup")
		s.SetPlan(schedule.Plan{})
		n.change()
		pass(every)
		f.has(t, first, "millrace-c1-20000101T010000Z.backup")
	})
}
