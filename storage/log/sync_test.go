package log_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// harness runs one case of TestEverySyncIsNeeded: a log on a machine that may lose power. When the case runs without its sync, the
// sync is skipped after arm is called.
type harness struct {
	t     *testing.T
	mem   *vfs.Mem
	fs    vfs.FS
	rng   *rand.Rand
	skip  func(vfs.Op) bool
	once  bool // skip only the first sync
	armed bool
	watch func(vfs.Op) // called before each operation
}

func newHarness(t *testing.T, rng *rand.Rand, skip func(vfs.Op) bool) *harness {
	b := &harness{t: t, rng: rng, skip: skip}
	b.on(newMem(t))
	return b
}

// on switches to another machine.
func (h *harness) on(m *vfs.Mem) {
	h.mem = m
	h.fs = vfs.WithFaults(m, func(op vfs.Op) error {
		if h.watch != nil {
			h.watch(op)
		}
		if h.armed && h.skip != nil && h.skip(op) {
			h.armed = !h.once
			return vfs.ErrSkip
		}
		return nil
	})
}

func (h *harness) arm() { h.armed = true }

func (h *harness) open(mode log.SyncMode) *log.Log {
	h.t.Helper()
	o := smallLog()
	o.Sync = mode
	return mustOpen(h.t, h.fs, dir, o)
}

// after opens the log left by a power loss and compares it with want.
func (h *harness) after(m *vfs.Mem, want *model) string {
	l, err := log.Open(m, dir, smallLog())
	if err != nil {
		return err.Error()
	}
	return want.differs(l)
}

// lost compares the log with want after a power loss that keeps only synced bytes, and
// after some that keep more.
func (h *harness) lost(want *model) string {
	if why := h.after(h.mem.CrashKeepNothing(), want); why != "" {
		return why
	}
	for range 20 {
		if why := h.after(h.mem.Crash(h.rng), want); why != "" {
			return why
		}
	}
	return ""
}

// play applies the changes to the log and the model. All must succeed.
func (h *harness) play(l *log.Log, m *model, cs ...change) {
	h.t.Helper()
	for _, c := range cs {
		if err := c.do(l); err != nil {
			h.t.Fatalf("%s: %v", c.name, err)
		}
		c.apply(m)
	}
}

func syncOf(path string) func(vfs.Op) bool {
	return func(op vfs.Op) bool { return op.Kind == vfs.OpSyncDir && op.Path == path }
}

func dataSync(op vfs.Op) bool {
	return op.Kind == vfs.OpDataSync && filepath.Base(op.Path) != "spare.seg"
}

