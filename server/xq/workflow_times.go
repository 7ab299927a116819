package xq

import (
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Interval is a time span in Unix ms. The zero value means that it does not apply, or is not known.
type Interval struct{ From, To int64 }

// Millis returns the length.
func (i Interval) Millis() int64 { return i.To - i.From }

// String formats the length, or returns "" for the zero value.
func (i Interval) String() string {
	if i == (Interval{}) {
		return ""
	}
	return display.Short(max(float64(i.Millis()), 0.5) / 1000) // 0 reads "< 1 ms"
}

// Times returns when a step has waited for its last attempt, which includes earlier attempts and
// their backoff, and when that attempt ran. An interval that has not ended lasts until now.
func (s Step) Times(now int64) (waited, ran Interval) {
	switch {
	case s.State == xqreply.JobWaiting, s.State == xqreply.JobRetrying:
		return between(s.Released, now), Interval{}
	case s.State == xqreply.JobCancelled && s.Started == 0 && !s.LacksRecord():
		return between(s.Released, s.Finished), Interval{}
	case s.State == xqreply.JobRunning, s.State == xqreply.StepCancelling:
		return between(s.Released, s.Started), between(s.Started, now)
	}
	return between(s.Released, s.Started), between(s.Started, s.Finished)
}

// LacksRecord reports whether a step has finished, and the history does not have its attempts.
func (s Step) LacksRecord() bool { return s.Finished != 0 && s.Attempts == nil }

func between(from, to int64) Interval {
	if from == 0 || to == 0 {
		return Interval{}
	}
	return Interval{from, max(from, to)}
}

// Lifetime returns the time from the creation of a workflow until its end, or until now.
func Lifetime(w xqreply.Workflow, now int64) Interval {
	if w.Ended() {
		return between(w.Created, w.Finished)
	}
	return between(w.Created, now)
}
