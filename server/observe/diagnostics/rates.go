package diagnostics

import (
	"context"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	rateEvery   = syncx.Tick
	rateSamples = 13 // as in Redis: the last 1.6 seconds
)

// rates measures traffic rates over the last 1.6 seconds.
type rates struct {
	// mu guards the fields below.
	mu     sync.Mutex
	last   stats.Traffic
	at     time.Time // when last was sampled; zero before the first sample
	ring   [rateSamples]stats.Rates
	next   int
	filled int
}

// run samples the traffic counters until ctx is done.
func (r *rates) run(ctx context.Context, count func() stats.Traffic) {
	for {
		r.add(count(), time.Now())
		select {
		case <-ctx.Done():
			return
		case <-syncx.NextTick(rateEvery):
		}
	}
}

// add records a sample of the counters. A counter that has decreased was reset, so the sample yields no rate.
func (r *rates) add(t stats.Traffic, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	took := now.Sub(r.at).Seconds()
	if !r.at.IsZero() && took > 0 && t.Commands >= r.last.Commands && t.NetIn >= r.last.NetIn && t.NetOut >= r.last.NetOut {
		r.ring[r.next] = stats.Rates{
			Commands: float64(t.Commands-r.last.Commands) / took,
			NetIn:    float64(t.NetIn-r.last.NetIn) / took,
			NetOut:   float64(t.NetOut-r.last.NetOut) / took,
			Rounds:   float64(t.Rounds-min(t.Rounds, r.last.Rounds)) / took,
		}
		r.next = (r.next + 1) % rateSamples
		r.filled = min(r.filled+1, rateSamples)
	}
	r.last, r.at = t, now
}

// mean returns the mean of the recent samples.
func (r *rates) mean() (mean stats.Rates) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.ring[:r.filled] {
		mean.Commands += s.Commands / float64(r.filled)
		mean.NetIn += s.NetIn / float64(r.filled)
		mean.NetOut += s.NetOut / float64(r.filled)
		mean.Rounds += s.Rounds / float64(r.filled)
	}
	return mean
}
