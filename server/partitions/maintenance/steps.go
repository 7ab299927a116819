package maintenance

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
)

// Steps paces the maintenance of one partition. Next is called like Machine.Maintenance, by one
// goroutine, and Ran like Machine.Apply, so they never run concurrently.
type Steps struct {
	machine *commands.Machine
	pacer   *pacer.Pacer
	now     func() time.Time

	expiry, streams stride
	proposed        time.Time     // when Next returned the step that is in flight, or zero
	yieldsUntil     time.Time     // see maxYield
	backlog         time.Duration // of the steps that have left a backlog since the last pause was set
}

// Under a light load, a pause follows a step that leaves work that is due. Without it every command of a
// client would wait for a step. It stops growing with the steps, so they still catch up.
const (
	yieldFactor = 4 // times the step's duration
	maxYield    = time.Millisecond
)

// NewSteps returns the Steps of a machine. The pacer may be nil.
func NewSteps(m *commands.Machine, p *pacer.Pacer, now func() time.Time) *Steps {
	return &Steps{machine: m, pacer: p, now: now}
}

// Next returns the leader's next internal command at a time of the partition's clock, or nil if none is due yet.
func (s *Steps) Next(timeMs int64) [][]byte {
	load, now := s.pacer.Load(), s.now()
	if load == pacer.Light && now.Before(s.yieldsUntil) {
		return nil
	}
	// The pause follows the next step, but is for the previous one, whose duration is known.
	rest := s.pacer.Step(pacer.Backlogs, s.backlog)
	s.backlog = 0
	s.machine.Pace(s.streams.next(load, now), (rest + time.Millisecond - 1).Milliseconds())
	s.machine.PaceExpiry(s.expiry.next(load, now))
	args := s.machine.Maintenance(timeMs)
	if args != nil {
		s.proposed = now
	}
	return args
}

// Ran records that the machine has applied an internal command that this node has proposed.
func (s *Steps) Ran(args [][]byte, took time.Duration) {
	if !commands.IsMaintenance(args) {
		return
	}
	left := s.machine.Leftover()
	if left.Backlog {
		s.backlog += took
	} else {
		s.pacer.Count(pacer.Timers, took)
	}
	if s.proposed.IsZero() { // the command is not from Next
		return
	}
	now := s.now()
	ran := step{ended: now, took: took, waited: now.Sub(s.proposed) - took, leftWork: left.Due}
	s.proposed = time.Time{}
	if left.Due {
		s.yieldsUntil = now.Add(min(yieldFactor*took, maxYield))
	}
	switch {
	case commands.MaintainsStreams(args):
		s.streams.record(ran, s.pacer.Load())
	case string(args[0]) == commands.InternalExpire:
		s.expiry.record(ran, s.pacer.Load())
	}
}
