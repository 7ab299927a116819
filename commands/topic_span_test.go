package commands_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// spanReplicas holds a topic t with the group g on two machines. The second forgets its index before
// each command.
type spanReplicas struct {
	t        *rapid.T
	table    *commands.Table
	machines [2]*commands.Machine
	spec     topic.Spec
	index    uint64
	now      int64
	ids      []string
}

// request parses a line in which #n is the key of shard n.
func (r *spanReplicas) request(line string) commands.Request {
	args := bytes.Fields([]byte(line))
	for i, arg := range args {
		if arg[0] == '#' {
			args[i] = r.spec.ShardKey("t", int(arg[1]-'0'))
		}
	}
	cmd, err := r.table.Resolve(args)
	if err != nil {
		r.t.Fatal(err)
	}
	return commands.Request{Command: cmd, Args: args, Proto: wire.RESP2, Note: topic.Note{ID: r.spec.ID}.Encode()}
}

func (r *spanReplicas) apply(line string) string {
	var snapshot spanSnapshot
	if err := errors.Join(r.machines[1].View().Snapshot(&snapshot), r.machines[1].Restore(&snapshot)); err != nil {
		r.t.Fatal(err)
	}
	r.index++
	var replies [2][]byte
	for i, m := range r.machines {
		m.Begin(r.index, r.now)
		replies[i], _ = m.Apply(r.request(line), 0, nil)
	}
	r.t.Logf("%d %s: %q", r.now, line, replies[0])
	if !bytes.Equal(replies[0], replies[1]) || commands.IsError(replies[0]) {
		r.t.Fatalf("the second replica replies %q", replies[1])
	}
	return string(replies[0])
}

type spanSnapshot [][]byte

func (s *spanSnapshot) Section(kind uint8, body []byte) error {
	*s = append(*s, append([]byte{kind}, body...))
	return nil
}

func (s *spanSnapshot) Next() (kind uint8, body []byte, err error) {
	if len(*s) == 0 {
		return 0, nil, io.EOF
	}
	section := (*s)[0]
	*s = (*s)[1:]
	return section[0], section[1:], nil
}

func (r *spanReplicas) onEachShard(line string) (replies string) {
	for shard := range r.spec.Shards {
		replies += r.apply(strings.Replace(line, "#", fmt.Sprint("#", shard), 1))
	}
	return replies
}

// read checks that a span blocks only if no shard would deliver, and polls before one could.
func (r *spanReplicas) read(consumer string, count int, exclusive bool) {
	line := fmt.Sprintf("span.read #0 #3 GROUP g %s COUNT %d MAXCOUNT %[2]d BLOCK 0 STREAMS t >", consumer, count)
	if !r.machines[0].Quiet(r.request(line), r.now) {
		r.apply(line)
		return
	}
	_, wait, _ := r.machines[0].Read(r.request(line), r.now, false, nil)
	if wait.PollAt != 0 && wait.PollAt <= r.now {
		r.t.Fatalf("%s polls without a pause", line)
	}
	replies := r.apply(line)
	if !exclusive {
		r.now = max(r.now, wait.PollAt-1)
		replies += r.onEachShard("XREADGROUP GROUP g c STREAMS # >")
	}
	if strings.Contains(replies, "job") {
		r.t.Fatalf("%s has waited beside a job", line)
	}
}

func TestSpanReadFindsAllWorkWithAnyIndex(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine")
	table := commandstest.Table()
	policies := []string{
		"", "FILTER k 1", "ACKWAIT 900", "ACKWAIT 900 MAXINFLIGHT 1", "ACKWAIT 900 ORDERBY k", "ACKWAIT 900 RATE 1 300",
		"ACKWAIT 900 FAIRBY k KEYLIMIT 1", "ACKWAIT 900 FAIRBY k KEYRATE 1 500", "ACKWAIT 900 PRIORITYBY k", "ACKWAIT 900 EXCLUSIVE",
	}
	rapid.Check(t, func(t *rapid.T) {
		r := &spanReplicas{t: t, table: table, spec: topic.Spec{ID: 1, Shards: 4, Key: "k"}, now: 2e12, ids: []string{"1-0"}}
		for i := range r.machines {
			r.machines[i] = commands.NewMachine(table, 1, slog.New(slog.DiscardHandler))
			r.machines[i].AtLevel(feature.Spans)
			for shard := range r.spec.Shards {
				r.machines[i].State().DB(0).PutStream(r.spec.ShardKey("t", shard)).SetShard(&topic.Shard{Spec: r.spec, Number: shard})
			}
		}
		r.onEachShard("XGROUP CREATE # g 0")
		rng, policy := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), ""
		for step := range 100 {
			id, consumer := r.ids[max(len(r.ids)-1-rng.IntN(6), 0)], fmt.Sprint("c", rng.IntN(2))
			key := "#" + id[len(id)-1:]
			switch n := rng.IntN(12); {
			case step%40 == 0:
				policy = policies[rng.IntN(len(policies))]
				r.onEachShard("XQ.SET # GROUP g " + policy)
			case n < 3:
				r.ids = append(r.ids, strings.Fields(r.apply(fmt.Sprintf("XADD #%d * k %d job 1", rng.IntN(4), rng.IntN(3))))[1])
			case n < 5:
				r.apply("XACK " + key + " g " + id)
			case n < 7:
				r.apply([]string{
					"XNACK " + key + " g FAIL IDS 1 " + id, "XNACK " + key + " g FATAL IDS 1 " + id, "XTRIM " + key + " MAXLEN 1",
					"XGROUP SETID " + key + " g 0", "span.floor #0 #3 " + id, "span.bounds #0 #3", "span.range #0 #3 " + id + " +",
				}[rng.IntN(7)])
			default:
				r.now += rng.Int64N(3) * rng.Int64N(100)
				r.read(consumer, 1+rng.IntN(4), strings.Contains(policy, "EXCLUSIVE"))
			}
		}
	})
}
