package stats_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
)

// part returns a part of a topic with three shards. Each shard has one entry, which is pending.
func part(id uint64, shards ...int) stats.Stream {
	n := len(shards)
	s := stats.Stream{Name: "t", Length: uint64(n), Topic: &stats.Topic{ID: id, Shards: 3, Defined: n == 0}}
	s.Shown = []stats.Group{{Name: "g", Pending: n, Consumers: 1, Shown: []stats.Consumer{{Name: "c", Pending: n}}}}
	for _, number := range shards {
		s.Topic.Found = append(s.Topic.Found, stats.Shard{Number: number})
	}
	return s
}

func TestMergeTopicsCountsEachShardOnce(t *testing.T) {
	for name, row := range map[string]struct {
		parts []stats.Stream
		found int
	}{
		"complete":                {[]stats.Stream{part(1, 2), part(1), part(1, 0, 1)}, 3},
		"unreachable partition":   {[]stats.Stream{part(1), part(1, 0, 1)}, 2},
		"shard in two partitions": {[]stats.Stream{part(1), part(1, 0, 1, 2), part(1, 2)}, 3},
		"shard of another topic":  {[]stats.Stream{part(2, 2), part(1), part(1, 0, 1)}, 2},
	} {
		s := stats.MergeTopics(row.parts)[0]
		g := s.Shown[0]
		got := [...]int{int(s.Length), g.Pending, g.Shown[0].Pending, g.Consumers, s.Topic.Missing()}
		if want := [...]int{row.found, row.found, row.found, 1, 3 - row.found}; got != want || !s.Topic.Defined {
			t.Errorf("%s: got %v, want %v; defined: %v", name, got, want, s.Topic.Defined)
		}
	}
}
