package log_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// All waiting callers get the error of a failed write or sync, Fatal gets it once, and nothing is
// written after it.
func TestFailureIsFinal(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpDataSync} {
		t.Run(kind.String(), func(t *testing.T) {
			var armed atomic.Bool
			var after atomic.Int32
			fs := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
				if armed.Load() && op.Kind.Changes() {
					after.Add(1)
					if op.Kind == kind {
						return syscall.EIO
					}
				}
				return nil
			})
			var told atomic.Int32
			o := smallLog()
			o.Fatal = func(err error) {
				if !errors.Is(err, log.ErrFailed) || !errors.Is(err, syscall.EIO) {
					t.Errorf("Fatal got %v", err)
				}
				told.Add(1)
			}
			l := mustOpen(t, fs, dir, o)
			must.OK(t, l.Group(1).Append(entries(1, 1, 1, 10)))
			armed.Store(true)
			var wg sync.WaitGroup
			for id := range log.GroupID(10) {
				wg.Go(func() {
					if err := l.Group(id + 2).Append(entries(1, 1, 1, 10)); !errors.Is(err, log.ErrFailed) {
						t.Errorf("append: %v", err)
					}
				})
			}
			wg.Wait()
			ops := after.Load()
			if err := l.Group(1).SetState(log.State{Term: 1}); !errors.Is(err, log.ErrFailed) {
				t.Errorf("state: %v", err)
			}
			mustEntries(t, l.Group(1), entries(1, 1, 1, 10)) // reads still work
			if err := l.Close(); !errors.Is(err, log.ErrFailed) {
				t.Errorf("close: %v", err)
			}
			if told.Load() != 1 || after.Load() != ops {
				t.Errorf("Fatal called %d times, %d operations after the failure", told.Load(), after.Load()-ops)
			}
		})
	}
}

// On a full disk, writes that need a segment are rejected but votes still work. Nothing is lost, and the log accepts writes again when
// there is space.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMem(t)
		l := mustOpen(t, mem, dir, smallLog())
		mem.SetLimit(100 << 10) // enough for only one segment
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- l.Run(ctx) }()
		synctest.Wait()
		if err := l.SpaceErr(); !errors.Is(err, log.ErrNoSpace) || !strings.Contains(err.Error(), dir) {
			t.Fatalf("SpaceErr: %v", err)
		}
		want := newModel()
		next := uint64(1)
		for _, size := range []int{5000, 100, 0} { // fill the segment up to its reserve
			for ; ; next++ {
				c := appendTo(1, entries(next, 1, 1, size))
				if err := c.do(l); err != nil {
					if !errors.Is(err, log.ErrNoSpace) || !errors.Is(err, syscall.ENOSPC) {
						t.Fatal(err)
					}
					break
				}
				c.apply(want)
			}
		}
		if err := l.Group(1).Append(entries(next, 1, 1, 500000)); !errors.Is(err, log.ErrNoSpace) {
			t.Fatalf("oversized: %v", err)
		}
		for term := range uint64(40) {
			c := setState(1, log.State{Term: term, VoteTerm: term, VoteFor: []byte("me")})
			must.OK(t, c.do(l))
			c.apply(want)
		}
		mustHold(t, l, want, nil, "full")
		mustHold(t, mustOpen(t, unlimited(mem.CrashKeepNothing()), dir, smallLog()), want, nil, "full, after a crash")

		mem.SetLimit(0)
		time.Sleep(1100 * time.Millisecond) // fake time in the synctest bubble
		synctest.Wait()
		must.OK(t, l.SpaceErr())
		c := appendTo(1, entries(next, 3, 1, 5000))
		must.OK(t, c.do(l))
		c.apply(want)
		mustHold(t, l, want, nil, "with space again")
		cancel()
		must.OK(t, <-done)
		must.OK(t, l.Close())
	})
}

