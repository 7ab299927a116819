package topic_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

func TestNextIDIsTheLowestThatNamesItsShard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := func(name string) streams.ID {
			return streams.ID{Ms: rapid.Uint64Range(1, 3).Draw(t, name), Seq: rapid.Uint64Range(0, 3000).Draw(t, name)}
		}
		s := topic.Shard{Spec: topic.Spec{Shards: 256}, Number: rapid.IntRange(0, 255).Draw(t, "shard"), Floor: id("floor")}
		last, now := id("last"), id("now").Ms
		want := streams.ID{Ms: max(now, last.Ms, s.Floor.Ms)}
		for !last.Less(want) || !s.Floor.Less(want) || int(want.Seq%1000) != s.Number {
			want.Seq++
		}
		if got := s.NextID(last, int64(now)); got != want || s.ShardOfID(got) != s.Number {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestAssignmentIsEvenAndStable(t *testing.T) {
	const shards = 64
	var members []topic.Member
	var before [shards]string
	for n := 1; n <= 70; n++ {
		members = append(members, topic.Member{Name: fmt.Sprint("worker", n)})
		loads, moved := map[string]int{}, 0
		for shard, owner := range topic.Assign(members, shards, shards-1) {
			loads[owner]++
			if owner != before[shard] {
				moved++
			}
			before[shard] = owner
		}
		counts := slices.Collect(maps.Values(loads))
		if len(loads) != min(n, shards) || slices.Max(counts)-slices.Min(counts) > 1 || moved > shards/n+shards/4 {
			t.Errorf("%d members have the loads %v, after %d shards moved", n, counts, moved)
		}
	}
}

// Logs contain configurations and notes, and nodes exchange statuses.
func TestGoldenEncodings(t *testing.T) {
	config := &topic.Config{
		Definition: topic.Definition{Spec: topic.Spec{ID: 7, Shards: 4, Key: "k"}, Version: 3, Settled: 2, Groups: []topic.GroupVersions{{Name: "g", Created: 2, Moved: 3}}},
		Retention:  []string{"ACKED"}, IDMP: idmp.Limits{Duration: 5, MaxSize: 6},
		Settings: []topic.GroupSettings{{Start: streams.ID{Ms: 8, Seq: 9}, Policy: []string{"A", "B"}, PausedUntil: 10}},
	}
	note := topic.Note{ID: 7, Last: streams.ID{Ms: 8}}
	status := topic.Status{ID: 1, Token: 2, Length: 3, Last: streams.ID{Ms: 4, Seq: 5}, Watermark: streams.ID{Ms: 6, Seq: 7}}
	for want, got := range map[string][]byte{
		"0704016b0302000101670203010541434b454405060809020141014214": config.AppendTo(nil),
		"0102030405060708": topic.Bounds{Low: streams.ID{Ms: 1, Seq: 2}, High: streams.ID{Ms: 3, Seq: 4}, Newest: streams.ID{Ms: 5, Seq: 6}, Trimmed: streams.ID{Ms: 7, Seq: 8}}.AppendTo(nil),
		"0300000170":       topic.Backlog{Flows: 3, Prioritized: true, PriorityBy: "p"}.AppendTo(nil),
		"030100":           topic.Backlog{Flows: 3, Fair: true}.AppendTo(nil),
		"070008":           note.Encode(),
		"070000000009":     topic.Note{ID: 7, Longest: 9}.Encode(),
		"00":               topic.Note{}.Encode(),
		"01020304050607":   status.AppendTo(nil),
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("encoded %x, want %s", got, want)
		}
	}
	encoded := config.AppendTo(nil)
	parsed, err := topic.ParseConfig(encoded)
	if !reflect.DeepEqual(parsed, config) || topic.ParseNote(note.Encode()) != note || topic.ParseStatus(status.AppendTo(nil)) != status {
		t.Errorf("a value changes in a round trip: %+v, %v", parsed, err)
	}
	for n := range encoded {
		if _, err := topic.ParseConfig(encoded[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}

func TestShardOfLevel5MatchesItsGoldenFile(t *testing.T) {
	want := &topic.Shard{
		Spec: topic.Spec{ID: 7, Shards: 4, Key: "k"}, Number: 1, Version: 2,
		Trimmed: streams.ID{Ms: 8, Seq: 9}, Turns: []topic.Turn{{Group: "g", Shard: 3, Left: 5}},
	}
	golden, _ := os.ReadFile("testdata/shard-level5.golden")
	got, err := topic.ParseShard(golden)
	if !reflect.DeepEqual(got, want) || !bytes.Equal(want.AppendTo(nil), golden) {
		t.Errorf("read %+v (%v), and wrote %x", got, err, want.AppendTo(nil))
	}
}

func TestCachedAssignmentEqualsAFreshOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var cache topic.Assignment
		var roster topic.Roster
		last := rapid.IntRange(0, 3).Draw(t, "last")
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, 30), 40, 40).Draw(t, "members") {
			i, listed := roster.Find(fmt.Sprint(n))
			if listed {
				roster.Members = slices.Concat(roster.Members[:i], roster.Members[i+1:])
			} else {
				roster.Members = slices.Concat(roster.Members[:i], []topic.Member{{Name: fmt.Sprint(n)}}, roster.Members[i:])
			}
			if n%5 > 0 && !slices.Equal(cache.Of(roster.Members, 4, last), topic.Assign(roster.Members, 4, last)) {
				t.Fatalf("the cache is wrong for %v", roster.Members)
			}
		}
	})
}

func TestShardKeyNamesItsLayout(t *testing.T) {
	for shards := 1; shards <= topic.MaxShards; shards *= 2 {
		for shard := range shards {
			if n, of := topic.ParseShardKey(topic.Spec{Shards: shards}.ShardKey("a}1:b", shard)); n != shard || of != shards {
				t.Fatalf("shard %d of %d is parsed as %d of %d", shard, shards, n, of)
			}
		}
	}
}
