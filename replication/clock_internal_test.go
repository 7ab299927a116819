package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

// set is a wall clock that can be set.
type set struct{ off time.Duration }

func (s *set) now() time.Time { return time.Now().Round(0).Add(s.off) }

// inClock runs a test with a clock in a synctest bubble, where time advances only while the test sleeps.
func inClock(t *testing.T, test func(t *testing.T, wall *set, c *Clock)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		wall := &set{}
		c := NewClock(wall.now, suspended, noSkew)
		c.Restart(0)
		test(t, wall, c)
	})
}

// passes checks how far a clock advances in a given time.
func passes(t *testing.T, c *Clock, in, lower, upper time.Duration) {
	t.Helper()
	before := c.Now()
	time.Sleep(in)
	if got := time.Duration(c.Now()-before) * time.Millisecond; got < lower || got > upper {
		t.Errorf("in %v it shows %v more, want %v to %v", in, got, lower, upper)
	}
}

func TestWallClockThatIsSetMakesNothingOld(t *testing.T) {
	for _, off := range []time.Duration{time.Hour, -time.Hour} {
		inClock(t, func(t *testing.T, wall *set, c *Clock) {
			c.Now()
			wall.off = off
			passes(t, c, 10*time.Second, 9*time.Second, 11*time.Second)
			wall.off = off / 3600 // the offsets in hours become seconds
			time.Sleep(time.Minute)
			if got := time.UnixMilli(c.Now()).Sub(wall.now()); got.Abs() > 2*time.Millisecond {
				t.Errorf("a minute later it is %v off", got)
			}
		})
	}
}

// A new leader's clock continues from the old leader's time, even if the new leader's wall clock differs.
func TestClockGoesOnWithTheLeaders(t *testing.T) {
	for _, off := range []time.Duration{time.Hour, -time.Hour} {
		inClock(t, func(t *testing.T, wall *set, leader *Clock) {
			follower := &set{off: off}
			c := NewClock(follower.now, suspended, noSkew)
			for range 100 {
				time.Sleep(100 * time.Millisecond)
				entry := leader.Now()
				time.Sleep(time.Millisecond) // the entry's transit time
				c.Follow(entry)
			}
			last := leader.Now()
			time.Sleep(time.Second)
			c.Restart(last)
			if got := time.Duration(c.Now()-last) * time.Millisecond; got < 800*time.Millisecond || got > 1200*time.Millisecond {
				t.Errorf("wall clock %v off: a second later the next leader shows %v more", off, got)
			}
		})
	}
}

// An entry that arrives late because the node stalled does not indicate the leader's current time.
func TestLateEntryHardlySetsTheClockBack(t *testing.T) {
	inClock(t, func(t *testing.T, _ *set, c *Clock) {
		c.Follow(c.Now())
		entry := c.Now()
		time.Sleep(time.Minute)
		c.Follow(entry + 100)
		c.Follow(entry)
		if got := time.Duration(c.Now()-entry) * time.Millisecond; got < 59*time.Second {
			t.Errorf("it shows %v more after a minute", got)
		}
	})
}

// A leader freezes right after an entry that arrived promptly. Its last entries arrive late, with the next leader's, and the clock
// must not be set back to them. The leader after that may be a freshly started node that uses its wall clock, and all idle times would
// jump.
func TestEntriesOfAFrozenLeaderDoNotSetTheClockBack(t *testing.T) {
	for name, inTime := range map[string]int64{"the earliest so far": 5, "behind a second of others": 0} {
		t.Run(name, func(t *testing.T) {
			inClock(t, func(t *testing.T, _ *set, c *Clock) {
				c.Follow(c.Now())
				time.Sleep(followFor)
				entry := c.Now() + inTime
				c.Follow(entry)
				time.Sleep(1400 * time.Millisecond)
				c.Follow(entry)
				if got := c.Now() - entry; got < 1300 {
					t.Errorf("1.4 s after the last entry in time it shows %d ms more", got)
				}
			})
		})
	}
}

func TestClockNeverGoesBackwards(t *testing.T) {
	inClock(t, func(t *testing.T, wall *set, c *Clock) {
		last := c.Now()
		for i := range 1000 {
			wall.off = time.Duration(i%7-3) * time.Duration(i) * time.Second
			time.Sleep(time.Duration(i%5) * time.Millisecond)
			if now := c.Now(); now < last {
				t.Fatalf("went back from %d to %d", last, now)
			} else {
				last = now
			}
		}
		c.Restart(last + 5000)
		if got := c.Now(); got < last+5000 {
			t.Errorf("shows %d, the last entry's time is %d", got, last+5000)
		}
	})
}

// Synchronized wall clocks differ only slightly, and the partition's clock is then not behind any of them.
func TestClockIsNotBehindTheWallClock(t *testing.T) {
	inClock(t, func(t *testing.T, wall *set, c *Clock) {
		wall.off = 50 * time.Millisecond
		if got := wall.now().UnixMilli(); c.Now() < got {
			t.Errorf("shows %d ms less than the wall clock", got-c.Now())
		}
	})
}

// The time for which a machine was suspended counts once, and not again when its wall clock is set later.
func TestSuspensionCountsOnce(t *testing.T) {
	for name, sleep := range map[string]func(*set, *Clock){
		"a follower": func(wall *set, c *Clock) { c.Follow(wall.now().UnixMilli()) },
		"a leader whose clock is ahead": func(wall *set, c *Clock) {
			wall.off = -time.Hour
			c.Now()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inClock(t, func(t *testing.T, wall *set, c *Clock) {
				c.slept -= time.Hour // as if it had been suspended since the last reading
				sleep(wall, c)
				c.Restart(0)
				before := c.Now()
				wall.off = time.Hour
				time.Sleep(10 * time.Second)
				if got := time.Duration(c.Now()-before) * time.Millisecond; got > 11*time.Second {
					t.Errorf("in 10s it shows %v more", got)
				}
			})
		})
	}
}

// On a busy machine, time passes between two clock readings. It is counted once: the clock is never ahead of the wall clock.
func TestClockIsNotAheadOnABusyMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := false
		c := NewClock(func() time.Time {
			if busy {
				time.Sleep(50 * time.Millisecond)
			}
			return time.Now()
		}, suspended, noSkew)
		c.Restart(0)
		for i := range 100 {
			busy = i%2 == 0
			if ahead := c.Now() - time.Now().UnixMilli(); ahead > 0 {
				t.Fatalf("%d ms ahead", ahead)
			}
			time.Sleep(time.Millisecond)
		}
	})
}
