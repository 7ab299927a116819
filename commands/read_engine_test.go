package commands_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// engineCase is a level and the settings at which reads reach one engine.
type engineCase struct {
	name     string
	level    uint32
	key      string // #0 is the only shard of the topic t
	policies []string
}

var (
	queuePolicies     = []string{"ACKWAIT 900", "ACKWAIT 900 MAXINFLIGHT 2", "ACKWAIT 900 BACKOFF 100 700", "ACKWAIT 900 DEADLETTER 2 {s}.dead"}
	exclusivePolicies = []string{"ACKWAIT 900 EXCLUSIVE", "ACKWAIT 900 EXCLUSIVE ORDERBY k", "ACKWAIT 900 EXCLUSIVE RATE 1 300"}
	rulePolicies      = append([]string{
		"FILTER k 1", "ACKWAIT 900 FILTER k 1 MAXINFLIGHT 2", "ACKWAIT 900 RATE 1 300", "ACKWAIT 900 PRIORITYBY k",
		"ACKWAIT 900 EXPIRE 500 DEADLETTER 2 {s}.dead",
		"ACKWAIT 900 ORDERBY k BATCH 3 BACKOFF 100 700", "ACKWAIT 900 FAIRBY k KEYLIMIT 1", "ACKWAIT 900 FAIRBY k KEYRATE 1 500 MAXINFLIGHT 2",
	}, exclusivePolicies...)
	typedPolicies = slices.Concat(queuePolicies[:3], rulePolicies[1:4], rulePolicies[5:8], []string{"ACKWAIT 900 ORDERBY k"})
)

func TestEnginesAgreeWithThemselves(t *testing.T) {
	table := commandstest.Table()
	for _, c := range []engineCase{
		{"plain", feature.Newest, "s", []string{""}},
		{"queue", feature.Newest, "s", queuePolicies},
		{"changing engines", feature.Newest, "s", []string{"", "FILTER k 1", "ACKWAIT 900 BACKOFF 100 700", "ACKWAIT 900 ORDERBY k"}},
		{"ordered queue", feature.Rules - 1, "s", []string{"ACKWAIT 900 ORDERBY k", "ACKWAIT 900 ORDERBY k MAXINFLIGHT 2"}},
		{"rules", feature.Newest, "s", rulePolicies},
		{"rules before the upgrade", feature.Rules, "s", rulePolicies},
		{"rules and types", feature.Newest, "s", typedPolicies},
		{"types on a topic", feature.Newest, "#0", typedPolicies},
		{"assignee", feature.Newest, "#0", exclusivePolicies},
		{"roster", feature.Topics, "#0", exclusivePolicies},
	} {
		t.Run(c.name, rapid.MakeCheck(func(t *rapid.T) {
			newEngineWalk(t, table, c).walk(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)))
		}))
	}
}

func TestClaimDoesNotPollForADeletedDelayedJob(t *testing.T) {
	table := commandstest.Table()
	rapid.Check(t, func(t *rapid.T) {
		w := newEngineWalk(t, table, engineCase{level: feature.Newest, key: "s"})
		for _, line := range []string{
			"XQ.SET s GROUP g ACKWAIT 900 BACKOFF 100 100", "XADD s 1 job 1", "XREADGROUP GROUP g a STREAMS s >",
			"XQ.NACK s g a FAIL IDS 1 1", "XQ.SET s GROUP g", "XDEL s 1",
		} {
			w.log(line)
		}
		w.now += 200 + rapid.Int64Range(0, 1000).Draw(t, "later")
		w.check("XREADGROUP GROUP g a CLAIM 400 BLOCK 0 STREAMS s >", false)
	})
}

type engineWalk struct {
	engineCase
	spanReplicas
	m *commands.Machine
}

