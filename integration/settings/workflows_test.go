package settings

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// The model knows which jobs it has seen succeed or has cancelled. For all other outcomes it asks XQ.JOB
// about the job's entry, and derives from that what must have happened to the dependents.
func TestWorkflowsAgreeWithModelBesideEachSetting(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for name, base := range bases {
		for _, o := range queueopts.All.Where(func(o *queueopts.Option) bool { return o != queueopts.PerShard }) {
			t.Run(name+"/"+o.Token, func(t *testing.T) {
				eachSeed(t, append(slices.Clip(base), o.Token, "HISTORY"), simulateWorkflows)
			})
		}
	}
}

func simulateWorkflows(t *testing.T, tokens []string, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, hashOf(tokens)))
	args, ok := drawArguments(tokens, rng)
	if !ok || args.reordersKeys() {
		return
	}
	f := &flows{machine: newMachine(t, table, seed), rng: rng, args: args}
	f.transcript = []string{fmt.Sprint("-seed ", seed, " -seeds 1")}
	f.do("XQ.SET jobs %s", args.in(queueopts.Stream))
	for range stepsPerRun {
		f.step()
		f.settle(oneOfNumbers(rng, 0, 0, 0, 50, 400))
		f.check()
	}
}

func oneOfNumbers(rng *rand.Rand, all ...int64) int64 { return all[rng.IntN(len(all))] }

// flowJob is a named job in the model.
type flowJob struct {
	name   string
	after  []*flowJob
	always bool
	due    int64 // of a job that was scheduled with IN

	added, forced, cancelled, done bool
	id                             string // empty if retention has deleted the entry at once
	outcome                        string // the field that its dependents get, once it is done
	rerun                          bool   // it was finished again after its success
	isResultFromHistory            bool   // which may have dropped it
	orphaned                       bool   // its group was deleted
}

// flows is random work on graphs of jobs, in the group g of the stream jobs.
type flows struct {
	*machine
	rng      *rand.Rand
	args     arguments
	jobs     []*flowJob // each after its dependencies
	hasGroup bool
	entries  int // how many the stream must have got
}

var (
	unknownName  = regexp.MustCompile(`unknown dependency '([^']+)'`)
	firstID      = regexp.MustCompile(`"(\d+-\d+)"`)
	pendingOwner = regexp.MustCompile(`"[-\d]+", "(\w+)"`)
)

func capture(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

func field(reply, name string) string {
	_, rest, _ := strings.Cut(reply, `"`+name+`", `)
	value, _, _ := strings.Cut(rest, ",")
	if value == "nil" {
		return ""
	}
	return strings.Trim(value, `"]`)
}

// try runs a command that may fail.
func (f *flows) try(format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	reply := f.query(line)
	f.transcript = append(f.transcript, line+" => "+reply)
	return reply
}

func (f *flows) status(selector string) string {
	return f.query("XQ.JOB jobs g " + selector + " ORNEW")
}

// pick returns one of the latest jobs with a property, or nil.
func (f *flows) pick(has func(*flowJob) bool) *flowJob {
	all := slices.DeleteFunc(slices.Clone(f.jobs), func(j *flowJob) bool { return !has(j) })
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1-f.rng.IntN(min(len(all), 6))]
}

func (f *flows) step() {
	switch n := f.rng.IntN(100); {
	case n < 28:
		f.add()
	case n < 40 && !f.hasGroup:
		f.createGroup()
	case n < 55:
		f.try("XREADGROUP GROUP g %s COUNT 2 STREAMS jobs >", oneOf(f.rng, "a", "a", "b"))
	case n < 82:
		f.finish()
	case n < 92:
		f.repair()
	default:
		f.disturb()
	}
}

func (f *flows) createGroup() {
	f.do("XGROUP CREATE jobs g 0")
	f.do("XQ.SET jobs GROUP g %s", f.args.in(queueopts.Group))
	f.hasGroup = true
	for _, j := range f.jobs {
		j.orphaned = false
	}
}

