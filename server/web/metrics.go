package web

import (
	"cmp"
	"log/slog"
	"math"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

const all = stats.OfServer | stats.OfProcess | stats.OfCPU | stats.OfClients | stats.OfPubSub | stats.OfTracking | stats.OfTraffic |
	stats.OfCommands | stats.OfErrors | stats.OfMemory | stats.OfLog | stats.OfSnapshots | stats.OfBackups | stats.OfArchive | stats.OfPacks | stats.OfPartitions | stats.OfDatabases |
	stats.OfStreams | stats.OfCluster | stats.OfWrites

// warnEvery is the minimum interval between warnings about omitted streams.
const warnEvery = time.Hour

// metrics serves all metrics of the node in the Prometheus text format. It collects them per request, so they cost nothing unless the
// node is scraped. Requests are serialized, so that concurrent scrapes do not slow down the node's clients.
func metrics(node Node, logger *slog.Logger) http.Handler {
	var mu sync.Mutex
	var warned time.Time
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		f := *node.Stats(all)
		f.Streams = readable(f.Streams, mayRead(node, r))
		if f.Streams.Unreadable > 0 && time.Since(warned) > warnEvery {
			warned = time.Now()
			user, _, _ := r.BasicAuth()
			logger.Warn("/metrics omits streams: the scraping user has no permission to read them", "code", "http-metrics-incomplete",
				"user", cmp.Or(user, "default"), "streams", f.Streams.Unreadable, "missing-right", "%R~*")
		}
		p := Metrics(&f, node.Faults())
		mu.Unlock()
		w.Header().Set("Content-Type", stats.ExpositionType)
		_, _ = w.Write(p) // fails if the client has disconnected
	})
}

// readable omits the streams that a user may not read. Permission to run INFO must not reveal the names of these streams, or of their
// groups and consumers.
func readable(s stats.Streams, mayRead func(key string) bool) stats.Streams {
	shown := make([]stats.Stream, 0, len(s.Shown))
	for i := range s.Shown {
		if mayRead(s.Shown[i].Name) {
			shown = append(shown, s.Shown[i])
		}
	}
	unreadable := len(s.Shown) - len(shown)
	return stats.Streams{Shown: shown, NotShown: s.NotShown + unreadable, Unreadable: unreadable}
}

// page accumulates the text of /metrics.
type page struct{ stats.Exposition }

// Metrics renders the /metrics page from a node's statistics.
func Metrics(f *stats.Node, faults overview.Faults) []byte {
	var p page
	p.node(f, faults)
	p.streams(&f.Streams)
	return p.Exposition
}

// Metric types.
const (
	gauge   = "gauge"
	counter = "counter"
)

// metric describes a metric of every T, such as a command or a stream.
type metric[T any] struct {
	name, help, kind string
	value            func(*T) float64 // NaN if unknown; the sample is then omitted
}

// labeled is one T with its labels.
type labeled[T any] struct {
	labels string
	stats  *T
}

func withLabels[T any](of []T, labels func(*T) string) []labeled[T] {
	all := make([]labeled[T], len(of))
	for i := range of {
		all[i] = labeled[T]{labels(&of[i]), &of[i]}
	}
	return all
}

// writeMetrics writes the metrics of all values. The samples of each metric are grouped, as the format requires.
func writeMetrics[T any](p *page, metrics []metric[T], values []labeled[T]) {
	if len(values) == 0 {
		return
	}
	for i := range metrics {
		m := &metrics[i]
		p.Begin(m.name, m.help, m.kind)
		for _, t := range values {
			if value := m.value(t.stats); !math.IsNaN(value) {
				p.Sample(m.name, t.labels, value)
			}
		}
		runtime.Gosched() // rendering a long page must not delay clients
	}
}

// histogram writes a histogram of durations.
func (p *page) histogram(name, help string, h *stats.Histogram) {
	p.Begin(name, help, "histogram")
	for i, bound := range stats.Bounds {
		p.Sample(name+"_bucket", labels("le", strconv.FormatFloat(bound.Seconds(), 'g', -1, 64)), float64(h.UpTo[i]))
	}
	p.Sample(name+"_bucket", labels("le", "+Inf"), float64(h.Calls))
	p.Sample(name+"_sum", "", h.Total.Seconds())
	p.Sample(name+"_count", "", float64(h.Calls))
}
