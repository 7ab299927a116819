package streamstats_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

// checkCachedStats compares the topic's cached statistics with new ones, some time after the last command.
func (a *applier) checkCachedStats(t *rapid.T, later int64) {
	views := streamstats.Views{a.machine.View()}
	o := stats.StreamOptions{Now: a.now, MayLag: func(string) time.Duration { return 90 * time.Second }}
	for _, wait := range []int64{later, later} {
		o.Now += wait
		got := views.TopicParts(o, 0)
		uncached := o
		uncached.LagSetting = "other"
		if want := views.TopicParts(uncached, 0); len(got) != 1 || !reflect.DeepEqual(got, want) {
			t.Fatalf("after %d ms:\n got %+v\nwant %+v", o.Now-a.now, got, want)
		}
		views.TopicParts(o, 0) // fills the cache
	}
}

func TestCachedTopicsStayCurrent(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine")
	policies := []string{
		"", "FILTER k 1", "ACKWAIT 900", "ACKWAIT 900 MAXINFLIGHT 1", "ACKWAIT 900 ORDERBY k", "ACKWAIT 900 RATE 1 300",
		"ACKWAIT 900 FAIRBY k KEYLIMIT 1", "ACKWAIT 900 FAIRBY k KEYRATE 1 500", "ACKWAIT 900 PRIORITYBY k", "ACKWAIT 900 EXCLUSIVE",
	}
	spec := topic.Spec{ID: 1, Shards: 4, Key: "k"}
	rapid.Check(t, func(t *rapid.T) {
		a := newApplier()
		a.note = topic.Note{ID: spec.ID}.Encode()
		on := func(shard int, line string) []byte { // # is the shard's key
			args := strings.Fields(line)
			for i := range args {
				args[i] = strings.Replace(args[i], "#", string(spec.ShardKey("t", shard)), 1)
			}
			reply := a.do(args...)
			if commands.IsError(reply) {
				t.Fatalf("%s: %s", line, reply)
			}
			return reply
		}
		for shard := range spec.Shards {
			a.machine.State().DB(0).PutStream(spec.ShardKey("t", shard)).SetShard(&topic.Shard{Spec: spec, Number: shard})
			on(shard, "XGROUP CREATE # g 0")
		}
		rng, ids := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), []string{"1-0"}
		for step := range 100 {
			id := ids[max(len(ids)-1-rng.IntN(6), 0)]
			switch n := rng.IntN(12); {
			case step%40 == 0:
				policy := policies[rng.IntN(len(policies))]
				for shard := range spec.Shards {
					on(shard, "XQ.SET # GROUP g "+policy)
				}
			case n < 3:
				ids = append(ids, string(entryID.Find(on(rng.IntN(4), fmt.Sprint("XADD # * k ", rng.IntN(3))))))
			case n < 7:
				on(int(id[len(id)-1]-'0'), []string{
					"XACK # g " + id, "XNACK # g FAIL IDS 1 " + id, "XNACK # g FATAL IDS 1 " + id, "XTRIM # MAXLEN 1",
					"XGROUP SETID # g 0", "span.floor # # " + id, "span.bounds # #",
				}[rng.IntN(7)])
				a.checkCachedStats(t, rng.Int64N(100_000))
			default:
				a.now += rng.Int64N(3) * rng.Int64N(100)
				on(rng.IntN(4), fmt.Sprintf("span.read # # GROUP g c%d COUNT %d MAXCOUNT %[2]d STREAMS t >", rng.IntN(2), 1+rng.IntN(4)))
			}
		}
	})
}