func newEngineWalk(t *rapid.T, table *commands.Table, c engineCase) *engineWalk {
	w := &engineWalk{engineCase: c, spanReplicas: spanReplicas{t: t, table: table, spec: topic.Spec{ID: 1, Shards: 1, Key: "k"}, now: 2e12}}
	w.m = commands.NewMachine(w.table, 1, slog.New(slog.DiscardHandler))
	w.m.AtLevel(w.level)
	w.m.State().DB(0).PutStream(w.spec.ShardKey("t", 0)).SetShard(&topic.Shard{Spec: w.spec})
	w.log("XGROUP CREATE $ g 0 MKSTREAM")
	return w
}

func (w *engineWalk) requestOf(line string) commands.Request {
	r := w.request(strings.Replace(line, "$", w.key, 1))
	if w.key == "s" {
		r.Note = nil
	}
	return r
}

func (w *engineWalk) log(line string) string {
	w.index++
	w.m.Begin(w.index, w.now)
	reply, _ := w.m.Apply(w.requestOf(line), 0, nil)
	w.t.Logf("%d %s: %q", w.now, line, reply)
	if commands.IsError(reply) {
		w.t.FailNow()
	}
	return string(reply)
}

func (w *engineWalk) walk(rng *rand.Rand) {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	read, ids := "XREADGROUP GROUP g %s %s BLOCK 0 STREAMS $ >", []string{"1-0"}
	if w.key != "s" && w.level >= feature.Spans {
		read = "span.read #0 #0 GROUP g %s %s BLOCK 0 STREAMS t >"
	}
	for step := range 120 {
		id, consumer := pick(ids[max(len(ids)-5, 0):]...), pick("a", "a", "b")
		w.now += rng.Int64N(3) * rng.Int64N(60)
		switch n := rng.IntN(20); {
		case step%50 == 0:
			w.log("XQ.SET $ GROUP g " + pick(w.policies...))
		case n < 6:
			ids = append(ids, strings.Fields(w.log("XADD $ * job 1 k " + pick("0", "1", "2") + pick(" type x", " type y", " type z", "")))[1])
		case n < 9:
			w.log("XACK $ g " + id)
		case n < 11:
			w.log("XNACK $ g " + pick("FAIL", "SILENT", "FATAL") + " IDS 1 " + id)
		case n < 12:
			w.log(pick("XDEL $ "+id, "XTRIM $ MAXLEN 2", "XGROUP SETID $ g 0", "XGROUP DELCONSUMER $ g "+consumer))
		case n < 13 && strings.HasPrefix(w.name, "rules"):
			w.log(pick("XQ.PAUSE $ g", "XQ.PAUSE $ g 400", "XQ.RESUME $ g"))
		default:
			options := pick("COUNT 1", "COUNT 3", "NOACK", "CLAIM 400")
			if strings.Contains(w.name, "types") {
				options += pick(" TYPES 1 x", " TYPES 2 y x", " TYPES 1 y", "")
			}
			w.check(fmt.Sprintf(read, consumer, options), rng.IntN(3) == 0)
		}
	}
}

// check runs a read until it delivers or blocks. If it waits, time passes until just before its poll.
func (w *engineWalk) check(line string, waits bool) {
	request := w.requestOf(line)
	for empty := 0; !w.m.Quiet(request, w.now); empty++ {
		if strings.Contains(w.log(line), "job") {
			return
		}
		if empty == 3 {
			w.t.Fatal("hasWork stays true, but deliver does nothing")
		}
	}
	_, wait, _ := w.m.Read(request, w.now, false, nil)
	last := wait.PollAt - 1
	if wait.PollAt == 0 {
		last = w.now + 10_000
	}
	if last < w.now {
		w.t.Fatalf("%s: nextWork has passed, but hasWork is false", line)
	}
	if !w.m.Quiet(request, last) {
		w.t.Fatalf("%s: hasWork is true at %d, before nextWork", line, last)
	}
	if waits {
		w.now = last
	}
	if strings.Contains(w.log(line), "job") {
		w.t.Fatal("hasWork is false, but deliver returns a job")
	}
}
