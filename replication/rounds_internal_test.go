package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

// roundMembers returns the rounds of a node that has just had many writes.
func roundMembers(n int) (*Rounds, []*roundMember) {
	r := NewRounds()
	r.busyLocked(10_000)
	members := make([]*roundMember, n)
	for i := range members {
		members[i] = &roundMember{rounds: r, bell: newBell()}
	}
	return r, members
}

// wantWoken checks which members were woken since the last call. pattern has an x for each of those, and a dot for the others.
func wantWoken(t *testing.T, members []*roundMember, pattern string) {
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
			members[i%2].join(1)
			r.Start()
			wantWoken(t, members, []string{"x.", ".x"}[i%2])
			time.Sleep(5 * time.Millisecond) // of virtual time
			members[i%2].finish()
		}
	})
}

func TestRoundCollectsTheClientsOfThePreviousOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(3)
		members[0].join(10)
		members[1].join(10)
		r.Start()
		wantWoken(t, members, "xx.")
		members[2].join(5)
		r.Start()
		time.Sleep(4 * time.Millisecond)
		members[0].finish()
		members[0].join(10)
		r.Start()
		members[1].finish()
		wantWoken(t, members, "...")
		members[1].join(10)
		r.Start()
		wantWoken(t, members, "xxx")
	})
}

func TestRoundWaitsOnlyBrieflyForClientsThatHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		members[0].join(10)
		r.Start()
		wantWoken(t, members, "x.")
		time.Sleep(4 * time.Millisecond)
		members[0].finish()
		members[1].join(1)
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
		stuck.join(1)
		r.Start()
		wantWoken(t, members, "x.")
		healthy.join(1)
		r.Start()
		wantWoken(t, members, "..")
		time.Sleep(roundPatience)
		wantWoken(t, members, ".x")
		for range 3 {
			healthy.finish()
			stuck.join(1)
			healthy.join(1)
			r.Start()
			wantWoken(t, members, "xx")
		}

		stuck.finish()
		healthy.finish()
		stuck.join(2)
		r.Start()
		wantWoken(t, members, "x.")
		healthy.join(2)
		r.Start()
		wantWoken(t, members, "..") // the partition has recovered, so rounds wait for it again
		stuck.finish()
	})
}

func TestFewWritesWaitForNoRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, members := roundMembers(2)
		time.Sleep(2 * busyFor)
		for i := range 100 {
			members[i%2].join(1)
			r.Start()
			wantWoken(t, members, []string{"x.", ".x"}[i%2])
			time.Sleep(time.Millisecond)
		}
	})
}