// A log opened without space for a segment accepts votes and small entries, loses nothing in a crash, and works normally once Collect
// has freed space. A failed startup can remove the segment that it started.
func TestOpenOnAFullDisk(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	want := newModel()
	do := func(l *log.Log, c change) {
		t.Helper()
		must.OK(t, c.do(l))
		c.apply(want)
	}
	for next := uint64(1); next <= 30; next++ {
		do(l, appendTo(1, entries(next, 1, 1, 5000)))
	}
	full := mem.KillProcess()
	full.SetLimit(full.Used() + 30<<10)
	before := want.clone()
	refused := mustOpen(t, full, dir, smallLog())
	must.OK(t, refused.Group(1).SetState(log.State{Term: 9}))
	if !refused.Short() {
		t.Fatal("there is room for a segment")
	}
	refused.RollBackOnClose()
	must.OK(t, refused.Close())
	for _, image := range []*vfs.Mem{full.KillProcess(), full.CrashKeepNothing()} {
		mustHold(t, mustOpen(t, unlimited(image), dir, smallLog()), before, nil, "taken back")
	}

	l = mustOpen(t, full, dir, smallLog())
	do(l, setState(1, log.State{Term: 2, VoteTerm: 2, VoteFor: []byte("me")}))
	do(l, appendTo(1, entries(31, 1, 2, 100)))
	mustHold(t, l, want, nil, "short")
	mustHold(t, mustOpen(t, unlimited(full.CrashKeepNothing()), dir, smallLog()), want, nil, "short, after a crash")
	must.OK(t, l.Collect(func(log.GroupID) uint64 { return 31 }))
	do(l, truncateFront(1, 30))
	must.OK(t, l.Collect(func(log.GroupID) uint64 { return 31 }))
	if l.Short() {
		t.Errorf("no room once the log is collected: %v", l.SpaceErr())
	}
	do(l, appendTo(1, entries(32, 5, 2, 5000)))
	mustHold(t, l, want, nil, "with room again")
}

// A multi-frame append that runs out of space partway is rolled back.
func TestPartialAppendIsTakenBack(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	want := newModel()
	c := appendTo(1, entries(1, 2, 1, 1000))
	must.OK(t, c.do(l))
	c.apply(want)
	mem.SetLimit(150 << 10)
	if err := l.Group(1).Append(entries(3, 30, 1, 9000)); !errors.Is(err, log.ErrNoSpace) {
		t.Fatal(err)
	}
	mustHold(t, l, want, nil, "refused")
	mem.SetLimit(0)
	for i := range 2 {
		c = appendTo(1, entries(3+uint64(i)*5, 5, 2, 9000))
		must.OK(t, c.do(l))
		c.apply(want)
	}
	mustHold(t, l, want, nil, "after it")
	mustHold(t, mustOpen(t, mem.CrashKeepNothing(), dir, smallLog()), want, nil, "after a crash")
}

func TestMarkAfterIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMem(t)
		l := mustOpen(t, mem, dir, smallLog())
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- l.Run(ctx) }()
		marks := func() (n int) {
			for _, f := range framesOf(t, mem.KillProcess()) {
				if f.Kind == log.KindMark {
					n++
				}
			}
			return n
		}
		next := uint64(1)
		for range 5 { // never idle for 100 ms
			must.OK(t, l.Group(1).Append(entries(next, 1, 1, 100)))
			next++
			time.Sleep(60 * time.Millisecond)
		}
		if n := marks(); n != 0 {
			t.Errorf("%d marks while busy", n)
		}
		time.Sleep(41 * time.Millisecond)
		synctest.Wait()
		if n := marks(); n != 1 {
			t.Errorf("%d marks after 101 ms", n)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if n := marks(); n != 1 {
			t.Errorf("%d marks of an idle log", n)
		}
		cancel()
		must.OK(t, <-done)
		must.OK(t, l.Close())
	})
}

func TestEverySecSyncsWithinASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMem(t)
		o := smallLog()
		o.Sync = log.SyncEverySec
		l := mustOpen(t, mem, dir, o)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- l.Run(ctx) }()
		durable := func() uint64 {
			return mustOpen(t, mem.CrashKeepNothing(), dir, smallLog()).Group(1).LastIndex()
		}
		for i := range uint64(3) {
			must.OK(t, l.Group(1).Append(entries(i+1, 1, 1, 100)))
			time.Sleep(600 * time.Millisecond) // appends at 0, 0.6, 1.2 s
		}
		synctest.Wait()
		if n := durable(); n != 2 {
			t.Errorf("index %d is durable after 1.8 s", n)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := durable(); n != 3 {
			t.Errorf("index %d is durable a second after the last append", n)
		}
		cancel()
		must.OK(t, <-done)
		must.OK(t, l.Close())
	})
}

