package log_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// lap appends entries that fill one segment. Every lap writes its frames at the same offsets.
func lap(first uint64) []change {
	var cs []change
	for i := range uint64(5) {
		cs = append(cs, appendTo(1, entries(first+i, 1, 3, 10000)))
	}
	return cs
}

// The old frames of a recycled segment are exactly where the new ones will be written. They must not reappear after a crash.
func TestRecycledSegmentWithAlignedFrames(t *testing.T) {
	rng := newRand(t)
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	want := newModel()
	play := func(cs ...change) {
		for _, c := range cs {
			must.OK(t, c.do(l))
			c.apply(want)
		}
	}
	next := uint64(1)
	for range 3 {
		play(lap(next)...)
		next += 5
	}
	play(truncateFront(1, next-6), collect())
	if !l.Stats().Spare {
		t.Fatal("no segment was recycled")
	}
	for i := range uint64(5) {
		play(appendTo(1, entries(next+i, 1, 3, 10000)))
		for range 4 {
			lost := mem.Crash(rng)
			frames := framesOf(t, lost)
			if last := frames[len(frames)-1]; last.Index > next+i {
				t.Fatalf("the log ends with index %d", last.Index)
			}
			back := mustOpen(t, lost, dir, smallLog())
			mustHold(t, back, want, nil, "in the recycled segment")
			must.OK(t, back.Close())
		}
	}
}

// The crash happens after any number of bytes written to a recycled segment. The new bytes are then followed by old frames with valid
// checksums.
func TestTornWriteIntoRecycledSegment(t *testing.T) {
	for cut := 0; cut < 24<<10; cut += 509 {
		mem := newMem(t)
		l := mustOpen(t, mem, dir, smallLog())
		want := newModel()
		for _, c := range append(append(lap(1), lap(6)...), truncateFront(1, 9), collect()) {
			must.OK(t, c.do(l))
			c.apply(want)
		}
		must.OK(t, l.Close())
		torn := vfs.WithFaults(unharmed{mem}, func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite && op.N > 15000 {
				return &vfs.ShortWrite{N: cut, Err: vfs.ErrStopped}
			}
			return nil
		})
		l = mustOpen(t, torn, dir, smallLog())
		may := run(t, l, want, []change{appendTo(1, entries(11, 2, 3, 10000))})
		if may == nil {
			t.Fatal("the write was not torn")
		}
		back := mustOpen(t, mem.KillProcess(), dir, smallLog())
		mustHold(t, back, want, may, "torn after "+itoa(cut))
	}
}

// A value that contains a valid frame of its own segment is not mistaken for a frame, even if the enclosing frame is corrupt.
func TestFrameImageInsideValueIsNotAFrame(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	must.OK(t, l.Group(1).Append(entries(1, 1, 1, 100)))
	f := openFile(t, mem, dir+"/000001.seg")
	image := make([]byte, 4096)
	if _, err := f.ReadAt(image, 0); err != nil {
		t.Fatal(err)
	}
	last := log.Entry{Index: 2, Term: 1, Data: bytes.Repeat(image, 3)}
	must.OK(t, l.Group(1).Append([]log.Entry{last}))

	killed := mem.KillProcess()
	frames := framesOf(t, killed)
	mustHold(t, mustOpen(t, killed, dir, smallLog()), &model{groups: map[log.GroupID]*modelGroup{
		1: {entries: append(entries(1, 1, 1, 100), last)}}}, nil, "whole")

	// The corrupted frame is a torn tail. The frame image inside it counts neither as a frame nor as evidence of a sync.
	corrupt := mem.KillProcess()
	around := frames[len(frames)-1]
	flip(t, corrupt, around.Path, around.Offset+4)
	l = mustOpen(t, corrupt, dir, smallLog())
	mustHold(t, l, &model{groups: map[log.GroupID]*modelGroup{1: {entries: entries(1, 1, 1, 100)}}}, nil, "hurt")
}

func TestVoteSurvivesCollect(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	vote := log.State{Term: 7, VoteTerm: 7, VoteFor: []byte("node-b")}
	must.OK(t, l.Group(1).SetState(vote))
	g := l.Group(2)
	for i := uint64(1); l.Stats().Segments < 4; i++ {
		must.OK(t, g.Append(entries(i, 1, 1, 12000)))
	}
	must.OK(t, g.TruncateFront(g.LastIndex()))
	must.OK(t, l.Collect(func(log.GroupID) uint64 { return 1 << 60 }))
	if n := l.Stats().Segments; n != 1 {
		t.Fatalf("%d segments left", n)
	}
	for range 3 { // each first frame repeats the votes
		l = mustOpen(t, mem.CrashKeepNothing(), dir, smallLog())
		if s := l.Group(1).State(); s.Term != 7 || s.VoteTerm != 7 || string(s.VoteFor) != "node-b" {
			t.Fatalf("state %+v", s)
		}
		must.OK(t, l.Close())
	}
}

