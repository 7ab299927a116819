package overview_test

import (
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestHotShardNeedsLoadAndImbalance(t *testing.T) {
	const none = -1
	for name, row := range map[string]struct {
		added        []uint64
		missing, hot int
	}{
		"three times the others": {[]uint64{100, 100, 300, 100}, 0, 2},
		"less":                   {[]uint64{100, 100, 299, 100}, 0, none},
		"nearly idle":            {[]uint64{59, 0}, 0, none},
		"one shard":              {[]uint64{1000}, 0, none},
		"the other is unknown":   {[]uint64{1000, 0}, 1, none},
	} {
		s := overview.Stream{Topic: &overview.Topic{Missing: row.missing}}
		for i, n := range row.added {
			s.Added += n
			s.Topic.Shards = append(s.Topic.Shards, overview.Shard{Number: i, Added: n})
		}
		got := none
		if hot := s.HotShard(); hot != nil {
			got = hot.Number
		}
		if got != row.hot {
			t.Errorf("%s: shard %d, want %d", name, got, row.hot)
		}
	}
}
