package plan_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
	"github.com/millrace-io/millrace/streams"
)

// drawLayout returns a layout with partitions of any size.
func drawLayout(t *rapid.T) (l plan.Layout, shards int) {
	shards = 1 << rapid.IntRange(0, 8).Draw(t, "shards")
	starts := rapid.SliceOfN(rapid.IntRange(0, shards), 0, 9).Draw(t, "starts")
	return func(shard int) (p plan.Partition) {
		for _, start := range starts {
			if start > shard {
				p++
			}
		}
		return p
	}, shards
}

func TestPiecesCoverEachShardOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, shards := drawLayout(t)
		next := 0
		for _, p := range l.Split(topic.Span{Last: shards - 1}) {
			partial := topic.Span{First: p.First + 1, Last: p.Last}
			if p.First != next || l(p.First) != p.Partition || l(p.Last) != p.Partition || !l.IsWhole(p.Span, shards) ||
				partial.Len() > 0 && l.IsWhole(partial, shards) {
				t.Fatalf("the piece at shard %d is %v", next, p)
			}
			next = p.Last + 1
		}
		if next != shards {
			t.Fatalf("the pieces end before shard %d", next)
		}
	})
}

func TestKeylessEntriesAreSpreadOverUsablePartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, shards := drawLayout(t)
		down := l(rapid.IntRange(0, shards-1).Draw(t, "down"))
		counts := make([]int, shards)
		for n := range uint32(4 * shards) {
			counts[l.Spread(shards, n, func(p plan.Partition) bool { return p != down })]++
		}
		for shard, n := range counts {
			if avoided := l(shard) == down && l(0) != l(shards-1); avoided != (n == 0) {
				t.Fatalf("shard %d got %d entries", shard, n)
			}
		}
	})
}

func TestByShardKeepsTheOrderOfFirstUse(t *testing.T) {
	shards, owners := plan.ByShard(topic.Spec{Shards: 4}, []streams.ID{{Seq: 3}, {Seq: 1001}, {Seq: 2003}})
	if !slices.Equal(shards, []int{3, 1}) || !slices.Equal(owners, []int{0, 1, 0}) {
		t.Errorf("shards %v, owners %v", shards, owners)
	}
}

// Whatever the partitions have delivered before, and however the reads overlap, each flow gets the same.
func TestPartitionsAreServedByTheirFlows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		flows := rapid.SliceOfN(rapid.IntRange(1, 20), 2, 8).Draw(t, "flows")
		limit, overlap := rapid.Int64Range(1, 50).Draw(t, "limit"), rapid.IntRange(1, 9).Draw(t, "overlap")
		fair := rapid.Bool().Draw(t, "fair")
		var s plan.Scheduler
		var pieces []plan.Piece
		for i := range flows {
			pieces = append(pieces, plan.Piece{Partition: plan.Partition(i)})
		}
		for range 1000 {
			s.Divide(pieces[:1], limit)
		}
		perFlow := make([]float64, len(flows))
		for read := range 3000 {
			for i := 0; read%overlap == 0 && i < len(flows); i++ {
				s.Record(plan.Partition(i), topic.Backlog{Flows: flows[i], Fair: fair}, true)
			}
			limits, total := make([]int64, len(flows)), int64(0)
			if read%7 == 0 {
				limits = s.Divide(pieces, limit)
			} else {
				limits[s.Pick(pieces, limit, int64(read))] = limit
			}
			for i, n := range limits {
				perFlow[i] += float64(n) / float64(flows[i])
				total += n
			}
			if total != limit {
				t.Fatalf("%d is divided into %v", limit, limits)
			}
		}
		tolerance := 3 * limit
		if overlap > 1 && !fair {
			tolerance = 25 * limit // reads share a partition for 20 ms
		}
		if slices.Max(perFlow)-slices.Min(perFlow) > float64(tolerance) {
			t.Fatalf("the flows of each partition got %v", perFlow)
		}
	})
}
