package resp

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
)

// Histogram buckets are log-linear: each power of two of nanoseconds is divided into stepsPerPower buckets, so the relative width of a
// bucket is at most 3 %.
const (
	stepBits      = 5
	stepsPerPower = 1 << stepBits
	buckets       = (64 - stepBits) * stepsPerPower
)

// Histogram is a latency histogram. It is safe for concurrent use.
type Histogram struct {
	counts [buckets]atomic.Uint64
	total  atomic.Int64 // sum of all durations
}

// bucketOf returns the bucket of a duration, which is determined by its highest stepBits+1 bits.
func bucketOf(d time.Duration) int {
	n := uint64(max(d, 0))
	if n < stepsPerPower {
		return int(n)
	}
	power := bits.Len64(n) - 1 - stepBits
	return power*stepsPerPower + int(n>>power)
}

// upper returns the largest duration in a bucket.
func upper(bucket int) time.Duration {
	if bucket < stepsPerPower {
		return time.Duration(bucket)
	}
	power := bucket/stepsPerPower - 1
	return time.Duration((uint64(bucket%stepsPerPower+stepsPerPower)+1)<<power - 1)
}

// Add records a duration.
func (h *Histogram) Add(d time.Duration) {
	h.counts[bucketOf(d)].Add(1)
	h.total.Add(int64(d))
}

// Extend adds d to the total without counting another call.
func (h *Histogram) Extend(d time.Duration) { h.total.Add(int64(d)) }

// Calls returns the number of recorded durations.
func (h *Histogram) Calls() (n uint64) {
	for i := range h.counts {
		n += h.counts[i].Load()
	}
	return n
}

// Percentile returns the duration that the given percentage of calls did not exceed.
func (h *Histogram) Percentile(percent float64) time.Duration {
	wanted := max(uint64(float64(h.Calls())*percent/100+0.5), 1)
	n := uint64(0)
	for i := range h.counts {
		n += h.counts[i].Load()
		if n >= wanted {
			return upper(i)
		}
	}
	return 0
}

// firstStep is the first upper bound in Distribution. Each further bound is twice the previous one.
const firstStep = 1024 * time.Nanosecond

// Distribution returns the cumulative distribution, omitting empty steps.
func (h *Histogram) Distribution() []commands.LatencyStep {
	var steps []commands.LatencyStep
	n, last := uint64(0), uint64(0)
	for i, bound := 0, firstStep; i < buckets && bound > 0; bound *= 2 {
		for ; i < buckets && i <= bucketOf(bound); i++ {
			n += h.counts[i].Load()
		}
		if n > last {
			steps = append(steps, commands.LatencyStep{Most: bound, Count: n})
			last = n
		}
	}
	return steps
}

// Stats converts the histogram to the coarser buckets (stats.Bounds) that are used for monitoring.
func (h *Histogram) Stats() (f stats.Histogram) {
	i := 0
	for bound, limit := range stats.Bounds {
		for ; i <= bucketOf(limit); i++ {
			f.Calls += h.counts[i].Load()
		}
		f.UpTo[bound] = f.Calls
	}
	for ; i < buckets; i++ {
		f.Calls += h.counts[i].Load()
	}
	f.Total = h.Total()
	return f
}

// Total returns the sum of all durations.
func (h *Histogram) Total() time.Duration { return time.Duration(h.total.Load()) }

// merge adds the counts of other to h.
func (h *Histogram) merge(other *Histogram) {
	for i := range other.counts {
		if n := other.counts[i].Load(); n > 0 {
			h.counts[i].Add(n)
		}
	}
	h.total.Add(other.total.Load())
}
