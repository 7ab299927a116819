package replication

import (
	"log/slog"
	"math"
	"sync"
	"time"
)

// Clock is a partition's clock. It begins with the machine's wall clock, then counts the time that passes, and
// never goes backwards. So nobody's pending entry becomes idle, and no key expires, because somebody sets a
// wall clock or another node becomes the leader. While the node leads and its clock differs from the wall
// clock, the clock runs a tenth faster or slower until both show the same.
//
// On a replica that does not lead, the clock follows the leader's. If the replica becomes the leader, the time
// goes on from there.
type Clock struct {
	mu     sync.Mutex    // covers what follows, down to stops
	now    int64         // nanoseconds since 1970, the clock's last reading
	read   time.Time     // when the clock was last read, by the monotonic clock
	slept  time.Duration // how long the machine had been suspended since its boot, at that reading
	leads  bool          // this node leads the partition; else the clock follows the leader's
	least  int64         // by how much the clock was ahead of the leader's entries, at least, since the time below
	since  time.Time     // when least began to count
	drifts bool          // the clock is behind the wall clock by more than clockStep
	stops  uint64        // see Stops
	wall   func() time.Time
	// suspended returns how long the machine has been suspended since its boot.
	suspended func() time.Duration
	logger    *slog.Logger
}

const (
	// slowLink is how long each entry may be on its way: a clock that is ahead by no more than this is not set back.
	slowLink = int64(500 * time.Millisecond)
	// followFor is how long the clock watches entries before it is set back to their time. Some entries come late, but in that
	// time at least one comes without delay.
	followFor = time.Second
)

// The clock of a leader is read at least every readEvery. When two readings are further apart than standstill, the process or
// its machine stood still. Other nodes would have elected another leader by then.
const (
	readEvery  = 250 * time.Millisecond
	standstill = int64(time.Second)
)

// clockStep is how far the clock may step forward at once. Synchronised wall clocks differ by as much, and so
// do two readings of the clocks on a busy machine.
const clockStep = int64(100 * time.Millisecond)

// NewClock returns a clock that begins with the time of wall; nil means time.Now. asleep returns how long the machine has been
// suspended since its boot.
func NewClock(wall func() time.Time, asleep func() time.Duration, logger *slog.Logger) *Clock {
	if wall == nil {
		wall = time.Now
	}
	return &Clock{now: wall().UnixNano(), read: time.Now(), slept: asleep(), wall: wall, suspended: asleep, logger: logger}
}

// passLocked adds the time that has passed since the last reading, and returns it.
func (c *Clock) passLocked() int64 {
	at := time.Now()
	passed := max(int64(at.Sub(c.read)), 0)
	c.read = at
	c.now += passed
	return passed
}

// Restart is called when this node begins to lead. From now on no reading is earlier than last, in Unix milliseconds.
func (c *Clock) Restart(last int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.leads = true
	c.now = max(c.now, last*int64(time.Millisecond))
}

// Adopt sets the clock of a replica that has just started. leader is what the leader's clock showed at the time at.
func (c *Clock) Adopt(leader int64, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.slept = c.suspended() // the leader's time already includes it
	c.now = leader*int64(time.Millisecond) + int64(c.read.Sub(at))
	c.leads, c.least, c.since = false, 0, c.read
}

// Follow adjusts the clock to an entry that another leader has just made. entry is the entry's time in Unix milliseconds.
func (c *Clock) Follow(entry int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.slept = c.suspended() // the leader's time already includes it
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
	// This entry also begins the next measurement: it may be the last that comes in time before the leader freezes.
	c.least, c.since = ahead-back, c.read
}

// Now is the partition's time in Unix milliseconds.
func (c *Clock) Now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.now
	c.readLocked()
	if c.leads && c.now-was > standstill {
		c.stops++
	}
	return c.now / int64(time.Millisecond)
}

// Now returns the time of the partition's clock in Unix milliseconds.
func (p *Partition) Now() int64 { return p.state.clock.Now() }

// untilNext returns how long to wait from now to next, both in Unix ms. It is an hour at most, because a
// deadline may be farther away than a Duration reaches.
func untilNext(next, now int64) time.Duration {
	return time.Duration(min(max(next-now, 0), time.Hour.Milliseconds())) * time.Millisecond
}

// Stops returns how often the process stood still while this node led the partition, as far as the last reading shows.
func (c *Clock) Stops() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stops
}

func (c *Clock) readLocked() {
	wall := c.wall().UnixNano() // read first: time that passed in between would count now, and again at the next reading
	passed := c.passLocked()
	if !c.leads {
		return
	}
	switch behind := wall - c.now; {
	case behind < 0:
		if -behind > clockStep {
			c.slept = c.suspended() // the wall clock already includes it, and is behind all the same
		}
		c.now -= min(passed/10, -behind)
		c.drifts = false
	case behind > clockStep:
		c.catchUpLocked(behind, passed)
	default:
		c.now += behind
		c.drifts = false
	}
}

// catchUpLocked brings the clock nearer to the wall clock. It adds the time for which the machine was suspended,
// as the monotonic clock does not count that. If there was none, it adds a tenth of the time that has passed.
func (c *Clock) catchUpLocked(behind, passed int64) {
	slept := c.suspended()
	step := min(int64(slept-c.slept), behind)
	c.slept = slept
	if step < clockStep {
		step = passed / 10
		if !c.drifts {
			c.logger.Warn("the partition's clock runs a tenth faster until it shows what the wall clock does", "behind", time.Duration(behind))
		}
		c.drifts = true
	}
	c.now += step
}
