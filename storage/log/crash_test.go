package log_test

import (
	"errors"
	"flag"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

var seedFlag = flag.Uint64("seed", 1, "seed of the random tests; 0 draws one")

func newRand(t testing.TB) *rand.Rand {
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

const dir = "/node/log"

func smallLog() log.Options { return log.Options{SegmentBytes: 64 << 10, CacheBytes: -1} }

func newMem(t testing.TB) *vfs.Mem {
	m := vfs.NewMem()
	must.OK(t, m.MkdirAll("/node", 0o700))
	must.OK(t, m.SyncDir("/"))
	return m
}

// stopAt wraps fs for a process that dies after n steps. A sync that the process never reaches loses nothing, unlike a failed sync.
func stopAt(fs vfs.FS, n int) vfs.FS {
	hook, _ := vfs.StopAfter(n)
	return vfs.WithFaults(unharmed{fs}, hook)
}

// unharmed hides the underlying file system's failSync, so that a failed sync loses nothing.
type (
	unharmed     struct{ vfs.FS }
	unharmedFile struct{ vfs.File }
)

func (u unharmed) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := u.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return unharmedFile{f}, nil
}

// lifecycle is a script that exercises create, append, roll, recycle, truncate, collect and reset, with 64 KiB segments.
func lifecycle() []change {
	vote := func(term uint64, who string) log.State {
		return log.State{Term: term, VoteTerm: term, VoteFor: []byte(who)}
	}
	return []change{
		setState(1, vote(1, "a")),
		appendTo(1, entries(1, 3, 1, 900)),
		appendTo(2, entries(100, 1, 4, 0)),
		setState(2, vote(4, "somebody")),
		appendTo(1, entries(4, 2, 1, 25000)), // rolls
		nothing("mark", (*log.Log).Mark),
		nothing("spare", (*log.Log).MakeSpare),
		appendTo(1, entries(6, 40, 2, 2500)), // rolls twice in one append: spare, then a new file
		truncateBack(1, 30),
		appendTo(1, entries(30, 5, 3, 3000)),
		appendTo(2, entries(101, 1, 4, 150000)), // oversized, so it gets its own file
		appendTo(1, entries(35, 4, 3, 100)),
		truncateFront(1, 32),
		truncateFront(2, 101),
		collect(), // recycles the first, removes others
		appendTo(2, entries(102, 3, 5, 20000)),
		appendTo(2, entries(105, 3, 5, 20000)), // into the recycled file
		reset(1, 500, 7),
		collect(),
		appendTo(1, entries(501, 2, 7, 30000)),
		truncateFront(2, 107),
		collect(),
		appendTo(2, entries(200, 1, 6, 10)), // an empty group may start at any index
		setState(1, vote(9, "b")),
	}
}

// run applies the changes until one fails. m then holds the acknowledged state, and run returns the other possible states.
func run(t *testing.T, l *log.Log, m *model, script []change) (may []*model) {
	for _, c := range script {
		err := c.do(l)
		if err == nil {
			c.apply(m)
			continue
		}
		if !errors.Is(err, vfs.ErrStopped) {
			t.Fatalf("%s: %v", c.name, err)
		}
		after := m.clone()
		c.apply(after)
		if c.partial != nil {
			may = c.partial(m)
		}
		return append(may, after)
	}
	return nil
}

// mustHold checks that the log matches the acknowledged state, with or without the change in flight. It returns the matching model.
func mustHold(t *testing.T, l *log.Log, m *model, may []*model, when string) *model {
	t.Helper()
	why := m.differs(l)
	if why == "" {
		return m
	}
	for _, other := range may {
		if other.differs(l) == "" {
			return other
		}
	}
	t.Fatalf("%s: %s", when, why)
	return nil
}

// checkUsable checks that a reopened log works like a new one.
func checkUsable(t *testing.T, m *vfs.Mem, l *log.Log, have *model, rng *rand.Rand, when string) {
	t.Helper()
	have = have.clone()
	for id := range log.GroupID(3) {
		next := have.group(id).last() + 1
		c := appendTo(id, entries(next, 2, 20, 9000))
		must.OK(t, c.do(l))
		c.apply(have)
	}
	// No Close: the machine dies again.
	again := m.Crash(rng)
	l, err := log.Open(again, dir, smallLog())
	if err != nil {
		t.Fatalf("%s, second crash: %v", when, err)
	}
	mustHold(t, l, have, nil, when+", second crash")
	must.OK(t, l.Close())
}

// crashAt runs the script on a machine that dies at step n, and checks the outcome of several power losses. It reports whether the
// script completed.
func crashAt(t *testing.T, n int, script []change, rng *rand.Rand, losses int) (done bool) {
	mem := newMem(t)
	want := newModel()
	var may []*model
	l, err := log.Open(stopAt(mem, n), dir, smallLog())
	switch {
	case err == nil:
		may = run(t, l, want, script)
		done = may == nil
	case !errors.Is(err, vfs.ErrStopped):
		t.Fatal(err)
	}
	for i := range losses {
		when := "step " + itoa(n) + ", loss " + itoa(i)
		var after *vfs.Mem
		switch i {
		case 0:
			after = mem.CrashKeepNothing()
		case 1:
			after = mem.KillProcess()
		default:
			after = mem.Crash(rng)
		}
		back, err := log.Open(after, dir, smallLog())
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		have := mustHold(t, back, want, may, when)
		checkUsable(t, after, back, have, rng, when)
	}
	return done
}

func TestCrashAtEveryStep(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestConcurrentUse runs the same goroutines")
	crashAtEveryStep(t, newRand(t))
}

// A power loss may lose only the padding after the last frame.
func TestCrashInThePadding(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestConcurrentUse runs the same goroutines")
	t.Parallel()
	const seed = 12951333294523209118 // this seed has found a bug
	crashAtEveryStep(t, rand.New(rand.NewPCG(seed, 0)))
}

func crashAtEveryStep(t *testing.T, rng *rand.Rand) {
	n := 0
	for !crashAt(t, n, lifecycle(), rng, 6) {
		n++
	}
	t.Logf("%d steps", n)
	if n < 60 {
		t.Errorf("only %d steps: the script is shorter than it was", n)
	}
}

// After kill -9, the next process finds entries that are only in the page cache. Once it has opened the log, they survive a power loss
// too.
func TestKillThenPowerLoss(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestConcurrentUse runs the same goroutines")
	t.Parallel()
	rng := newRand(t)
	for n := 5; ; n++ {
		mem := newMem(t)
		l, err := log.Open(stopAt(mem, n), dir, smallLog())
		if err != nil {
			continue
		}
		want := newModel()
		may := run(t, l, want, lifecycle())
		if may == nil {
			return
		}
		killed := mem.KillProcess()
		back := mustOpen(t, killed, dir, smallLog())
		served := mustHold(t, back, want, may, "after kill at step "+itoa(n))
		for range 3 {
			lost := mustOpen(t, killed.Crash(rng), dir, smallLog())
			mustHold(t, lost, served, nil, "after kill at step "+itoa(n)+" and power loss")
		}
	}
}

// A crash at every step of an Open that finds a torn tail.
func TestCrashWhileOpening(t *testing.T) {
	rng := newRand(t)
	mem := newMem(t)
	var wasTorn atomic.Bool
	torn := func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && op.N > 50000 && op.N < 64<<10 { // not a small write with its padding
			wasTorn.Store(true)
			return &vfs.ShortWrite{N: 30000, Err: vfs.ErrStopped}
		}
		return nil
	}
	l := mustOpen(t, vfs.WithFaults(mem, torn), dir, smallLog())
	want := newModel()
	may := run(t, l, want, lifecycle())
	if !wasTorn.Load() {
		t.Fatal("no write was torn")
	}
	for n := 0; ; n++ {
		found := mem.KillProcess()
		l, err := log.Open(stopAt(found, n), dir, smallLog())
		if err == nil {
			_ = l.Close() // the machine may stop there
			return
		}
		for i := range 10 {
			back := mustOpen(t, found.Crash(rng), dir, smallLog())
			mustHold(t, back, want, may, "step "+itoa(n)+", loss "+itoa(i))
		}
	}
}

