package collector

import (
	"bytes"
	"os"
	"runtime"
	"runtime/metrics"
	"strconv"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/stats"
)

// systemName returns the operating system, its kernel version if available, and the architecture.
var systemName = sync.OnceValue(func() string {
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return runtime.GOOS + " " + runtime.GOARCH
	}
	return "Linux " + string(bytes.TrimSpace(release)) + " " + runtime.GOARCH
})

func processStats(p *pacer.Pacer) stats.Process {
	exe, _ := os.Executable()
	process := stats.Process{ID: os.Getpid(), Executable: exe, GoVersion: runtime.Version(), System: systemName(), WordBits: strconv.IntSize,
		Goroutines: runtime.NumGoroutine(), Scheduling: schedulingLatency()}
	for _, u := range p.Usage() {
		process.Background = append(process.Background, stats.BackgroundJob{Name: u.Job.String(), Worked: u.Worked, Rested: u.Rested})
	}
	return process
}

// schedulingLatency converts the runtime's histogram. Each of its buckets counts with its lower bound.
func schedulingLatency() (h stats.Histogram) {
	samples := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(samples)
	from := samples[0].Value.Float64Histogram()
	for i, count := range from.Counts {
		latency := time.Duration(max(from.Buckets[i], 0) * float64(time.Second))
		h.Calls += count
		h.Total += time.Duration(count) * latency
		for k, bound := range stats.Bounds {
			if latency < bound {
				h.UpTo[k] += count
			}
		}
	}
	return h
}
