package replication

import (
	"math"
	"sync"
	"time"
)

// Clock is a partition's clock. It starts at the machine's wall clock time, then counts elapsed time, and never goes backwards. A wall
// clock change or a leader change therefore cannot make a pending entry idle or expire a key. While the node leads and Clock differs
// from the wall clock, Clock runs 10% faster or slower until the two agree. Only a logged step sets it back
// (clock_step.go).
//
// On a follower, the clock tracks the leader's clock. If the replica becomes leader, time continues from there.
type Clock struct {
	mu    sync.Mutex    // guards the fields below, down to stops
	now   int64         // nanoseconds since 1970, the clock's last reading
	read  time.Time     // when the clock was last read, by the monotonic clock
	slept time.Duration // how long the machine had been suspended since its boot, at that reading
	leads bool          // this node leads the partition; otherwise the clock tracks the leader's
	least int64         // the clock's smallest lead over the timestamps of the leader's entries, in the current measurement
	since time.Time     // when the current measurement began
	steps clockSteps    // the steps that now includes
	isSet bool          // the clock has led or followed; until then it shows only this machine's time
	stops uint64        // the number of process stalls detected while leading
	wall  func() time.Time
	// suspended returns how long the machine has been suspended since its boot.
	suspended func() time.Duration
	skew      func() Skew
}

// Skew is the range in which the true time lies according to a majority of the cluster's clocks, as offsets from this node's wall
// clock. It is zero if they agree with this node.
type Skew struct{ Min, Max time.Duration }

// Excess returns by how much an offset from this node's wall clock is above the range, or below it if negative.
func (s Skew) Excess(offset time.Duration) time.Duration {
	return offset - min(max(offset, s.Min), s.Max)
}

func noSkew() Skew { return Skew{} }

const (
	// slowLink is the tolerated transit time of an entry: a clock that is ahead by no more than this is not set back.
	slowLink = int64(500 * time.Millisecond)
	// followFor is how long a follower observes the leader's timestamps before it sets its clock back to them. Some entries are
	// delayed, but in this period at least one arrives promptly.
	followFor = time.Second
)

// A leader's clock is read at least every readEvery. Two readings more than stallThreshold apart mean that the process or its machine
// stalled. Other nodes would have elected a new leader by then.
const (
	readEvery      = 250 * time.Millisecond
	stallThreshold = int64(time.Second)
)

// clockStep is the largest forward jump of the clock. Synchronized wall clocks differ by this much, as do two clock readings on a busy
// machine.
const clockStep = int64(100 * time.Millisecond)

// NewClock returns a clock that starts at the time of wall, or of time.Now if wall is nil. asleep returns how long the machine has
// been suspended since boot.
func NewClock(wall func() time.Time, asleep func() time.Duration, skew func() Skew) *Clock {
	if wall == nil {
		wall = time.Now
	}
	return &Clock{now: wall().UnixNano(), read: time.Now(), slept: asleep(), wall: wall, suspended: asleep, skew: skew}
}

// passLocked adds the time that has passed since the last reading, and returns it.
func (c *Clock) passLocked() int64 {
	at := time.Now()
	passed := max(int64(at.Sub(c.read)), 0)
	c.read = at
	c.now += passed
	return passed
}

// Restart is called when this node becomes leader. No later reading is earlier than last, in Unix milliseconds.
func (c *Clock) Restart(last int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	if !c.isSet { // the earliest possible time, because a time that is too late would expire data
		c.now = c.wall().Add(c.skew().Min).UnixNano()
		c.slept = c.suspended()
	}
	c.leads, c.isSet = true, true
	c.now = max(c.now, last*int64(time.Millisecond))
}

// wasSet reports whether the clock has led or followed.
func (c *Clock) wasSet() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isSet
}

// Adopt sets the clock of a replica that has just started. leader is the packed reading of the leader's clock at local time at.
func (c *Clock) Adopt(leader int64, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	read := unpackReading(leader)
	if read.steps != c.steps.count {
		return
	}
	c.isSet = true
	c.passLocked()
	c.slept = c.suspended() // the leader's time already includes any suspension of this machine
	c.now = read.ms*int64(time.Millisecond) + int64(c.read.Sub(at))
	c.leads, c.least, c.since = false, 0, c.read
}

// Follow adjusts the clock to an entry that another leader has just made. entry is the entry's time in Unix milliseconds.
func (c *Clock) Follow(entry int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.slept = c.suspended() // the leader's time already includes any suspension of this machine
	if c.leads || c.since.IsZero() {
		c.leads, c.least, c.since = false, math.MaxInt64, c.read
	}
	ahead := c.now - entry*int64(time.Millisecond)
	c.least = min(c.least, max(ahead, 0))
	back := int64(0)
	switch {
	case ahead < 0:
		back = ahead
	case c.read.Sub(c.since) < followFor:
		return
	case c.least > slowLink:
		back = c.least
	}
	c.now -= back
	c.isSet = true
	// This entry also starts the next measurement: it may be the last to arrive promptly before the leader freezes.
	c.least, c.since = ahead-back, c.read
}

// Now is the partition's time in Unix milliseconds.
func (c *Clock) Now() int64 { return c.reading().ms }

func (c *Clock) reading() clockReading {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.now
	c.readLocked()
	if c.leads && c.now-was > stallThreshold {
		c.stops++
	}
	return clockReading{c.now / int64(time.Millisecond), c.steps.count}
}

// Now returns the time of the partition's clock in Unix milliseconds.
func (p *Partition) Now() int64 { return p.state.clock.Now() }

// tickClock is called every readEvery. Regular readings allow the clock to detect a process stall. They also reveal work that has
// become due before its timer, because the machine was suspended or the clock runs fast.
func (p *Partition) tickClock() { p.maintenance.wakeIfDue(p.state.clock.Now()) }

// untilNext returns the wait from now to next, both in Unix ms. It is capped at one hour, because a distant deadline could overflow a
// Duration.
func untilNext(next, now int64) time.Duration {
	return time.Duration(min(max(next-now, 0), time.Hour.Milliseconds())) * time.Millisecond
}

// Stops returns how many times the process has stalled while this node led the partition, as of the last reading.
func (c *Clock) Stops() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stops
}

func (c *Clock) readLocked() {
	wall := c.wall().UnixNano() // read first; otherwise the time in between would be counted both now and at the next reading
	passed := c.passLocked()
	switch behind := -int64(c.skew().Excess(time.Duration(c.now - wall))); {
	case !c.leads:
		if behind > clockStep {
			c.catchUpLocked(behind, 0)
		}
	case behind < 0:
		if -behind > clockStep {
			c.slept = c.suspended() // the wall clock already includes the suspension, and is still behind
		}
		c.now -= min(passed/10, -behind)
	case behind > clockStep:
		c.catchUpLocked(behind, passed)
	default:
		c.now += behind
	}
}

// catchUpLocked moves the clock toward the wall clock. It adds the time for which the machine was suspended, which the monotonic clock
// does not count. If there was no suspension, it adds a tenth of the elapsed time.
func (c *Clock) catchUpLocked(behind, passed int64) {
	slept := c.suspended()
	step := min(int64(slept-c.slept), behind)
	c.slept = slept
	if step < clockStep {
		step = passed / 10
	}
	c.now += step
}