func (f *flows) add() {
	j := &flowJob{name: fmt.Sprint("j", len(f.jobs)), always: f.rng.IntN(4) == 0}
	if f.rng.IntN(3) > 0 {
		j.name = fmt.Sprintf("w%d/t/%d", len(f.jobs)/8, len(f.jobs))
	}
	var names []string
	for range f.rng.IntN(4) {
		if d := f.pick(f.isPredictable); d != nil {
			names = append(names, d.name)
			if !slices.Contains(j.after, d) {
				j.after = append(j.after, d)
				d.isResultFromHistory = d.isResultFromHistory || (d.done && !f.isAwaited(d))
			}
		}
	}
	trigger := fmt.Sprintf("AFTER g %d %s", len(names), strings.Join(names, " "))
	if j.always {
		trigger += " ALWAYS"
	}
	if f.rng.IntN(8) == 0 {
		j.after, j.due, trigger = nil, f.now+300, "IN 300"
	}
	reply := f.try("XQ.SCHEDULE jobs %s %s * %s %s %s %s type t name %[1]s", j.name, trigger, keyField, oneOf(f.rng, keys...), otherField, oneOf(f.rng, "1", "1", "2"))
	switch unknown := capture(unknownName, reply); {
	case reply == "1":
		f.jobs = append(f.jobs, j)
	case unknown != "":
		if state := field(f.status("NAME "+unknown), "state"); state != "unknown" {
			f.fail("the dependency is %s", state)
		}
	case !isFull(reply):
		f.fail("the job was rejected")
	}
}

// isPredictable excludes a job that nothing waits for, and that a seek or a new group has revived.
// The stream then knows only its latest run.
func (f *flows) isPredictable(d *flowJob) bool {
	if !d.added || f.isAwaited(d) {
		return true
	}
	state := field(f.status("NAME "+d.name), "state")
	return !d.orphaned && !d.rerun && d.done == (state == "done") && d.cancelled == (state == "cancelled") || state == "unknown" && !d.done
}

func (f *flows) isAwaited(d *flowJob) bool {
	return slices.ContainsFunc(f.jobs, func(j *flowJob) bool { return j.waits() && slices.Contains(j.after, d) })
}

func (f *flows) unfinished() *flowJob {
	return f.pick(func(j *flowJob) bool { return j.id != "" && !j.done && !j.cancelled })
}

func (f *flows) finish() {
	pending := f.query("XPENDING jobs g - + 1000")
	j := f.pick(func(j *flowJob) bool { return strings.Contains(pending, `["`+j.id+`"`) })
	if j == nil {
		return
	}
	before := f.status(j.id)
	j.rerun = j.done
	if f.rng.IntN(4) == 0 {
		f.try("XQ.NACK jobs g %s %s IDS 1 %s", cmp.Or(field(before, "consumer"), "a"), oneOf(f.rng, "FAIL", "FATAL", "FATAL"), j.id)
		return
	}
	isParked := strings.Contains(f.query("XPENDING jobs g "+j.id+" "+j.id+" 1"), "9223372036854775807") && field(before, "state") != "running"
	how := [][2]string{
		{"XACK jobs g %s", `"after:%s", ""`}, {"XACKDEL jobs g IDS 1 %s", `"after:%s", ""`},
		{"XQ.ACK jobs g %s r", `"after:%s", "r"`}, {"XQ.ACK jobs g %s - DROPPED", `"dropped:%s", ""`},
	}[f.rng.IntN(4)]
	if reply := f.try(how[0], j.id); (reply == "1" || reply == "[1]") && !isParked && !j.done && !j.cancelled {
		j.done, j.outcome = true, fmt.Sprintf(how[1], j.name)
	}
}

func (j *flowJob) waits() bool { return !j.added && !j.cancelled }

func (f *flows) repair() {
	entry, waiting := f.unfinished(), f.pick((*flowJob).waits)
	switch n := f.rng.IntN(3); {
	case n == 0 && entry != nil:
		f.try("XQ.RETRY jobs g %s", entry.id)
	case n == 1 && waiting != nil:
		waiting.forced = f.isBlocked(waiting)
		if got := f.do("XQ.RETRY jobs g NAME %s", waiting.name); (got == "[1]") != waiting.forced {
			f.fail("the model has the job as blocked: %v", waiting.forced)
		}
	default:
		f.redrive()
	}
}

