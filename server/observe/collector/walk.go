package collector

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// walkRest is how long the result of a query of the streams is cached, as a multiple of its duration. It takes
// half a second if 100,000 streams have changed, and open console pages poll every two seconds.
const walkRest = 10

// walk caches the part of the overview report that describes the streams.
type walk struct {
	report overview.Report
	made   time.Time
	took   time.Duration
}

// renew queries the streams, unless the cached result is still fresh.
func (w *walk) renew(s *Streams) overview.Report {
	if time.Since(w.made) < walkRest*w.took {
		return w.report
	}
	began := time.Now()
	report, err := s.streams(stats.StreamOptions{Most: overviewStreams}, true) // err is not shown, because the report already lists partitions without a leader
	if err != nil {
		began = time.Now() // do not count the wait for an unresponsive node, which would prolong the caching
	}
	*w = walk{report: report, made: time.Now(), took: time.Since(began)}
	return report
}
