package plot

import (
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// step is the aggregate of the steps [from, to) of a series, drawn as one point.
type step struct {
	from, to int
	stats.Step
}

// day is the width to which reduce widens buckets of more than a quarter of a day. Otherwise the day-night cycle would cause aliasing.
const day = 24 * time.Hour

// reduce downsamples a series to about limit steps. Buckets are aligned to absolute time, so that the plot does not flicker as time
// advances. Known and unknown steps are never merged.
func reduce(c stats.TimeSeries, limit int) (steps []step) {
	each := max((len(c.Steps)+limit-1)/limit, 1)
	if long := time.Duration(each) * c.Every; long > day/4 && long < day {
		each = int(day / c.Every)
	}
	before := int(c.From.UnixNano() / max(int64(c.Every), 1) % int64(each))
	for i, s := range c.Steps {
		s = sanitize(s)
		if n := len(steps); n > 0 && (before+i)%each != 0 && steps[n-1].Known == s.Known {
			steps[n-1].add(s)
			continue
		}
		steps = append(steps, step{i, i + 1, s})
	}
	return steps
}

// sanitize returns a step that can be drawn, treating NaN and infinity as unknown.
func sanitize(s stats.Step) stats.Step {
	if sum := s.Low + s.Mean + s.High; !s.Known || math.IsNaN(sum) || math.IsInf(sum, 0) {
		return stats.Step{}
	}
	return s
}

// add merges the next step of the series into s.
func (s *step) add(next stats.Step) {
	n := float64(s.to - s.from)
	s.Low, s.High = min(s.Low, next.Low), max(s.High, next.High)
	s.Mean += (next.Mean - s.Mean) / (n + 1)
	s.to++
}

// runs splits steps into alternating runs of known and unknown steps.
func runs(steps []step) (runs [][]step) {
	for first, i := 0, 1; i <= len(steps); i++ {
		if i == len(steps) || steps[i].Known != steps[first].Known {
			runs, first = append(runs, steps[first:i]), i
		}
	}
	return runs
}

// at returns the start time of the step with the given index.
func at(c stats.TimeSeries, number int) time.Time { return c.From.Add(time.Duration(number) * c.Every) }
