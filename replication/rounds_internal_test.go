package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

// roundMembers returns the rounds of a node that has just had many writes.
func roundMembers(n int) (*Rounds, []*RoundMember) {
	r := NewRounds()
	r.busyLocked(10_000)
	members := make([]*RoundMember, n)
	for i := range members {
		members[i] = &RoundMember{rounds: r, bell: newBell()}
	}
	return r, members
}

// wantWoken checks which members were woken since the last call. pattern has an x for each of those, and a dot for the others.
func wantWoken(t *testing.T, members []*RoundMember, pattern string) {
	t.Helper()
	synctest.Wait()
	got := make([]byte, len(members))
	for i, m := range members {
		got[i] = '.'
		if m.bell.answer() {
			got[i] = 'x'
		}
	}
	if string(got) != pattern {
		t.Errorf("woken: %s, want %s", got, pattern)
	}
}

func TestLoneClientNeverWaitsForARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		for i := range 6 {
			members[i%2].Join(1)
			r.Start()
			wantWoken(t, members, []string{"x.", ".x"}[i%2])
			time.Sleep(5 * time.Millisecond) // of virtual time
			members[i%2].Finish()
		}
	})
}

func TestRoundCollectsTheClientsOfThePreviousOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(3)
		members[0].Join(10)
		members[1].Join(10)
		r.Start()
		wantWoken(t, members, "xx.")
		members[2].Join(5)
		r.Start()
		time.Sleep(4 * time.Millisecond)
		members[0].Finish()
		members[0].Join(10)
		r.Start()
		members[1].Finish()
		wantWoken(t, members, "...")
		members[1].Join(10)
		r.Start()
		wantWoken(t, members, "xxx")
	})
}

func TestRoundWaitsOnlyBrieflyForClientsThatHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		members[0].Join(10)
		r.Start()
		wantWoken(t, members, "x.")
		time.Sleep(4 * time.Millisecond)
		members[0].Finish()
		members[1].Join(1)
		r.Start()
		wantWoken(t, members, "..")
		time.Sleep(2 * time.Millisecond)
		wantWoken(t, members, ".x")
	})
}

// A partition without a leader, or with a long script, delays the others once, although its clients keep sending.
func TestStuckPartitionDelaysOneRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		stuck, healthy := members[0], members[1]
		stuck.Join(1)
		r.Start()
		wantWoken(t, members, "x.")
		healthy.Join(1)
		r.Start()
		wantWoken(t, members, "..")
		time.Sleep(roundPatience)
		wantWoken(t, members, ".x")
		for range 3 {
			healthy.Finish()
			stuck.Join(1)
			healthy.Join(1)
			r.Start()
			wantWoken(t, members, "xx")
		}

		stuck.Finish()
		healthy.Finish()
		stuck.Join(2)
		r.Start()
		wantWoken(t, members, "x.")
		healthy.Join(2)
		r.Start()
		wantWoken(t, members, "..") // the partition has recovered, so rounds wait for it again
		stuck.Finish()
	})
}

func TestFewWritesWaitForNoRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		time.Sleep(2 * busyFor)
		for i := range 100 {
			members[i%2].Join(1)
			r.Start()
			wantWoken(t, members, []string{"x.", ".x"}[i%2])
			time.Sleep(time.Millisecond)
		}
	})
}