func (f *flows) redrive() {
	before := f.entriesAdded()
	f.try("XQ.REDRIVE %s jobs g - + COUNT 1", deadLetters)
	if f.entriesAdded() == before {
		return
	}
	f.entries++
	last := f.query("XREVRANGE jobs + - COUNT 1")
	if j := f.pick(func(j *flowJob) bool { return j.name == field(last, "name") }); j != nil && !j.done {
		j.id = capture(firstID, last)
	}
}

func (f *flows) disturb() {
	entry, waiting := f.unfinished(), f.pick((*flowJob).waits)
	switch n := f.rng.IntN(12); {
	case n < 2 && waiting != nil:
		waiting.cancelled = true
		f.do("XQ.CANCEL jobs %s", waiting.name)
	case n < 4 && entry != nil:
		entry.cancelled = f.do("XQ.ABORT jobs %s", entry.id) == "[1]"
	case n < 5 && entry != nil:
		f.do(oneOf(f.rng, "XDEL jobs %s", "XDELEX jobs DELREF IDS 1 %s", "XTRIM jobs MINID %s"), entry.id)
	case n < 6 && entry != nil:
		f.try("XGROUP SETID jobs g %s", oneOf(f.rng, "0", "$", entry.id))
	case n < 7:
		f.try("%s", oneOf(f.rng, "XREADGROUP GROUP g a COUNT 1 NOACK STREAMS jobs >", "XGROUP DELCONSUMER jobs g a", "XAUTOCLAIM jobs g b 0 0", "XGROUP DESTROY jobs g"))
	case n < 9:
		f.do("RENAME jobs {jobs}.moved")
		f.do("RENAME {jobs}.moved jobs")
	default:
		f.View() // the next change copies the stream
	}
}

// settle runs the maintenance that is due. Between its steps, the stream is sometimes replaced by its dump.
func (f *flows) settle(ms int64) {
	if f.rng.IntN(5) == 0 {
		k, _ := f.State().DB(0).Get([]byte("jobs"), f.now)
		r := commands.Request{Args: append(commands.ArgsOf([]string{"RESTORE", "jobs", "0"}), k.AppendDump(nil), []byte("REPLACE"))}
		r.Command, _ = f.table.Find(r.Args)
		f.begin()
		if reply, _ := f.Apply(r, 0, nil); string(reply) != "+OK\r\n" {
			f.fail("RESTORE: %s", reply)
		}
		f.transcript = append(f.transcript, "DUMP and RESTORE")
	}
	f.advance(ms)
}

func (f *flows) stream() *keyspace.StreamValue {
	k, _ := f.State().DB(0).Get([]byte("jobs"), f.now)
	s, _ := k.Stream()
	return s
}

func (f *flows) entriesAdded() int { return int(f.stream().EntriesAdded()) }

// hasFailed reports whether a dependency cannot succeed without an operator.
func (f *flows) hasFailed(d *flowJob) bool {
	switch {
	case d.done, f.isStopping(d):
		return false
	case d.cancelled, d.orphaned, d.added && d.id == "":
		return true
	case !d.added:
		return f.isBlocked(d)
	}
	if owner := capture(pendingOwner, f.query("XPENDING jobs g "+d.id+" "+d.id+" 1")); owner != "" {
		return false // even if its entry is deleted, the consumer can acknowledge it
	}
	state := field(f.status(d.id), "state")
	id, _ := streams.ParseID([]byte(d.id), 0)
	if g := f.stream().Group([]byte("g")); state == "unknown" && g != nil && groups.WillExamine(g, id) && f.query("XRANGE jobs "+d.id+" "+d.id) != "[]" {
		return false // a filter has yet to skip it
	}
	return !slices.Contains([]string{"scheduled", "waiting", "running", "retrying"}, state)
}

