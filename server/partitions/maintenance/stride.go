package maintenance

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
)

// forLoad has the length of a first step, and the lowest target for the duration of later ones.
var forLoad = [...]struct {
	first  commands.StepLength
	target time.Duration
}{
	pacer.Idle:  {commands.NormalSteps, 4 * time.Millisecond},
	pacer.Light: {commands.ShortSteps, 300 * time.Microsecond},
	pacer.Heavy: {commands.NormalSteps, 2 * time.Millisecond},
}

const (
	// The target grows by its first value in each growEvery for which work is left.
	growEvery = 2 * time.Second
	// forgetAfter is the time without a step after which the next one is a first step again.
	forgetAfter = 5 * time.Second
)

// step is the measurement of a step.
type step struct {
	ended    time.Time
	took     time.Duration // in apply, which blocks the partition
	waited   time.Duration // for cold entries, the log and earlier entries
	leftWork bool          // that is due already
}

// stride is the length of one kind of steps.
type stride struct {
	length      float64 // a StepLength, but small changes add up; 0 for the first length
	lastEnded   time.Time
	behindSince time.Time // since when every step has left work, or zero
}

func (s *stride) next(load pacer.Load, now time.Time) commands.StepLength {
	if now.Sub(s.lastEnded) >= forgetAfter {
		*s = stride{}
	}
	if s.length == 0 {
		return forLoad[load].first
	}
	return commands.StepLength(s.length)
}

func (s *stride) record(ran step, load pacer.Load) {
	first := float64(forLoad[load].first)
	if s.length == 0 {
		s.length = first
	}
	s.lastEnded = ran.ended
	if !ran.leftWork {
		s.behindSince = time.Time{}
		s.length /= 2
		if s.length <= first {
			s.length = 0
		}
		return
	}
	if s.behindSince.IsZero() {
		s.behindSince = ran.ended
	}
	target := max(forLoad[load].target, ran.waited/2).Seconds()
	target *= 1 + ran.ended.Sub(s.behindSince).Seconds()/growEvery.Seconds()
	factor := min(max(target/ran.took.Seconds(), 0.5), 2)
	s.length = min(max(s.length*factor, float64(commands.ShortestSteps)), float64(commands.LongestSteps))
}
