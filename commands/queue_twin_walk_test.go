package commands_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// queueWalk generates random commands for the stream s with the groups g and h. It runs them on the twin (the reference model),
// compares the replies with those of the machine if there is one, and has the witness check the guarantees.
type queueWalk struct {
	twin    *queueTwin
	machine queueTarget // or nil
	witness *queueWitness
	byHand  bool     // include commands that override the normal order: SETID, FORCE, explicit counts and times
	orders  bool     // the log has level 3, whose ORDERBY the twin models; ruleModel covers that of later levels
	idles   bool     // idle consumers and groups are deleted automatically
	retains bool     // the stream or its groups have settings that a server may take a second to enforce
	ids     []string // all IDs that the stream has ever contained
}

func (w *queueWalk) do(t *rapid.T, format string, args ...any) string {
	line := strings.Fields(fmt.Sprintf(format, args...))
	reply := w.twin.do(line...)
	if w.machine != nil {
		if got := w.machine.do(line...); got != reply {
			t.Fatalf("%s\n got %s\nwant %s", strings.Join(line, " "), got, reply)
		}
	}
	w.observe(t, line, reply)
	return reply
}

func (w *queueWalk) observe(t *rapid.T, line []string, reply string) {
	if w.witness == nil {
		return
	}
	if wrong := w.witness.observe(w.twin, line, reply); wrong != "" {
		t.Fatalf("%s\n%s\n%s", strings.Join(line, " "), reply, wrong)
	}
}

func (w *queueWalk) pass(t *rapid.T, ms int64) {
	w.twin.pass(ms)
	if w.machine != nil {
		w.machine.pass(ms)
	}
	w.observe(t, []string{"PASS", fmt.Sprint(ms)}, "")
}

// drawIDs returns a count followed by that many IDs.
func (w *queueWalk) drawIDs(t *rapid.T) string {
	known := append(slices.Clone(w.ids[max(0, len(w.ids)-12):]), "7-7")
	ids := rapid.SliceOfNDistinct(rapid.SampledFrom(known), 1, min(4, len(known)), rapid.ID).Draw(t, "ids")
	if w.byHand && rapid.Bool().Draw(t, "twice") {
		ids = append(ids, ids[0])
	}
	return fmt.Sprintf("%d %s", len(ids), strings.Join(ids, " "))
}

func (w *queueWalk) drawGroup(t *rapid.T) string {
	names := slices.Sorted(maps.Keys(w.twin.stream("s").groups))
	if len(names) == 0 {
		t.Skip("no group")
	}
	return rapid.SampledFrom(names).Draw(t, "group")
}

// maybe returns one of the texts, usually the first.
func maybe(t *rapid.T, texts ...string) string {
	if rapid.IntRange(0, 2).Draw(t, "usual") > 0 {
		return texts[0]
	}
	return rapid.SampledFrom(texts).Draw(t, "option")
}

// compare compares the observable state.
func (w *queueWalk) compare(t *rapid.T) {
	for _, e := range w.twin.peek("s").entries {
		if id := e.id.String(); !slices.Contains(w.ids, id) {
			w.ids = append(w.ids, id)
		}
	}
	if w.machine == nil {
		return
	}
	for _, line := range []string{
		"XRANGE s - +", "XPENDING s g - + 1000", "XPENDING s h - + 1000", "XRANGE {s}.dead - +", "XQ.INFO s", "XQ.SCHEDULED s - +", "XQ.SCHEDULED s - + COUNT 1",
	} {
		args := strings.Fields(line)
		if got, want := sizeless(w.machine.do(args...)), sizeless(w.twin.do(args...)); got != want {
			t.Fatalf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

// sizeless returns a reply of XQ.INFO without the sizes and the fields of delivery rules, which the twin does not model.
func sizeless(reply string) string {
	return entrySizes.ReplaceAllString(ruleFields.ReplaceAllString(reply, ""), `"$1", ?`)
}

var ruleFields = regexp.MustCompile(`, "skipped", [^]]*`)

var entrySizes = regexp.MustCompile(`"(bytes|lag-bytes)", \d+`)

func (w *queueWalk) run(t *rapid.T) {
	w.twin = newQueueTwin(commandstest.CoreTime, groups.Jitter)
	w.byHand = w.machine != nil && rapid.Bool().Draw(t, "by hand")
	w.idles = rapid.IntRange(0, 3).Draw(t, "idles") == 0
	w.retains, w.ids, w.witness = w.idles, nil, nil
	if !w.byHand {
		w.witness = newQueueWitness()
	}
	for range 3 {
		w.add(t)
	}
	w.do(t, "XGROUP CREATE s g 0")
	w.set(t)
	t.Repeat(w.actions())
}

// The twin itself satisfies the guarantees of work queues.
func TestQueueTwinKeepsPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { (&queueWalk{orders: true}).run(t) })
}

// The machine returns the same replies as the twin for any sequence of commands, at the levels that
// older logs replay.
func TestQueuesAgreeWithTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		m := &queueMachine{applier: maybePacking(t)}
		m.setLevel(rapid.SampledFrom([]uint32{3, 4}).Draw(t, "level"))
		(&queueWalk{machine: m, orders: m.level == 3}).run(t)
	})
}

