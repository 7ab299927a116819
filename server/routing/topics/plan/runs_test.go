package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

func TestOnlyFastProducersGetRuns(t *testing.T) {
	const shards = 64
	for _, row := range []struct {
		name       string
		bursts, n  int
		gap, pause time.Duration
		runs       bool
	}{
		{"a steady producer", 1, 50_000, time.Millisecond, 0, false},
		{"small pipelines", 50, 1000, 0, time.Second, false},
		{"a fast producer", 1, 50_000, 100 * time.Microsecond, 0, true},
		{"large pipelines", 50, 3333, 0, 2 * time.Second, true},
	} {
		var r plan.Runs
		counts, now := make([]int, shards), time.Unix(1e9, 0)
		repeats, last := 0, -1
		for range row.bursts {
			for range row.n {
				shard := int(r.Next(now.UnixMicro()) % shards)
				counts[shard]++
				if shard == last {
					repeats++
				}
				last, now = shard, now.Add(row.gap)
			}
			now = now.Add(row.pause)
		}
		if runs := repeats > row.bursts*row.n/2; runs != row.runs || !runs && repeats > 0 {
			t.Errorf("%s: %d entries have followed one in the same shard", row.name, repeats)
		}
		if spread := slices.Max(counts) - slices.Min(counts); spread > plan.RunLength+1 {
			t.Errorf("%s: the shards differ by %d entries", row.name, spread)
		}
	}
}
