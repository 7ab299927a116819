package loadtest

import (
	"math"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/millrace-io/millrace/internal/display"
)

// meter measures the producers or the consumers.
type meter struct {
	mu      sync.Mutex
	micros  *hdrhistogram.Histogram
	last    time.Duration // when the last entry was counted
	longest time.Duration // wait of a client
}

func newMeter() *meter {
	return &meter{micros: hdrhistogram.New(1, (24 * time.Hour).Microseconds(), 3)}
}

func (m *meter) add(now time.Duration, stamps []stamp) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = max(m.last, now)
	for _, s := range stamps {
		_ = m.micros.RecordValue(min((now - s.due).Microseconds(), m.micros.HighestTrackableValue())) // it is in range
	}
}

func (m *meter) waited(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.longest = max(m.longest, d)
}

func (m *meter) longestWait() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.longest
}

func (m *meter) total() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return display.Number(m.micros.TotalCount())
}

// Flow is a rate, and the latency from the time at which each entry was due to be sent.
type Flow struct {
	Entries   int64    `json:"entries"`
	PerSecond float64  `json:"per_second"`
	MBPerSec  float64  `json:"mb_per_second"`
	P50       float64  `json:"p50_ms"`
	P99       float64  `json:"p99_ms"`
	P999      float64  `json:"p999_ms"`
	Max       float64  `json:"max_ms"`
	Histogram []Bucket `json:"histogram"`
}

// Bucket counts the latencies above the previous bucket's.
type Bucket struct {
	UpToMs  float64 `json:"up_to_ms"`
	Entries int64   `json:"entries"`
}

// result must be called after all clients have ended.
func (m *meter) result(o *Options) Flow {
	at := func(percent float64) float64 { return float64(m.micros.ValueAtPercentile(percent)) / 1000 }
	f := Flow{Entries: m.micros.TotalCount(), P50: at(50), P99: at(99), P999: at(99.9), Max: at(100), Histogram: []Bucket{}}
	if f.Entries == 0 {
		return f
	}
	f.PerSecond = float64(f.Entries) / m.last.Seconds()
	if o.Rate > 0 { // the first entry is due at once
		f.PerSecond = min(f.PerSecond, float64(o.Rate))
	}
	f.MBPerSec = f.PerSecond * float64(o.Size) / 1e6
	for _, bar := range m.micros.Distribution() {
		for n := len(f.Histogram); n == 0 || f.Histogram[n-1].UpToMs*1000 < float64(bar.From); n++ {
			f.Histogram = append(f.Histogram, Bucket{UpToMs: bucketBound(n)})
		}
		f.Histogram[len(f.Histogram)-1].Entries += bar.Count
	}
	return f
}

// bucketBound returns 0.1, 0.3, 1, 3 and so on.
func bucketBound(n int) float64 { return float64(1+n%2*2) * math.Pow10(n/2) / 10 }
