package partitions

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
)

var stepLengths = map[pacer.Load]commands.StepLength{
	pacer.Idle: commands.LongSteps, pacer.Light: commands.ShortSteps, pacer.Heavy: commands.NormalSteps,
}

// pace asks the pacer about the step of maintenance that the leader is about to propose. The pause follows
// that step, but is for the previous one, whose duration is known.
func (s *stateMachine) pace() {
	p := s.set.o.Disk.Pacer
	rest := p.Step(pacer.Backlogs, time.Duration(s.backlogStep.Swap(0)))
	s.Commands.Pace(stepLengths[p.Load()], (rest + time.Millisecond - 1).Milliseconds())
}

// ranInternal records the duration of an internal command that this node has proposed.
func (s *stateMachine) ranInternal(args [][]byte, took time.Duration) {
	switch {
	case s.Commands.LeftBacklog():
		s.backlogStep.Add(int64(took))
	case commands.IsMaintenance(args):
		s.set.o.Disk.Pacer.Count(pacer.Timers, took)
	}
	if string(args[0]) == commands.InternalExpire {
		s.diagnostics.RecordExpiry(took)
	}
}
