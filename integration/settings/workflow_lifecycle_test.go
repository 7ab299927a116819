package settings

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// Unlike flows, this model asks the server for no outcome. It predicts the state of each step and each
// workflow from the commands alone, also when the history is too small for a single result.
func TestWholeWorkflowsAgreeWithModel(t *testing.T) {
	for _, settings := range []string{"", "HISTORYBYTES 1024", "HISTORYBYTES 4096 ORDERBY " + keyField} {
		t.Run(settings, func(t *testing.T) { eachSeed(t, strings.Fields(settings), simulateLifecycles) })
	}
}

func simulateLifecycles(t *testing.T, settings []string, seed uint64) {
	l := &lifecycles{flows: flows{machine: newMachine(t, table, seed), rng: rand.New(rand.NewPCG(seed, hashOf(settings)))}}
	l.transcript = []string{fmt.Sprint("-seed ", seed, " -seeds 1")}
	l.all, l.evicts = []*modelFlow{{id: "w"}, {id: "w/x"}, {id: "w7"}}, len(settings) > 0
	l.do("XGROUP CREATE jobs g 0 MKSTREAM")
	l.do("XQ.SET jobs GROUP g ACKWAIT 100000000 HISTORY 100000000 DEADLETTER 1000 %s %s", deadLetters, strings.Join(settings, " "))
	l.do("XQ.SET jobs MAXLEN 0 ACKED")

	for range 10 * stepsPerRun {
		l.act(l.all[l.rng.IntN(len(l.all))])
		l.settle(oneOfNumbers(l.rng, 0, 0, 1500))
		for _, f := range l.all {
			f.propagate()
			l.compare(f)
		}
		l.compareHealth()
		if err := l.State().Check(); err != nil {
			l.fail("%v", err)
		}
	}
}

// modelStep has the states of XQ.WORKFLOW STEPS.
type modelStep struct {
	name, state    string
	after          []*modelStep
	always, spared bool
	givenUp        bool // it is dead, and counts as cancelled
}

func (s *modelStep) is(states ...string) bool { return slices.Contains(states, s.state) }

func (s *modelStep) isCancelled() bool { return s.is("cancelled") || s.givenUp }

// cancel is XQ.CANCEL or XQ.ABORT.
func (s *modelStep) cancel() {
	switch s.state {
	case "running":
		s.state = "cancelling"
	case "scheduled", "blocked", "waiting":
		s.state = "cancelled"
	case "dead":
		s.givenUp = true
	}
}

type modelFlow struct {
	id        string
	steps     []*modelStep // each after its dependencies
	cancelled bool
}

func (f *modelFlow) has(states ...string) bool {
	return slices.ContainsFunc(f.steps, func(s *modelStep) bool { return s.is(states...) && !s.givenUp })
}

func (f *modelFlow) state() string {
	switch isActive := f.has("scheduled", "waiting", "running", "cancelling"); {
	case isActive && f.cancelled:
		return "cancelling"
	case isActive:
		return "running"
	case f.has("blocked", "dead"):
		return "blocked"
	case f.cancelled:
		return "cancelled"
	case slices.ContainsFunc(f.steps, (*modelStep).isCancelled):
		return "incomplete"
	}
	return "done"
}

func (f *modelFlow) hasEnded() bool {
	return !f.has("scheduled", "waiting", "running", "cancelling", "blocked", "dead")
}

// propagate does all that follows from the latest command.
func (f *modelFlow) propagate() {
	for _, s := range f.steps {
		if f.cancelled && (!s.spared || s.is("dead")) {
			s.cancel()
		}
	}
	hasFailed := func(d *modelStep) bool { return d.is("dead", "blocked", "cancelled") }
	isOpen := func(d *modelStep) bool { return !d.is("done") && !hasFailed(d) }
	for _, s := range f.steps {
		switch {
		case !s.is("scheduled", "blocked"):
		case !s.always && slices.ContainsFunc(s.after, (*modelStep).isCancelled):
			s.state = "cancelled"
		case !s.always && slices.ContainsFunc(s.after, hasFailed):
			s.state = "blocked"
		case slices.ContainsFunc(s.after, isOpen), f.cancelled && f.has("cancelling"):
			s.state = "scheduled"
		default:
			s.state = "waiting"
		}
	}
}

type lifecycles struct {
	flows
	all    []*modelFlow
	evicts bool // an ended workflow may be forgotten while another has ended
}

// one returns a random step in one of the states, or in any state. It returns nil if there is none.
func (l *lifecycles) one(f *modelFlow, states ...string) *modelStep {
	all := slices.DeleteFunc(slices.Clone(f.steps), func(s *modelStep) bool { return states != nil && !s.is(states...) })
	if len(all) == 0 {
		return nil
	}
	return all[l.rng.IntN(len(all))]
}

func (l *lifecycles) expect(want, format string, args ...any) {
	if got := l.try(format, args...); !strings.Contains(got, want) {
		l.fail("want %s", want)
	}
}

func (l *lifecycles) act(f *modelFlow) {
	switch n := l.rng.IntN(100); {
	case n < 22 || f.steps == nil:
		l.addStep(f)
	case n < 50:
		l.deliver()
	case n < 80:
		l.report(l.one(f, "running", "cancelling"))
	case n < 88:
		l.redriveStep(f, l.one(f, "dead"))
	case n < 91:
		l.cancelStep(l.one(f))
	case n < 94:
		l.expect(map[bool]string{false: "1", true: "0"}[f.hasEnded()], "XQ.WORKFLOW CANCEL jobs %s", f.id)
		f.cancelled = f.cancelled || !f.hasEnded()
	case f.hasEnded():
		l.expect("OK", "XQ.WORKFLOW FORGET jobs %s", f.id)
		*f = modelFlow{id: f.id}
	default:
		l.expect("has not ended", "XQ.WORKFLOW FORGET jobs %s", f.id)
	}
}