// The spare is filled in steps, each synced before the next.
func TestSpareIsFilledInSyncedSteps(t *testing.T) {
	var writes, syncs int
	fs := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
		if strings.HasSuffix(op.Path, "spare.seg") {
			switch op.Kind {
			case vfs.OpWrite:
				writes++
				if writes > syncs+1 {
					return fmt.Errorf("write %d with %d syncs", writes, syncs)
				}
			case vfs.OpDataSync:
				syncs++
			}
		}
		return nil
	})
	l := mustOpen(t, fs, dir, log.Options{SegmentBytes: 2 << 20})
	must.OK(t, l.MakeSpare())
	if writes != 8 || syncs != 8 {
		t.Errorf("%d writes, %d syncs", writes, syncs)
	}
	must.OK(t, l.Close())
}

// A write to new blocks also syncs the file's metadata.
func TestFewAppendsToANewLogReachNewBlocks(t *testing.T) {
	const segment = 1 << 20
	var end, extensions int64
	fs := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
		if to := op.Offset + int64(op.N); op.Kind == vfs.OpWrite && to > end {
			end = to
			extensions++
		}
		return nil
	})
	l := mustOpen(t, fs, dir, log.Options{SegmentBytes: segment})
	all := entries(1, 300, 1, 4000)
	for i := range all {
		must.OK(t, l.Group(1).Append(all[i:i+1]))
	}
	must.OK(t, l.Close())
	if extensions > 25 || end > segment {
		t.Errorf("%d writes reached new blocks, up to offset %d", extensions, end)
	}
	l = mustOpen(t, fs, dir, log.Options{SegmentBytes: segment})
	mustEntries(t, l.Group(1), all)
	must.OK(t, l.Close())
}

// With large writes, zero-filling costs more than it saves, because it uses disk bandwidth too.
func TestSpareIsNotFilledForLargeWrites(t *testing.T) {
	for _, row := range []struct{ appends, size, steps int }{{50, 4 << 10, 8}, {10, 64 << 10, 1}} {
		var l *log.Log
		steps := 0
		fs := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
			if op.Kind != vfs.OpWrite || !strings.HasSuffix(op.Path, "spare.seg") {
				return nil
			}
			steps++
			if steps == 1 {
				for i := range row.appends {
					must.OK(t, l.Group(1).Append(entries(uint64(i+1), 1, 1, row.size)))
				}
			}
			return nil
		})
		l = mustOpen(t, fs, dir, log.Options{SegmentBytes: 2 << 20})
		must.OK(t, l.MakeSpare())
		if steps != row.steps {
			t.Errorf("%d steps beside writes of %d bytes, want %d", steps, row.size, row.steps)
		}
		must.OK(t, l.Close())
	}
}

// A disk error while filling the spare fails the log, like a failed sync, and must not be reported as a full disk. On a full disk, the
// log keeps retrying.
func TestSpareThatCannotBeFilled(t *testing.T) {
	for _, row := range []struct {
		name  string
		kind  vfs.OpKind
		errno syscall.Errno
		ends  bool
	}{
		{"failed sync", vfs.OpDataSync, syscall.EIO, true},
		{"failed write", vfs.OpWrite, syscall.EIO, true},
		{"no space", vfs.OpWrite, syscall.ENOSPC, false},
		{"no quota", vfs.OpDataSync, syscall.EDQUOT, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			var armed atomic.Bool
			fs := vfs.WithFaults(newMem(t), func(op vfs.Op) error {
				if armed.Load() && op.Kind == row.kind && strings.HasSuffix(op.Path, "spare.seg") {
					return row.errno
				}
				return nil
			})
			var told atomic.Int32
			o := smallLog()
			o.Fatal = func(error) { told.Add(1) }
			l := mustOpen(t, fs, dir, o)
			armed.Store(true)
			if err := l.MakeSpare(); errors.Is(err, log.ErrFailed) != row.ends || errors.Is(err, log.ErrNoSpace) == row.ends || !errors.Is(err, row.errno) {
				t.Errorf("spare: %v", err)
			}
			if told.Load() == 1 != row.ends {
				t.Errorf("Fatal was called %d times", told.Load())
			}
			if err := l.CheckSpace(1); (err == nil) != row.ends { // a failed log reports its failure elsewhere
				t.Errorf("room: %v", err)
			}
			armed.Store(false)
			if err := l.Group(1).Append(entries(1, 1, 1, 10)); errors.Is(err, log.ErrFailed) != row.ends {
				t.Errorf("append: %v", err)
			}
			if err := l.Close(); errors.Is(err, log.ErrFailed) != row.ends {
				t.Errorf("close: %v", err)
			}
		})
	}
}

// unlimited returns m with its size limit removed.
func unlimited(m *vfs.Mem) *vfs.Mem {
	m.SetLimit(0)
	return m
}