// isStopping reports whether a cancelled job is still pending.
func (f *flows) isStopping(d *flowJob) bool {
	return d.cancelled && d.id != "" && capture(pendingOwner, f.query("XPENDING jobs g "+d.id+" "+d.id+" 1")) != ""
}

func (f *flows) isBlocked(j *flowJob) bool {
	return !j.always && !j.forced && slices.ContainsFunc(j.after, f.hasFailed)
}

func (f *flows) isReady(j *flowJob) bool {
	undecided := func(d *flowJob) bool { return !d.done && !(j.always && f.hasFailed(d)) }
	return j.forced || j.due <= f.now && !slices.ContainsFunc(j.after, undecided)
}

func (f *flows) check() {
	if f.hasGroup && strings.HasPrefix(f.query("XPENDING jobs g"), "-NOGROUP") {
		f.hasGroup = false
		for _, j := range f.jobs {
			j.orphaned = j.added
		}
	}
	blocked := 0
	for _, j := range f.jobs {
		if j.waits() && f.checkWaiting(j) {
			blocked++
		}
	}
	if got := f.entriesAdded(); got != f.entries {
		f.fail("the stream has got %d entries, want %d", got, f.entries)
	}
	warns := slices.ContainsFunc(f.health(), func(w overview.Finding) bool { return w.Kind == "jobs-blocked" })
	if warns != (blocked > 0) {
		f.fail("%d jobs are blocked, and health warns: %v", blocked, warns)
	}
	if err := f.State().Check(); err != nil {
		f.fail("%v", err)
	}
}

// checkWaiting advances a job that was waiting, and compares it.
func (f *flows) checkWaiting(j *flowJob) (blocked bool) {
	got := f.status("NAME " + j.name)
	waits := field(got, "state") == "scheduled" && field(got, "id") == ""
	switch {
	case !j.always && !j.forced && slices.ContainsFunc(j.after, func(d *flowJob) bool { return d.cancelled && !d.done && !f.isStopping(d) }):
		j.cancelled = true
		if state := field(got, "state"); state != "cancelled" && state != "unknown" { // the history may be short
			f.fail("%s must be cancelled: %s", j.name, got)
		}
	case f.isReady(j) == waits:
		f.fail("the model has %s as ready: %v; %s", j.name, waits, got)
	case !waits:
		f.checkReleased(j)
	case f.isBlocked(j) != (field(got, "blocked-by") != ""):
		f.fail("the model has %s as blocked: %v; %s", j.name, f.isBlocked(j), got)
	}
	return field(got, "blocked-by") != ""
}

func (f *flows) checkReleased(j *flowJob) {
	j.added = true
	f.entries++
	all := f.query("XRANGE jobs - +")
	j.id = capture(regexp.MustCompile(`\["(\d+-\d+)", \[[^]]*"name", "`+j.name+`"`), all)
	if j.id == "" {
		j.id = field(f.status("NAME "+j.name), "id")
		return
	}
	entry := f.query("XRANGE jobs " + j.id + " " + j.id)
	for _, d := range j.after {
		want := d.outcome
		if !d.done {
			want = `"failed:` + d.name + `"`
		}
		isDropped := d.isResultFromHistory && strings.Contains(entry, `"dropped:`+d.name+`"`)
		if !strings.Contains(entry, want) && !isDropped {
			f.fail("%s lacks %s: %s", j.name, want, entry)
		}
	}
}

func TestHealthNamesAMissingGroupOnceTheStreamHasAQueue(t *testing.T) {
	m := newMachine(t, table, 1)
	m.do("XQ.SCHEDULE jobs a IN 9000 * f v")
	m.do("XQ.SCHEDULE jobs b AFTER wrokers 1 a * f v")
	m.do("XGROUP CREATE jobs workers 0")
	before := m.health()
	m.do("XQ.SET jobs GROUP workers ACKWAIT 1000")
	if after := m.health(); len(before) != 0 || len(after) != 1 || after[0].Kind != "awaited-group-missing" || after[0].Group != "wrokers" {
		t.Errorf("health had %v, and has %v", before, after)
	}
}
