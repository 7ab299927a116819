package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
)

// A partition has one maintenance command in flight at a time. Its timers take turns, so that a
// steady load on one does not starve another.

// timer is a source of maintenance commands.
type timer uint8

const (
	streamsTimer timer = iota
	expiryTimer
)

// timers is what the leader needs to choose the next command. It is not part of the replicated state.
type timers struct {
	expirySteps, streamSteps StepLength // see Pace

	last timer // which ran last; the other one is next if both are due
	// readsLoggedAt is when this node's buffered reads were logged, or 0 if a timer has run since.
	readsLoggedAt int64
	copiedAt      int64 // when the last step that releases many copies was proposed; see awaitsPacking
}

func (t *timers) ran(which timer) { t.last, t.readsLoggedAt = which, 0 }

// Maintenance returns the internal maintenance command that is due, or nil.
func (m *Machine) Maintenance(now int64) [][]byte { return m.allowed(m.due(now)) }

// IsMaintenance reports whether Maintenance can return an internal command.
func IsMaintenance(args [][]byte) bool {
	return MaintainsStreams(args) || slices.Contains([]string{InternalExpire, internalSeen, internalScarce}, string(args[0]))
}

// MaintainsStreams reports whether an internal command is a step of the maintenance of streams.
func MaintainsStreams(args [][]byte) bool {
	return slices.Contains([]string{internalCron, "tend", "forget"}, string(args[0]))
}

func (m *Machine) due(now int64) [][]byte {
	which, at := m.nextTimer(now)
	if at == 0 {
		return m.FlushSeen(now)
	}
	// Reads go first, or a consumer that polls would count as idle. But a timer waits only once for them.
	if hasWaited := at <= m.timers.readsLoggedAt; !hasWaited && m.readsGoFirst(now) {
		return m.seenCommand()
	}
	if which == expiryTimer {
		return m.expireCommand()
	}
	if change := m.scarcityChange(); change != nil {
		return change
	}
	return m.streamsDue(now)
}

// readsGoFirst reports whether the buffered reads are due, or a stream that is due may check for idleness
// under a limit that was set after a read.
func (m *Machine) readsGoFirst(now int64) (first bool) {
	if due := m.seen.due(); due != 0 && due <= now {
		return true
	}
	if !m.seen.isOverdue() {
		return false
	}
	m.state.Overdue(now, max(maxStreams(m.timers.streamSteps), maxCronStreams), func(db int, name string) {
		k, _ := m.state.DB(db).Get([]byte(name), now)
		if s := streamOf(k); s != nil && !first {
			s.EachGroup(func(_ string, g *groups.Group) bool {
				first = g.Policy().LongestAway() > 0
				return !first
			})
		}
	})
	return first
}

// nextTimer returns the timer whose turn it is, and since when it is due. The time is 0 if none is due.
func (m *Machine) nextTimer(now int64) (which timer, at int64) {
	isDue := func(at int64) bool { return at != 0 && at <= now }
	expiry, streams := m.nextExpiry(), m.nextForStreams()
	switch {
	case isDue(expiry) && (!isDue(streams) || m.timers.last == streamsTimer):
		return expiryTimer, expiry
	case isDue(streams):
		return streamsTimer, streams
	}
	return 0, 0
}

// FlushSeen returns the internal command that replicates the buffered times at which consumers were last seen, or nil if it is not due
// yet.
func (m *Machine) FlushSeen(now int64) [][]byte {
	if due := m.seen.due(); due != 0 && due <= now {
		return m.seenCommand()
	}
	return nil
}

func (m *Machine) seenCommand() [][]byte { return m.seen.drain([][]byte{[]byte(internalSeen)}) }

// NextFlushSeen returns when FlushSeen will next return a command, in Unix ms, or 0 for never.
func (m *Machine) NextFlushSeen() int64 { return m.seen.due() }

// NextMaintenance returns when the next maintenance command is due, in Unix ms, or 0 for never.
func (m *Machine) NextMaintenance() (next int64) {
	for _, at := range [...]int64{m.seen.due(), m.nextExpiry(), m.nextForStreams()} {
		if at != 0 && (next == 0 || at < next) {
			next = at
		}
	}
	return next
}

// SetActiveExpire sets whether expired keys are deleted even if no command looks them up. It may be called at any time.
func (m *Machine) SetActiveExpire(on bool) { m.lazy.Store(!on) }

// nextExpiry is like NextMaintenance for the expiry of keys.
func (m *Machine) nextExpiry() int64 {
	if m.lazy.Load() {
		return 0
	}
	at, _ := m.state.NextDeadline()
	return at
}

// nextForStreams is like NextMaintenance for the maintenance of streams.
func (m *Machine) nextForStreams() int64 {
	if m.upgradesGroups() || m.scarcityIsDue() || m.state.AwaitsEntryAt(m.level) {
		return atOnce
	}
	at, _ := m.state.NextMaintenance()
	return at
}