// syncCases has a case for each sync in the code. check returns "" if no acknowledged data is lost. Without the sync, it must report a
// loss.
var syncCases = []struct {
	name  string
	skip  func(vfs.Op) bool
	check func(*harness) string
}{
	{"directory of the log directory, at Open", syncOf("/node"), func(b *harness) string {
		b.arm()
		want := newModel()
		b.play(b.open(log.SyncAlways), want, appendTo(1, entries(1, 3, 1, 100)))
		return b.lost(want)
	}},
	{"log directory, first segment at Open", syncOf(dir), func(b *harness) string {
		b.arm()
		want := newModel()
		b.play(b.open(log.SyncAlways), want, appendTo(1, entries(1, 3, 1, 100)))
		return b.lost(want)
	}},
	{"log directory, next segment", syncOf(dir), func(b *harness) string {
		l, want := b.open(log.SyncAlways), newModel()
		b.arm()
		b.play(l, want, appendTo(1, entries(1, 5, 1, 20000)))
		return b.lost(want)
	}},
	{"segment, batch of entries", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncAlways), newModel()
		b.arm()
		b.play(l, want, appendTo(1, entries(1, 3, 1, 100)))
		return b.lost(want)
	}},
	{"segment, vote in mode no", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncNone), newModel()
		b.arm()
		b.play(l, want, setState(1, log.State{Term: 3, VoteTerm: 3, VoteFor: []byte("n2")}))
		return b.lost(want)
	}},
	{"segment, to its end before the next begins", dataSync, func(b *harness) string {
		b.once = true
		l, want := b.open(log.SyncNone), newModel()
		b.arm()
		b.play(l, want, appendTo(1, entries(1, 5, 1, 20000)), setState(1, log.State{Term: 1}))
		return b.lost(want)
	}},
	{"segment found at Open, written again", dataSync, func(b *harness) string {
		b.once = true
		l, want := b.open(log.SyncNone), newModel()
		b.play(l, want, appendTo(1, entries(1, 5, 1, 5000)))
		b.on(b.mem.KillProcess())
		b.arm()
		b.open(log.SyncAlways)
		return b.lost(want)
	}},
	{"first frame at Open, before the old segment is shortened", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncAlways), newModel()
		b.play(l, want, appendTo(1, entries(1, 2, 1, 5000)))
		must.OK(b.t, l.Close())
		why := "never shortened"
		b.watch = func(op vfs.Op) {
			if op.Kind == vfs.OpTruncate {
				r, err := log.Inspect(b.mem.CrashKeepNothing(), dir, nil)
				why = ""
				if err != nil || len(r.Segments) != 2 {
					why = fmt.Sprintf("shortened while the new segment is not on disk: %d segments, %v", len(r.Segments), err)
				}
			}
		}
		b.arm()
		b.open(log.SyncAlways)
		return why
	}},
	{"active segment, before Collect deletes", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncNone), newModel()
		b.play(l, want, appendTo(1, entries(1, 5, 1, 20000)), setState(1, log.State{Term: 1}))
		b.arm()
		b.play(l, want, truncateFront(1, 4), collect())
		return b.lost(want)
	}},
	{"log directory, after each segment that Collect deletes", syncOf(dir), func(b *harness) string {
		l, want := b.open(log.SyncAlways), newModel()
		b.play(l, want, appendTo(1, entries(1, 12, 1, 20000)), truncateFront(1, 11))
		b.arm()
		b.play(l, want, collect())
		return b.lost(want)
	}},
	{"mark, when the log is idle", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncAlways), newModel()
		b.play(l, want, appendTo(1, entries(1, 1, 1, 100)))
		b.arm()
		must.OK(b.t, l.Mark())
		corrupt := b.mem.CrashKeepNothing()
		flip(b.t, corrupt, dir+"/000001.seg", 200)
		if _, err := log.Open(corrupt, dir, smallLog()); !isDamage(err) {
			return fmt.Sprintf("a hurt acknowledged entry before the mark is taken for torn: %v", err)
		}
		return ""
	}},
	{"segment, at Close", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncNone), newModel()
		b.arm()
		b.play(l, want, appendTo(1, entries(1, 3, 1, 100)), nothing("close", (*log.Log).Close))
		return b.lost(want)
	}},
	{"segment, every second", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncEverySec), newModel()
		b.play(l, want, appendTo(1, entries(1, 3, 1, 100)))
		b.arm()
		l.SyncInBackground()
		return b.lost(want)
	}},
	{"segment, when the mode becomes always", dataSync, func(b *harness) string {
		l, want := b.open(log.SyncNone), newModel()
		b.play(l, want, appendTo(1, entries(1, 3, 1, 100)))
		b.arm()
		must.OK(b.t, l.SetSync(log.SyncAlways))
		return b.lost(want)
	}},
}

func isDamage(err error) bool {
	var d *log.DamageError
	return errors.As(err, &d)
}

// flip durably corrupts one byte of a file.
func flip(t testing.TB, fs vfs.FS, path string, off int64) {
	t.Helper()
	f := openFile(t, fs, path)
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], off); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x40
	if _, err := f.WriteAt(b[:], off); err != nil {
		t.Fatal(err)
	}
	must.OK(t, f.Sync())
}

// Each case passes with all syncs, and fails if its own sync is skipped. This proves that the sync exists, and that the case would
// detect its removal.
func TestEverySyncIsNeeded(t *testing.T) {
	rng := newRand(t)
	for _, c := range syncCases {
		t.Run(c.name, func(t *testing.T) {
			if why := c.check(newHarness(t, rng, nil)); why != "" {
				t.Errorf("lost: %s", why)
			}
			if why := c.check(newHarness(t, rng, c.skip)); why == "" {
				t.Error("the case does not notice that the sync is missing")
			}
		})
	}
}
