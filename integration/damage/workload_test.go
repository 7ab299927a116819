package damage

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/streams"
)

const deadLetters = "{jobs}dead"

// stream is what the clients know about a stream or a topic.
type stream struct {
	name  string
	trim  string // options of XADD
	trims bool   // it loses entries that are not acknowledged
	acked bool   // it loses those that are
	added []job
}

type job struct {
	id   streams.ID
	kind string // the value of the field k
	tag  string // begins the value of the field v, and is unique
}

// group is what the workers of a group have seen, by tag.
type group struct {
	stream, name string
	kind         string // the value of k that its filter accepts, or ""
	noAck        bool
	script       bool
	given        map[string]bool
	finished     map[string]bool // by ID and tag
	held         []entry         // given, and not acknowledged yet
	repeated     []string        // given after they were finished
}

// workload runs random work, and tolerates only the errors that damage explains.
type workload struct {
	*site
	rng     *rand.Rand
	streams []*stream
	groups  []*group
	tags    int
	damaged bool
	// onHalt is called if the node has ended during a command, which is then discarded.
	onHalt func()
}

func newWorkload(s *site, rng *rand.Rand) *workload {
	w := &workload{site: s, rng: rng}
	w.streams = []*stream{
		{name: "events"}, {name: "jobs", acked: true}, {name: "capped", trim: "MAXLEN 150", trims: true}, {name: "topic"}, {name: "scripted"},
	}
	w.groups = []*group{
		{stream: "events", name: "plain"}, {stream: "events", name: "noack", noAck: true}, {stream: "events", name: "filter", kind: "a"},
		{stream: "jobs", name: "queue"}, {stream: "jobs", name: "ordered"}, {stream: deadLetters, name: "operator"},
		{stream: "capped", name: "plain"}, {stream: "topic", name: "queue"}, {stream: "scripted", name: "script", script: true},
	}
	s.run("XQ.TOPIC topic SHARDS 4 KEY k")
	for _, g := range w.groups {
		g.given, g.finished = map[string]bool{}, map[string]bool{}
		s.run(fmt.Sprintf("XGROUP CREATE %s %s 0 MKSTREAM", g.stream, g.name))
	}
	s.run("XQ.SET events GROUP filter FILTER k a", "XQ.SET jobs MAXLEN 0 ACKED REFUSE 400",
		"XQ.SET jobs GROUP queue ACKWAIT 20000 DEADLETTER 1 "+deadLetters, "XQ.SET jobs GROUP ordered ACKWAIT 20000 ORDERBY k",
		"XQ.SET topic GROUP queue ACKWAIT 20000 MAXINFLIGHT 50 PERSHARD")
	return w
}

// try runs a command, and reports whether it has succeeded. needsEntries means that damage may fail it.
func (w *workload) try(line string, needsEntries bool) (reply any, ok bool) {
	w.t.Helper()
	return w.tryWords(strings.Fields(line), needsEntries)
}

func (w *workload) tryWords(words []string, needsEntries bool) (reply any, ok bool) {
	w.t.Helper()
	line := strings.Join(words, " ")
	err := w.SendWords(words...)
	if err == nil {
		reply, err = w.Next()
	}
	failure, failed := reply.(resptest.Error)
	switch text := fmt.Sprint(failure); {
	case w.damaged && (err != nil || failed && strings.HasPrefix(text, "LOADING")):
		w.onHalt()
		return nil, false
	case err != nil:
		w.t.Fatalf("%.100s: %v", line, err)
	case failed && strings.HasPrefix(text, "FULL"), failed && w.damaged && needsEntries && strings.Contains(text, "cannot read cold entries"):
	case failed:
		w.t.Fatalf("%.100s: %v", line, failure)
	}
	return reply, !failed
}

func (w *workload) work(steps int) {
	for range steps {
		switch n := w.rng.IntN(100); {
		case n < 20:
			w.add(w.streams[w.rng.IntN(len(w.streams))], 1+w.rng.IntN(60))
		case n < 65:
			w.read(w.groups[w.rng.IntN(len(w.groups))], 1+w.rng.IntN(30))
		case n < 88:
			w.ack(w.groups[w.rng.IntN(len(w.groups))], w.rng.IntN(3))
		case n < 92:
			w.try([]string{"DEBUG PACK", "DEBUG PACK ALL"}[w.rng.IntN(2)], false)
		case n < 93:
			w.save()
		default:
			time.Sleep(time.Duration(w.rng.IntN(2000)) * time.Millisecond)
		}
	}
}

func (s *site) save() {
	if reply := fmt.Sprint(s.Do(s.t, "SAVE")); reply != "OK" && !strings.Contains(reply, "in progress") {
		s.t.Fatalf("SAVE: %s", reply)
	}
}

func (w *workload) add(s *stream, n int) {
	for range n {
		w.tags++
		filler := make([]byte, 300)
		for i := range filler {
			filler[i] = byte(w.rng.Uint32())
		}
		j := job{kind: string(rune('a' + w.rng.IntN(8))), tag: fmt.Sprintf("<%d>", w.tags)}
		id, ok := w.try(fmt.Sprintf("XADD %s %s * k %s v %s%s", s.name, s.trim, j.kind, j.tag, hex.EncodeToString(filler)), s.trims)
		if !ok {
			return
		}
		j.id = parseID(id.(string))
		s.added = append(s.added, j)
	}
}

func parseID(text string) streams.ID {
	id, _ := streams.ParseID([]byte(text), 0)
	return id
}

func (e entry) tag() string {
	value := e.fields[3].(string)
	return value[:strings.Index(value, ">")+1]
}

// consumeScript reads and acknowledges in one step.
const consumeScript = `
local reply = redis.call('xreadgroup', 'group', 'script', 'c', 'count', ARGV[1], 'streams', KEYS[1], '>')
for _, entry in ipairs(reply and reply[1][2] or {}) do
	redis.call('xack', KEYS[1], 'script', entry[1])
end
return reply`

// read returns the number of entries that a worker has received.
func (w *workload) read(g *group, count int) int {
	words := strings.Fields(fmt.Sprintf("XREADGROUP GROUP %s c COUNT %d STREAMS %s >", g.name, count, g.stream))
	if g.noAck {
		words = slices.Insert(words, 4, "NOACK")
	}
	if g.script {
		words = []string{"EVAL", consumeScript, "1", g.stream, fmt.Sprint(count)}
	}
	reply, _ := w.tryWords(words, true)
	delivered := deliveredIn(reply)
	for _, e := range delivered {
		g.given[e.tag()] = true
		if g.finished[e.id+e.tag()] {
			g.repeated = append(g.repeated, e.id)
		}
		if g.noAck || g.script {
			g.finished[e.id+e.tag()] = true
		} else {
			g.held = append(g.held, e)
		}
	}
	return len(delivered)
}

// ack acknowledges the entries that a worker holds, except for the last few.
func (w *workload) ack(g *group, keep int) {
	n := len(g.held) - keep
	if n <= 0 {
		return
	}
	for _, e := range g.held[:n] {
		reply, ok := w.try(fmt.Sprintf("XACK %s %s %s", g.stream, g.name, e.id), false)
		if !ok {
			return
		}
		if reply == int64(1) {
			g.finished[e.id+e.tag()] = true
		}
	}
	g.held = g.held[n:]
}

// drain lets all workers finish.
func (w *workload) drain() {
	for idle := 0; idle < 2; {
		idle++
		for _, g := range w.groups {
			for w.ack(g, 0); w.read(g, 100) > 0; w.ack(g, 0) {
				idle = 0
			}
		}
		time.Sleep(21 * time.Second) // more than ACKWAIT
	}
}
