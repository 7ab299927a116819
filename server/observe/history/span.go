package history

import "time"

// Span is a time range divided into steps of equal length.
type Span struct {
	From  time.Time
	Every time.Duration // at least a minute
	Steps int
}

func (s Span) end() time.Time { return s.From.Add(time.Duration(s.Steps) * s.Every) }

func (s Span) middle(step int) time.Time {
	return s.From.Add(time.Duration(step)*s.Every + s.Every/2)
}

// steps returns the range [first, last) of the steps that a row belongs to. A row no longer than a step belongs to the step that
// contains the row's midpoint, so contiguous rows yield contiguous steps. A longer row belongs to every step whose midpoint it
// contains.
func (s Span) steps(begin time.Time, width time.Duration) (first, last int) {
	if width > s.Every {
		return s.before(begin), s.before(begin.Add(width))
	}
	at := s.at(begin.Add(width / 2))
	return max(at, 0), min(at+1, s.Steps)
}

// before returns the number of steps whose midpoint is before t.
func (s Span) before(t time.Time) int {
	if !t.Before(s.end()) {
		return s.Steps
	}
	return int(max(t.Sub(s.From)-s.Every/2+s.Every-1, 0) / s.Every)
}

// at returns the index of the step that contains t. The index is out of range if t is outside the span.
func (s Span) at(t time.Time) int {
	d := t.Sub(s.From)
	if d < 0 {
		return -1
	}
	return int(min(d/s.Every, time.Duration(s.Steps)))
}

// sum aggregates the values of one step.
type sum struct {
	low, total, high float64
	count            int
}

func (s *sum) add(c cell) {
	low, high := c.low.float(), c.high.float()
	if s.count == 0 || low < s.low {
		s.low = low
	}
	s.high = max(s.high, high)
	s.total += c.mean.float()
	s.count++
}

func (s *sum) mean() float64 { return s.total / float64(max(s.count, 1)) }
