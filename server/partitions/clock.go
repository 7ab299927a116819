package partitions

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// ReadClock is like Now. It also returns how often that clock has been stepped: times are ordered only between two steps.
func (s *Set) ReadClock() (now time.Time, steps uint32) {
	pt := s.All()[0]
	pt.Inspect(func(_ replication.StateMachine, ms int64) {
		now = time.UnixMilli(ms).UTC()
		_, steps = pt.ReadClock()
	})
	return now, steps
}

// StepClock logs a step of the partition's clock, and blocks until it is applied.
func (pt *Partition) StepClock(ctx context.Context, step replication.ClockStep) error {
	if step.By < 0 {
		step.Note = pt.Commands().CronHorizon(step.From + replication.ClockStepWithin)
	}
	return pt.Propose(ctx, step.Request())
}

// StepClock implements replication.Stepping.
func (s *stateMachine) StepClock(r *replication.Request, ordinal uint32, ms int64, note []byte) {
	s.Machine.StepClock(r, ordinal, ms, note)
	s.laps.Lap() // the next command's time must not include the step
	s.invalidate(r)
}
