package stats

import "time"

// TimeSeries holds the values of a metric over contiguous steps of equal length.
type TimeSeries struct {
	From  time.Time // start of the first step
	Every time.Duration
	Steps []Step
}

// Step holds the minimum, mean and maximum during one step.
type Step struct {
	Low, Mean, High float64
	Known           bool // false if there are no samples, because the node was down or did not exist yet
}

// Annotation is an event that may explain a change in a plot.
type Annotation struct {
	At   time.Time
	Text string
	Bad  bool // it affected clients or data
}
