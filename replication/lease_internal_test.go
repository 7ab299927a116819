package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestLease(t *testing.T) {
	var l lease
	l.begin(1)
	wants := func(what string, now time.Duration, want bool) {
		t.Helper()
		if got := l.holds(now); got != want {
			t.Errorf("%s: holds is %v", what, got)
		}
	}
	wants("never proved", time.Second, false)
	l.renew(time.Second, 500*time.Millisecond)
	wants("within", 1400*time.Millisecond, true)
	wants("at its end", 1500*time.Millisecond, false)
	l.revoke(1)
	l.renew(2*time.Second, 500*time.Millisecond)
	wants("leadership is handed over", 2100*time.Millisecond, false)
	l.begin(1)
	l.renew(3*time.Second, 500*time.Millisecond)
	wants("the same term goes on", 3100*time.Millisecond, false)
	l.begin(2)
	wants("a new term, not proved", 3100*time.Millisecond, false)
	l.renew(4*time.Second, 500*time.Millisecond)
	wants("a new term", 4100*time.Millisecond, true)
	l.revoke(3)
	l.begin(3)
	l.renew(5*time.Second, 500*time.Millisecond)
	wants("handed over before the term began", 5100*time.Millisecond, false)
}

// Raft steps down, and may vote for another replica, before the partition learns of it.
func TestLeaseEndsWhenRaftIsNotTheLeader(t *testing.T) {
	store := raft.NewInmemStore()
	p := New(&busywork{}, Options{Origin: Origin{Node: 1}, ReadsFrom: func() Reads { return ReadsLease }, Flush: func() {}})
	must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
	c := &p.leaderCheck
	c.lease.renew(c.elapsed(), time.Hour)
	if !c.lease.holds(c.elapsed()) || c.leased() {
		t.Errorf("a follower with an unexpired lease: leased is %t", c.leased())
	}
	must.OK(t, p.Stop())
}

func TestElapsedGoesOn(t *testing.T) {
	a := elapsed()
	if b := elapsed(); a <= 0 || b < a {
		t.Errorf("%v, then %v", a, b)
	}
}
