package commands

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
)

// A step of the partition's clock preserves durations, such as leases, and points in time, such as deadlines. docs/run/cluster.md
// lists every stored time. A new one must be added there, and converted here.

// CronHorizon returns the argument for a StepClock that is applied by the given time: the next occurrence of each cron rule after
// it. A schedule that is due even later has not begun, because of its FROM.
func (v *View) CronHorizon(latest int64) []byte {
	r := cronResolver{now: latest}
	for db := range v.state.Databases() {
		v.state.DB(db).Each(func(k *keyspace.Key) bool {
			if k.Kind() != keyspace.StreamKind || k.IdleStream() != nil {
				return true
			}
			for _, e := range recurringEntries(streamOf(k)) {
				if e.Cron != nil {
					r.resolve(*e.Cron)
				}
			}
			return true
		})
	}
	return r.encoded
}

// StepClock changes the time of the current log entry by ms, and converts the state to the new time. It is called like
// ApplyInternal.
func (m *Machine) StepClock(r Request, ordinal uint32, ms int64, cronHorizon []byte) {
	m.beginCommand(ordinal)
	m.effects.Emitted = nil
	step := clockStep{from: m.time, to: m.time + ms}
	step.horizon, _ = decodeCronTimes(cronHorizon)    // without it, all rules are evaluated again
	m.state.ExpireDue(m.time, math.MaxInt, m.expired) // otherwise a step back would revive them
	for _, name := range m.state.TimedStreams() {
		s, _ := m.state.DB(name.DB).GetForWrite([]byte(name.Name), m.time).StreamForWrite()
		step.convert(s)
	}
	m.time = step.to
	m.state.SetEntry(m.level, m.time)
	m.leaderSince = max(m.leaderSince+ms, 0)
	m.warned, m.warnedCron, m.timers.copiedAt = 0, 0, 0
	m.seen.shift(ms)
	m.effects.All = true
	m.state.End(m.time + retainEvery)
	r.returnEffects(m.effects.Emitted)
}

// clockStep converts streams from one time to another, both in Unix ms.
type clockStep struct {
	from, to int64
	horizon  cronTimes
}

func (c clockStep) convert(s *keyspace.StreamValue) {
	by := c.to - c.from
	s.ShiftTimes(by, c.to)
	for _, group := range groupsWithTimeouts(s) {
		convertRoster(s, group, func(ms int64) int64 { return max(ms+by, 1) })
	}
	if by > 0 {
		return // an overdue schedule fires once and continues from the new time, as after an outage
	}
	for _, e := range recurringEntries(s) {
		s.Schedule(c.rewound(e))
	}
}

// rewound returns a recurring entry that is due at its first occurrence after a step back. One that has not begun keeps its start.
func (c clockStep) rewound(e *scheduled.Entry) *scheduled.Entry {
	switch {
	case e.At <= c.to, !c.hasBegun(e):
		return e
	case e.Cron != nil:
		return e.Unresolved(c.to, c.to)
	}
	next := *e
	next.At -= (e.At - c.to - 1) / e.Every * e.Every
	return &next
}

func (c clockStep) hasBegun(e *scheduled.Entry) bool {
	if e.Cron == nil {
		return e.At-c.from <= e.Every
	}
	next := c.horizon[*e.Cron]
	return next == 0 || e.Cron.Since != 0 || e.At <= next
}

func recurringEntries(s *keyspace.StreamValue) (all []*scheduled.Entry) {
	s.Scheduled().Ascend(math.MinInt64, "", func(e *scheduled.Entry) bool {
		if e.Cron != nil || e.Every > 0 {
			all = append(all, e)
		}
		return true
	})
	return all
}