func (l *lifecycles) addStep(f *modelFlow) {
	s, prefix := &modelStep{state: "scheduled"}, f.id
	if parent := l.one(f, "running", "cancelling"); parent != nil && l.rng.IntN(3) > 0 {
		hash := sha256.Sum256([]byte(parent.name))
		prefix, s.spared = fmt.Sprintf("%s/~%x", f.id, hash[:8]), parent.spared
	}
	s.name = fmt.Sprint(prefix, "/t/", l.rng.IntN(12))

	want := "1"
	if f.cancelled && !s.spared {
		want = "-CANCELLED"
	} else if slices.ContainsFunc(f.steps, func(old *modelStep) bool { return old.name == s.name }) {
		want = "0"
	}

	var names []string
	for range l.rng.IntN(3) {
		if d := l.one(f); d != nil {
			s.after, names = append(s.after, d), append(names, d.name)
		}
	}
	if l.rng.IntN(4) == 0 {
		s.always, s.spared, names = true, true, append(names, "ALWAYS")
	}
	l.expect(want, "XQ.SCHEDULE jobs %s AFTER g %d %s * type t name %[1]s", s.name, len(s.after), strings.Join(names, " "))
	if want == "1" {
		f.steps = append(f.steps, s)
	}
}

func (l *lifecycles) deliver() {
	name := field(l.do("XREADGROUP GROUP g a COUNT 1 STREAMS jobs >"), "name")
	for _, f := range l.all {
		for _, s := range f.steps {
			if s.is("waiting") && s.name == name {
				s.state = "running"
				return
			}
		}
	}
	if name != "" || slices.ContainsFunc(l.all, func(f *modelFlow) bool { return f.has("waiting") }) {
		l.fail("the model has other waiting steps")
	}
}

func (l *lifecycles) report(s *modelStep) {
	if s == nil {
		return
	}
	id, next := field(l.status("NAME "+s.name), "id"), "done"
	switch l.rng.IntN(5) {
	case 0:
		l.do("XQ.NACK jobs g a SILENT IDS 1 %s", id)
		next = "waiting"
	case 1:
		l.do("XQ.NACK jobs g a FATAL IDS 1 %s ERROR %s", id, strings.Repeat("e", 400))
		next = "dead"
	default:
		l.do("XQ.ACK jobs g %s %s", id, strings.Repeat("r", 700))
	}
	if s.is("cancelling") {
		next = "cancelled"
	}
	s.state = next
}

func (l *lifecycles) redriveStep(f *modelFlow, s *modelStep) {
	if s == nil {
		return
	}
	want := "0]"
	if !s.givenUp && !f.cancelled {
		want, s.state = "1]", "waiting"
	}
	l.expect(want, "XQ.REDRIVE %s jobs g %s %[2]s", deadLetters, field(l.status("NAME "+s.name), "dead-id"))
}

func (l *lifecycles) cancelStep(s *modelStep) {
	if id := field(l.status("NAME "+s.name), "id"); id != "" {
		l.do("XQ.ABORT jobs %s", id)
	} else {
		l.do("XQ.CANCEL jobs %s", s.name)
	}
	s.cancel()
}

var listedStep = regexp.MustCompile(`\["name", "([^"]+)", "type", "t", "state", "(\w+)"`)

func (l *lifecycles) compare(f *modelFlow) {
	info := l.query("XQ.WORKFLOW INFO jobs " + f.id)
	if strings.HasPrefix(info, "-NOWORKFLOW") {
		otherHasEnded := l.stream().Workflows().HasEnded()
		if f.steps != nil && !(l.evicts && f.hasEnded() && otherHasEnded) {
			l.fail("workflow %s is forgotten", f.id)
		}
		*f = modelFlow{id: f.id}
		return
	}

	var got, want []string
	for _, step := range listedStep.FindAllStringSubmatch(l.query("XQ.WORKFLOW STEPS jobs "+f.id+" COUNT 1000"), -1) {
		got = append(got, step[1]+" "+step[2])
	}
	for _, s := range f.steps {
		want = append(want, s.name+" "+s.state)
	}
	slices.Sort(want)
	if !slices.Equal(got, want) || field(info, "state") != f.state() {
		l.fail("workflow %s is %s with\n%q; want %s with\n%q", f.id, field(info, "state"), got, f.state(), want)
	}

	isListed := strings.Contains(l.query("XQ.WORKFLOW LIST jobs"), `["id", "`+f.id+`"`)
	if isListed == f.hasEnded() {
		l.fail("workflow %s is listed: %v", f.id, isListed)
	}
}

func (l *lifecycles) compareHealth() {
	isBlocked := slices.ContainsFunc(l.all, func(f *modelFlow) bool { return f.state() == "blocked" || f.has("blocked") })
	warns := slices.ContainsFunc(l.health(), func(w overview.Finding) bool { return strings.HasSuffix(string(w.Kind), "-blocked") })
	if warns != isBlocked {
		l.fail("health reports blocked jobs or workflows: %v", warns)
	}
}