func TestOversizedSegmentIsNotRecycled(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	g := l.Group(1)
	collectAll := func() { must.OK(t, l.Collect(func(log.GroupID) uint64 { return 1 << 60 })) }
	must.OK(t, g.Append(entries(1, 1, 1, 200000)))
	mustEntries(t, g, entries(1, 1, 1, 200000))
	collectAll() // the first segment becomes the spare
	must.OK(t, g.Append(entries(2, 1, 1, 50000)))
	must.OK(t, g.TruncateFront(2))
	if l.Stats().Spare {
		t.Fatal("the spare was not taken")
	}
	collectAll()
	if l.Stats().Spare {
		t.Error("the oversized segment was recycled")
	}
	if _, err := mem.Stat(dir + "/000002.seg"); err == nil {
		t.Error("the oversized segment is still there")
	}
}

// Truncated or reset entries pin no segment, before or after a restart.
func TestDroppedEntriesHoldNoSegment(t *testing.T) {
	for name, drop := range map[string]func(*log.Group) error{
		"reset":         func(g *log.Group) error { return g.Reset(1, 1) },
		"truncate back": func(g *log.Group) error { return g.TruncateBack(2) },
	} {
		for _, restart := range []bool{false, true} {
			t.Run(name+" restart="+fmt.Sprint(restart), func(t *testing.T) {
				mem := newMem(t)
				l := mustOpen(t, mem, dir, smallLog())
				must.OK(t, l.Group(1).Append(entries(1, 12, 1, 20000)))
				must.OK(t, drop(l.Group(1)))
				must.OK(t, l.Group(1).TruncateFront(1))
				if restart {
					must.OK(t, l.Close())
					l = mustOpen(t, mem, dir, smallLog())
				}
				must.OK(t, l.Group(1).Append(entries(2, 1, 2, 10)))
				must.OK(t, l.Collect(func(log.GroupID) uint64 { return 1 << 60 }))
				if n := l.Stats().Segments; n != 1 {
					t.Errorf("%d segments left", n)
				}
			})
		}
	}
}

// A node that has dropped a replica keeps nothing of its group, and forgets the group.
func TestDroppedGroupHoldsNoSegmentAfterARestart(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	must.OK(t, l.Group(2).Append(entries(1, 12, 1, 20000)))
	must.OK(t, l.Group(2).Reset(0, 0))
	must.OK(t, l.Close())
	l = mustOpen(t, mem, dir, smallLog())
	must.OK(t, l.Collect(func(log.GroupID) uint64 { return 0 }))
	if n := l.Stats().Segments; n != 1 {
		t.Errorf("%d segments left", n)
	}
}

func TestCollectKeepsWhatAnyGroupNeeds(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	must.OK(t, l.Group(2).Append(entries(1, 1, 1, 100)))
	must.OK(t, l.Group(1).Append(entries(1, 12, 1, 20000)))
	before := l.Stats().Segments
	keepAll := func(log.GroupID) uint64 { return 1 << 60 }
	must.OK(t, l.Group(1).TruncateFront(12))
	must.OK(t, l.Collect(keepAll))
	if n := l.Stats().Segments; n != before {
		t.Errorf("%d of %d segments left, though group 2 needs the first", n, before)
	}
	must.OK(t, l.Group(2).TruncateFront(1))
	must.OK(t, l.Collect(func(id log.GroupID) uint64 {
		if id == 1 {
			return 6 // the snapshot before the newest
		}
		return 1 << 60
	}))
	var e log.Entry
	must.OK(t, l.Group(1).Entry(6, &e)) // below FirstIndex, and kept
	if l.Group(1).FirstIndex() != 0 {
		t.Errorf("first index %d", l.Group(1).FirstIndex())
	}
	if err := l.Group(1).Entry(1, &e); err == nil {
		t.Error("entry 1 outlived its segment")
	}
	must.OK(t, l.Collect(keepAll))
	if n := l.Stats().Segments; n != 1 {
		t.Errorf("%d segments left", n)
	}
}
