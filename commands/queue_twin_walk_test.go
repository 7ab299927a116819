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

// The machine returns the same replies as the twin for any sequence of commands.
func TestQueuesAgreeWithTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		m := &queueMachine{applier: maybePacking(t)}
		m.level = rapid.SampledFrom([]uint32{3, m.level}).Draw(t, "level")
		m.machine.AtLevel(m.level)
		(&queueWalk{machine: m, orders: m.level == 3}).run(t)
	})
}
