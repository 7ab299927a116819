package diagnostics

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
)

// maxLatencySamples is the number of samples kept per event.
const maxLatencySamples = 160

// Latency event names, as in Redis.
const (
	command     = "command"
	fastCommand = "fast-command" // a command with the flag Fast
	expire      = "expire-cycle"
	logWrite    = "aof-write"
	logSync     = "aof-fsync-always"
)

// Latencies records the events that exceeded latency-monitor-threshold. The per-command histograms are kept by resp.Server instead.
// The methods of Latencies may be called from any goroutine.
type Latencies struct {
	threshold atomic.Int64                            // 0 disables recording
	tracks    atomic.Bool                             // latency-tracking is on, so histograms are reported
	histogram func(*commands.Command) *resp.Histogram // returns a command's latency histogram

	// mu guards the fields below.
	mu     sync.Mutex
	events map[string]*commands.LatencyEvent
}

var _ commands.Latencies = (*Latencies)(nil)

func (l *Latencies) configure(c *config.Config) {
	// The threshold must fit in a Duration, whose maximum is 292 years.
	l.threshold.Store(min(c.LatencyMonitorThreshold, math.MaxInt64/int64(time.Millisecond)) * int64(time.Millisecond))
	l.tracks.Store(c.LatencyTracking)
}

// recordCommand records a command if it exceeded the threshold.
func (l *Latencies) recordCommand(c *commands.Command, took time.Duration) {
	if !l.exceedsThreshold(took) {
		return
	}
	event := command
	if c.Flags&commands.Fast != 0 {
		event = fastCommand
	}
	l.record(event, took)
}

func (l *Latencies) exceedsThreshold(took time.Duration) bool {
	threshold := l.threshold.Load()
	return threshold > 0 && int64(took) >= threshold
}

// record records an event if it exceeded the threshold. Only the longest sample per second is kept.
func (l *Latencies) record(event string, took time.Duration) {
	if !l.exceedsThreshold(took) {
		return
	}
	ms := took.Milliseconds()
	now := time.Now().Unix()
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[event]
	if e == nil {
		e = &commands.LatencyEvent{Name: event}
		l.events[event] = e
	}
	e.Max = max(e.Max, ms)
	if n := len(e.Samples); n > 0 && e.Samples[n-1].At == now {
		e.Samples[n-1].Ms = max(e.Samples[n-1].Ms, ms)
		return
	}
	if len(e.Samples) == maxLatencySamples {
		e.Samples = slices.Delete(e.Samples, 0, 1)
	}
	e.Samples = append(e.Samples, commands.LatencySample{At: now, Ms: ms})
}

// Monitored implements commands.Latencies.
func (l *Latencies) Monitored() bool { return l.threshold.Load() > 0 }

// Events implements commands.Latencies.
func (l *Latencies) Events() []commands.LatencyEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]commands.LatencyEvent, 0, len(l.events))
	for _, name := range slices.Sorted(maps.Keys(l.events)) {
		e := *l.events[name]
		e.Samples = slices.Clone(e.Samples)
		list = append(list, e)
	}
	return list
}

// ResetEvents implements commands.Latencies.
func (l *Latencies) ResetEvents(names []string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(names) == 0 {
		n = len(l.events)
		clear(l.events)
	}
	for _, name := range names {
		if l.events[name] != nil {
			delete(l.events, name)
			n++
		}
	}
	return n
}

// Histogram implements commands.Latencies.
func (l *Latencies) Histogram(c *commands.Command) (h commands.LatencyHistogram, called bool) {
	histogram := l.histogram(c)
	if histogram == nil || !l.tracks.Load() {
		return h, false
	}
	h.Steps = histogram.Distribution()
	if n := len(h.Steps); n > 0 {
		h.Calls = h.Steps[n-1].Count
	}
	return h, h.Calls > 0
}