// actions returns the actions of a random walk.
func (w *queueWalk) actions() map[string]func(*rapid.T) {
	all := map[string]func(*rapid.T){
		"": w.compare, "add": w.add, "add more": w.add, "history": w.history, "ack": w.ack, "ackDel": w.ackDel,
		"del": w.del, "trim": w.trim, "claim": w.claim, "autoClaim": w.autoClaim, "nack": w.nack,
		"delConsumer": w.delConsumer, "create": w.create, "restore": w.restore, "outage": w.outage,
		"set": w.set, "touch": w.touch, "nackOwn": w.nackOwn, "redrive": w.redrive, "schedule": w.schedule, "cancel": w.cancel, "keep": w.keep,
	}
	for i := range 6 { // weight reads and clock ticks, which drive entries forward
		all[fmt.Sprint("read ", i)], all[fmt.Sprint("clock ", i)] = w.read, w.clock
	}
	if w.idles {
		all["longClock"] = func(t *rapid.T) { w.pass(t, rapid.Int64Range(20000, 70000).Draw(t, "ms")) }
	}
	if w.byHand {
		maps.Copy(all, map[string]func(*rapid.T){"setID": w.setID, "destroy": w.destroy})
	}
	return all
}

func (w *queueWalk) restore(t *rapid.T) {
	if m, ok := w.machine.(*queueMachine); ok {
		m.restore(t)
	}
}

func (w *queueWalk) outage(t *rapid.T) {
	ms := rapid.Int64Range(1000, 3000).Draw(t, "ms")
	w.twin.outage(ms)
	if m, ok := w.machine.(*queueMachine); ok {
		m.outage(ms)
	}
	w.observe(t, []string{"OUTAGE", fmt.Sprint(ms)}, "")
}

func (w *queueWalk) clock(t *rapid.T) {
	ms := rapid.Int64Range(1, 150).Draw(t, "ms")
	if w.retains {
		ms += 1000
	}
	w.pass(t, ms)
}

func (w *queueWalk) add(t *rapid.T) {
	w.do(t, "XADD s * %s", rapid.SampledFrom([]string{"k a", "k a", "k b", "f v"}).Draw(t, "fields"))
	w.compare(t)
}

func (w *queueWalk) read(t *rapid.T) {
	w.do(t, "XREADGROUP GROUP %s %s COUNT %d %s %s STREAMS s >", w.drawGroup(t), drawnConsumer.Draw(t, "consumer"),
		rapid.IntRange(1, 4).Draw(t, "count"), maybe(t, "", "CLAIM 0", "CLAIM 100"), maybe(t, "", "NOACK"))
}

func (w *queueWalk) history(t *rapid.T) {
	w.do(t, "XREADGROUP GROUP %s %s COUNT %d STREAMS s 0", w.drawGroup(t), drawnConsumer.Draw(t, "consumer"), rapid.IntRange(1, 4).Draw(t, "count"))
}

func (w *queueWalk) ack(t *rapid.T) {
	_, ids, _ := strings.Cut(w.drawIDs(t), " ")
	w.do(t, "XACK s %s %s", w.drawGroup(t), ids)
}

func (w *queueWalk) ackDel(t *rapid.T) {
	w.do(t, "XACKDEL s %s %s IDS %s", w.drawGroup(t), drawnPolicy.Draw(t, "policy"), w.drawIDs(t))
}

func (w *queueWalk) del(t *rapid.T) {
	_, ids, _ := strings.Cut(w.drawIDs(t), " ")
	w.do(t, "XDEL s %s", ids)
}

func (w *queueWalk) trim(t *rapid.T) {
	w.do(t, "XTRIM s MAXLEN %d %s", rapid.IntRange(3, 20).Draw(t, "length"), drawnPolicy.Draw(t, "policy"))
}

func (w *queueWalk) claim(t *rapid.T) {
	_, ids, _ := strings.Cut(w.drawIDs(t), " ")
	options := maybe(t, "", "JUSTID")
	if w.byHand {
		options += maybe(t, "", " FORCE") + maybe(t, "", " IDLE 200") + maybe(t, "", " RETRYCOUNT 0", " RETRYCOUNT 5")
	}
	w.do(t, "XCLAIM s %s %s %d %s %s", w.drawGroup(t), drawnConsumer.Draw(t, "consumer"), rapid.SampledFrom([]int{0, 100}).Draw(t, "idle"), ids, options)
}

func (w *queueWalk) autoClaim(t *rapid.T) {
	w.do(t, "XAUTOCLAIM s %s %s %d - COUNT %d %s", w.drawGroup(t), drawnConsumer.Draw(t, "consumer"),
		rapid.SampledFrom([]int{0, 100}).Draw(t, "idle"), rapid.IntRange(1, 3).Draw(t, "count"), maybe(t, "", "JUSTID"))
}

