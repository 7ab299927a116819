package stats

import "time"

// Bounds are the upper bounds of a Histogram's buckets.
var Bounds = [...]time.Duration{
	100 * time.Microsecond, 200 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second,
}

// Histogram is a cumulative latency histogram.
type Histogram struct {
	UpTo  [len(Bounds)]uint64 // number of calls that took at most the corresponding bound
	Calls uint64
	Total time.Duration
}

// Since returns the difference between h and an earlier copy of it.
func (h *Histogram) Since(before *Histogram) *Histogram {
	d := &Histogram{Calls: h.Calls - min(h.Calls, before.Calls), Total: h.Total - min(h.Total, before.Total)}
	for i := range h.UpTo {
		d.UpTo[i] = h.UpTo[i] - min(h.UpTo[i], before.UpTo[i])
	}
	return d
}

// Quantile returns the given quantile in seconds, or -1 if there were no calls. It interpolates between two of the Bounds.
func (h *Histogram) Quantile(quantile float64) float64 {
	if h.Calls == 0 {
		return -1
	}
	wanted, below, from := quantile*float64(h.Calls), 0.0, 0.0
	for i, bound := range Bounds {
		if n := float64(h.UpTo[i]); n >= wanted {
			return from + (bound.Seconds()-from)*(wanted-below)/max(n-below, 1)
		}
		below, from = float64(h.UpTo[i]), bound.Seconds()
	}
	return from
}
