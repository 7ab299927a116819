package commands

import (
	"math"
	"strconv"
	"sync"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
)

// An XREADGROUP that finds no new entries changes only the consumer's seen-time (the time of its last request), which is not worth a
// log entry. The leader buffers such times outside the replicated state, and appends them to the log in one batch every ten seconds.
const (
	seenInterval = 10_000 // ms
	maxSeen      = 4096   // number of buffered times that triggers an early flush
	// seenMargin is how long before its consumer or group could be deleted as idle a time is logged, in ms.
	seenMargin = 15_000
	// shortestIdle is the lowest value of CONSUMERIDLE and GROUPIDLE.
	shortestIdle = 60_000
)

// internalSeen is the internal command that logs the buffered times.
const internalSeen = "seen"

type seenTimes struct {
	mu       sync.Mutex
	buffered map[seenKey]int64 // Unix ms
	flushAt  int64             // when the times are due
	overdue  bool              // some consumer looks idle in the log, at least under a limit that may yet be set
}

type seenKey struct {
	db                   int
	key, group, consumer string
}

// noteSeen records in a local buffer that the consumer was seen now. Reads use it, because they must not modify the replicated state.
// logged is the consumer's time in that state, and idle is its group's Policy.LongestAway.
func (c *Call) noteSeen(key, group, consumer []byte, logged, idle int64) {
	wait, age := int64(seenInterval), max(c.Now-logged, 0)
	if idle > 0 {
		wait = max(min(wait, idle-seenMargin-age), 0)
	}
	s := c.seen
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.buffered) == 0 {
		s.flushAt, s.overdue = math.MaxInt64, false
		if s.buffered == nil {
			s.buffered = make(map[seenKey]int64)
		}
	}
	s.flushAt = min(s.flushAt, c.Now+wait)
	s.overdue = s.overdue || age+seenMargin >= shortestIdle
	s.buffered[seenKey{c.DBIndex, string(key), string(group), string(consumer)}] = c.Now
}

// latest returns when a consumer was last seen: the later of logged, the time in the replicated state, and the locally buffered time.
func (s *seenTimes) latest(of seenKey, logged int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(logged, s.buffered[of])
}

// seenTime returns when a consumer in the call's database was last seen. A script that is applied from the log gets only the
// replicated time, logged, which is the same on every replica.
func (c *Call) seenTime(key, group []byte, consumer string, logged int64) int64 {
	if c.seen == nil {
		return logged
	}
	return c.seen.latest(seenKey{c.DBIndex, string(key), string(group), consumer}, logged)
}

// due returns when the buffered times should be appended to the log, or 0 if there are none.
func (s *seenTimes) due() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.buffered) == 0:
		return 0
	case len(s.buffered) >= maxSeen:
		return atOnce
	}
	return s.flushAt
}

// isOverdue reports whether the log could show a consumer as idle that has a buffered time.
func (s *seenTimes) isOverdue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.buffered) > 0 && s.overdue
}

// shift adds ms to the buffered times.
func (s *seenTimes) shift(ms int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flushAt += ms
	for k := range s.buffered {
		s.buffered[k] += ms
	}
}

// drain empties the buffer and appends the times to args, for the internal command "seen". Each time uses five arguments: database,
// key, group, consumer and time.
func (s *seenTimes) drain(args [][]byte) [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, t := range s.buffered {
		args = append(args, strconv.AppendInt(nil, int64(k.db), 10), []byte(k.key), []byte(k.group), []byte(k.consumer),
			strconv.AppendInt(nil, t, 10))
	}
	s.buffered = nil
	return args
}

// applySeen applies the internal command "seen", which updates the times at which consumers were last seen. It skips keys, groups and
// consumers that no longer exist.
func applySeen(m *Machine, args [][]byte) {
	if !m.silent {
		m.timers.readsLoggedAt = m.time
	}
	for ; len(args) >= 5; args = args[5:] {
		db, err1 := strconv.Atoi(string(args[0]))
		t, err2 := strconv.ParseInt(string(args[4]), 10, 64)
		if err1 != nil || err2 != nil {
			continue
		}
		if m.level >= feature.ClockStep {
			t = min(t, m.time) // the time may have been read before a clock step
		}
		k := m.state.DB(db).GetForWrite(args[1], m.time)
		if k == nil {
			continue
		}
		s, err := k.StreamForWrite()
		if err != nil || s.Group(args[2]) == nil {
			continue
		}
		g := s.GroupForWrite(args[2])
		if id, ok := g.Consumer(args[3]); ok && g.SeenTime(id) < t {
			g.Touch(id, t)
		}
	}
}

// SeenTime returns when a consumer was last seen. logged is the time in the replicated state.
func (v *View) SeenTime(db int, key, group, consumer string, logged int64) int64 {
	return v.m.seen.latest(seenKey{db, key, group, consumer}, logged)
}

// Polled returns the streams and topics whose consumers were seen later than the state shows.
func (v *View) Polled() map[stats.StreamName]bool {
	s := &v.m.seen
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[stats.StreamName]bool{}
	for of := range s.buffered {
		all[stats.StreamName{Database: of.db, Name: topic.NameOf(of.key)}] = true
	}
	return all
}