var drawnMode = rapid.SampledFrom([]string{"SILENT", "FAIL", "FAIL", "FATAL"})

func (w *queueWalk) nack(t *rapid.T) {
	options := ""
	if w.byHand {
		options = maybe(t, "", "FORCE") + maybe(t, "", " RETRYCOUNT 0", " RETRYCOUNT 5")
	}
	w.do(t, "XNACK s %s %s IDS %s %s", w.drawGroup(t), drawnMode.Draw(t, "mode"), w.drawIDs(t), options)
}

func (w *queueWalk) delConsumer(t *rapid.T) {
	w.do(t, "XGROUP DELCONSUMER s %s %s", w.drawGroup(t), drawnConsumer.Draw(t, "consumer"))
}

func (w *queueWalk) create(t *rapid.T) {
	if w.twin.stream("s").groups["h"] != nil {
		t.Skip("there is one")
	}
	w.do(t, "XGROUP CREATE s h 0")
}

func (w *queueWalk) destroy(t *rapid.T) { w.do(t, "XGROUP DESTROY s %s", w.drawGroup(t)) }

func (w *queueWalk) setID(t *rapid.T) {
	w.do(t, "XGROUP SETID s %s %s", w.drawGroup(t), rapid.SampledFrom(append([]string{"0-0"}, w.ids...)).Draw(t, "id"))
}

// set draws the settings of a group.
func (w *queueWalk) set(t *rapid.T) {
	line := "XQ.SET s GROUP " + w.drawGroup(t)
	if rapid.IntRange(0, 5).Draw(t, "queue") > 0 {
		line += fmt.Sprintf(" ACKWAIT %d", rapid.Int64Range(100, 300).Draw(t, "ms"))
		line += maybe(t, " BACKOFF 0 0", " BACKOFF 50 150", "") + maybe(t, "", " MAXINFLIGHT 1", " MAXINFLIGHT 3")
		line += maybe(t, " DEADLETTER 2 {s}.dead", " DEADLETTER 1 {s}.dead", "")
		if w.orders {
			line += maybe(t, " ORDERBY k", "")
		}
	}
	if w.idles {
		line += maybe(t, "", " CONSUMERIDLE 60000") + maybe(t, "", " GROUPIDLE 60000")
	}
	w.do(t, "%s", line)
}

// drawOwned returns a group, a consumer, and a count followed by IDs, most of which the consumer has in flight.
func (w *queueWalk) drawOwned(t *rapid.T) (group, consumer, ids string) {
	group, consumer = w.drawGroup(t), drawnConsumer.Draw(t, "consumer")
	for _, p := range w.twin.peek("s").groups[group].pel {
		if p.owner == consumer && rapid.IntRange(0, 3).Draw(t, "own") > 0 {
			return group, consumer, "1 " + p.id.String()
		}
	}
	return group, consumer, w.drawIDs(t)
}

func (w *queueWalk) touch(t *rapid.T) {
	group, consumer, ids := w.drawOwned(t)
	w.do(t, "XQ.TOUCH s %s %s IDS %s", group, consumer, ids)
}

func (w *queueWalk) nackOwn(t *rapid.T) {
	group, consumer, ids := w.drawOwned(t)
	w.do(t, "XQ.NACK s %s %s %s IDS %s %s %s", group, consumer, drawnMode.Draw(t, "mode"), ids,
		rapid.SampledFrom([]string{"", "DELAY 0", "DELAY 120"}).Draw(t, "delay"), maybe(t, "", "ERROR oops"))
}

func (w *queueWalk) redrive(t *rapid.T) {
	w.do(t, "XQ.REDRIVE {s}.dead s %s - + COUNT %d", w.drawGroup(t), rapid.IntRange(1, 3).Draw(t, "count"))
}

func (w *queueWalk) schedule(t *rapid.T) {
	w.do(t, "XQ.SCHEDULE s %s %s IN %d %s * k a", drawnConsumer.Draw(t, "name"), maybe(t, "", "NX"), rapid.IntRange(0, 300).Draw(t, "ms"), maybe(t, "", "EVERY 1000"))
}

func (w *queueWalk) cancel(t *rapid.T) { w.do(t, "XQ.CANCEL s %s", drawnConsumer.Draw(t, "name")) }

// keep draws the settings of the stream.
func (w *queueWalk) keep(t *rapid.T) {
	w.retains = true
	w.do(t, "XQ.SET s %s %s", rapid.SampledFrom([]string{"", "MAXLEN 0 ACKED", "MAXLEN 0 ACKED", "MAXLEN 5 ACKED", "MAXLEN 10", "MAXAGE 2000"}).Draw(t, "limit"),
		maybe(t, "", "REFUSE 4"))
	w.pass(t, 1000)
}