// A failed sync fails the log. The affected pages are marked clean in the page cache, so only rewriting them at the next Open makes
// them durable.
func TestFailedSyncThenRestartThenPowerLoss(t *testing.T) {
	t.Parallel()
	rng := newRand(t)
	for n := 1; ; n++ {
		mem := newMem(t)
		syncs := 0
		fs := vfs.WithFaults(mem, func(op vfs.Op) error {
			if op.Kind != vfs.OpDataSync || filepath.Base(op.Path) == "spare.seg" {
				return nil
			}
			syncs++
			if syncs == n {
				return vfs.ErrStopped
			}
			return nil
		})
		l, err := log.Open(fs, dir, smallLog())
		if err != nil {
			continue
		}
		want := newModel()
		may := run(t, l, want, lifecycle())
		if may == nil {
			return
		}
		if err := l.Err(); !errors.Is(err, log.ErrFailed) {
			t.Fatalf("after a failed sync: %v", err)
		}
		restarted := mem.KillProcess()
		served := mustHold(t, mustOpen(t, restarted, dir, smallLog()), want, may, "sync "+itoa(n))
		for range 3 {
			back := mustOpen(t, restarted.Crash(rng), dir, smallLog())
			mustHold(t, back, served, nil, "sync "+itoa(n)+" and power loss")
		}
	}
}
