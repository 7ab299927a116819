package web_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web"
)

// Measures the page of 1000 streams with one group each, excluding the collection of statistics.
func BenchmarkMetrics(b *testing.B) {
	var node stats.Node
	for i := range 1000 {
		node.Streams.Shown = append(node.Streams.Shown, stats.Stream{
			Name: fmt.Sprint("stream:", i), Length: 7, Last: 1_800_000_000_000, Groups: 1,
			Shown: []stats.Group{{Name: "crew", Behind: time.Second, Consumers: 1, Shown: []stats.Consumer{{Name: "ann", Pending: 1, Idle: time.Second}}}},
		})
	}
	for b.Loop() {
		web.Metrics(&node, overview.Faults{})
	}
}
