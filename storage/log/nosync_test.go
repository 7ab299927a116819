package log_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/log"
)

// With fsync off, a power loss can lose entries but never a vote. What remains is a valid log: only its tail is truncated, it is not
// reported as corrupt, and its entries have no gap.
func TestPowerLossWithFsyncOff(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestConcurrentUse runs the same goroutines")
	t.Parallel()
	rng := newRand(t)
	o := smallLog()
	o.Sync = log.SyncNone
	for n := 0; ; n++ {
		mem := newMem(t)
		l, err := log.Open(stopAt(mem, n), dir, o)
		if err != nil {
			continue
		}
		want := newModel()
		may := run(t, l, want, lifecycle())
		for range 8 {
			lost := mem.Crash(rng)
			back := mustOpen(t, lost, dir, o)
			for id, g := range want.groups {
				if s := back.Group(id).State(); s.Term < g.state.Term {
					t.Fatalf("step %d: group %d is in term %d, acknowledged %d", n, id, s.Term, g.state.Term)
				}
				mustBeWhole(t, back.Group(id))
			}
			must.OK(t, back.Close())
			again := mustOpen(t, lost.CrashKeepNothing(), dir, o)
			for id := range want.groups {
				if a, b := again.Group(id).LastIndex(), back.Group(id).LastIndex(); a != b {
					t.Fatalf("step %d: group %d ended with %d, then with %d", n, id, b, a)
				}
			}
		}
		if may == nil {
			return
		}
	}
}

// An acknowledged vote is on disk in every mode, even when nothing after it causes a sync. A node
// that lost its vote could vote twice in a term.
func TestVoteIsSyncedWhateverTheMode(t *testing.T) {
	for _, mode := range []log.SyncMode{log.SyncAlways, log.SyncEverySec, log.SyncNone} {
		mem, o := newMem(t), smallLog()
		o.Sync = mode
		l := mustOpen(t, mem, dir, o)
		for term := uint64(1); term <= 3; term++ {
			must.OK(t, l.Group(1).SetState(log.State{Term: term, VoteTerm: term, VoteFor: []byte("node-b")}))
			back := mustOpen(t, mem.CrashKeepNothing(), dir, o)
			if s := back.Group(1).State(); s.Term != term || s.VoteTerm != term || string(s.VoteFor) != "node-b" {
				t.Errorf("mode %v: term %d is %+v after a power loss", mode, term, s)
			}
			must.OK(t, back.Close())
		}
		must.OK(t, l.Close())
	}
}

func mustBeWhole(t *testing.T, g *log.Group) {
	t.Helper()
	var e log.Entry
	for i := g.FirstIndex(); i > 0 && i <= g.LastIndex(); i++ {
		if err := g.Entry(i, &e); err != nil || e.Index != i {
			t.Fatalf("group %d, entry %d: %v", g.ID(), i, err)
		}
	}
}
