package bridge

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// Handler serves /metrics for Prometheus, and /readyz and /healthz for supervisors.
func (b *Bridge) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", stats.ExpositionType)
		_, _ = w.Write(b.metrics()) // an error means that the client has disconnected
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		problems := b.problems()
		if len(problems) > 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintln(w, strings.Join(problems, "\n"))
			return
		}
		_, _ = fmt.Fprintln(w, "ready")
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "ok") })
	return mux
}

// problems returns one line for each failing connection and route.
func (b *Bridge) problems() (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.routes) == 0 {
		return []string{"no routes are running"}
	}
	add := func(format string, args ...any) {
		lines = append(lines, strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " "))
	}
	for _, c := range b.connections {
		if err := c.failure(); err != nil {
			add("connection %s is unavailable: %v", c.Name, err)
		}
	}
	for _, r := range b.routes {
		f := r.state.failures()
		if f.source != nil {
			add("route %s cannot receive from %s: %v", r.Name, r.From.Name, f.source)
		}
		if f.target != nil {
			add("route %s cannot publish to %s (pending messages: %d): %v", r.Name, r.To.Name, len(r.state.held()), f.target)
		}
		if f.ack != nil {
			add("route %s cannot acknowledge messages in %s: %v", r.Name, r.From.Name, f.ack)
		}
		if f.deadLetter != nil {
			add("route %s: %s rejected %d dead letters: %v", r.Name, r.From.Name, f.deadLetters, f.deadLetter)
		}
	}
	return lines
}

// routeMetrics are the metrics of each route.
var routeMetrics = []struct {
	name, kind, help string
	value            func(*state) float64
}{
	{"received_total", "counter", "Messages received from the source.", func(s *state) float64 { return float64(s.received.Load()) }},
	{"published_total", "counter", "Messages accepted by the target.", func(s *state) float64 { return float64(s.published.Load()) }},
	{"filtered_total", "counter", "Messages skipped by the route's filter.", func(s *state) float64 { return float64(s.filtered.Load()) }},
	{"retried_total", "counter", "Failed publish attempts that will be retried.", func(s *state) float64 { return float64(s.retried.Load()) }},
	{"dead_total", "counter", "Messages that became dead letters.", func(s *state) float64 { return float64(s.dead.Load()) }},
	{"lag_seconds", "gauge", "Age of the oldest message that the route has received but not finished processing.",
		func(s *state) float64 { return s.lag(time.Now()).Seconds() }},
	{"duration_seconds_sum", "counter", "Total duration of attempts to evaluate and publish a message.",
		func(s *state) float64 { return time.Duration(s.nanoseconds.Load()).Seconds() }},
	{"duration_seconds_count", "counter", "Number of attempts to evaluate and publish a message.",
		func(s *state) float64 { return float64(s.tries.Load()) }},
}

// metrics returns the Prometheus text format. Route names need no escaping.
func (b *Bridge) metrics() (out stats.Exposition) {
	b.mu.Lock()
	running := slices.Clone(b.routes)
	b.mu.Unlock()
	for _, f := range routeMetrics {
		name := "millrace_bridge_" + f.name
		out.Begin(name, f.help, f.kind)
		for _, r := range running {
			out.Sample(name, fmt.Sprintf("route=%q", r.Name), f.value(&r.state))
		}
	}
	return out
}
