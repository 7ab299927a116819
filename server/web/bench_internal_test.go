package web

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

type benchNode struct {
	Node
	f stats.Node
}

func (b *benchNode) Stats(stats.Kinds) *stats.Node { return &b.f }
func (b *benchNode) IsHost(string) bool            { return true }
func (b *benchNode) MayRead(string, string) func(string) bool {
	return func(string) bool { return true }
}

// Measures a scrape of 1000 streams with one group each, excluding the collection of statistics.
func BenchmarkMetrics(b *testing.B) {
	node := &benchNode{}
	for i := range 1000 {
		node.f.Streams.Shown = append(node.f.Streams.Shown, stats.Stream{
			Name: fmt.Sprint("stream:", i), Length: 7, Last: 1_800_000_000_000, Groups: 1,
			Shown: []stats.Group{{Name: "crew", Behind: time.Second, Consumers: 1, Shown: []stats.Consumer{{Name: "ann", Pending: 1, Idle: time.Second}}}},
		})
	}
	page := metrics(node, slog.New(slog.DiscardHandler))
	r := httptest.NewRequest("GET", "/metrics", nil)
	for b.Loop() {
		w := httptest.NewRecorder()
		page.ServeHTTP(w, r)
		if w.Code != 200 {
			b.Fatal(w.Body)
		}
	}
}
