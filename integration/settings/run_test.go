package settings

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// run is random work on the stream jobs. Its group g has the drawn options, and h, if any, has none.
type run struct {
	*machine
	rng    *rand.Rand
	args   arguments
	groups []*group

	written int
	jobs    map[string]entry // by ID
	latest  map[string]entry // by key
	deleted map[string]bool  // the keys whose latest entry XDEL has removed
}

var keys = []string{"1", "2", "3", "4"}

func newRun(m *machine, args arguments, rng *rand.Rand) *run {
	r := &run{machine: m, rng: rng, args: args, jobs: map[string]entry{}, latest: map[string]entry{}, deleted: map[string]bool{}}
	r.do("XQ.SET jobs %s", args.in(queueopts.Stream))
	r.groups = []*group{r.createConfigured()}
	if rng.IntN(2) == 0 {
		r.groups = append(r.groups, r.create("h"))
	}
	return r
}

func (r *run) create(name string) *group {
	r.do("XGROUP CREATE jobs %s 0", name)
	return &group{
		name: name, accepts: func(entry) bool { return true }, workers: []*worker{{name: "a"}},
		owed: map[string]int64{}, rebuilt: state{},
	}
}

func (r *run) createConfigured() *group {
	g := r.create("g")
	r.do("XQ.SET jobs GROUP g %s", r.args.in(queueopts.Group))
	g.accepts, g.queue = r.args.accepts, r.args.has("ACKWAIT")
	if g.queue {
		g.workers = append(g.workers, &worker{name: "b"})
	}
	return g
}

func (r *run) compacts() bool { return r.args.has("COMPACTBY") }

// step runs one random action.
func (r *run) step() {
	g := oneOf(r.rng, r.groups...)
	w := oneOf(r.rng, g.workers...)
	switch n := r.rng.IntN(100); {
	case n < 27:
		r.add()
	case n < 45:
		r.read(g, w)
	case n < 65:
		r.succeed(g, w)
	case n < 75:
		r.stumble(g, w)
	case n < 90:
		r.pass(oneOf[int64](r.rng, 10, 10, 150, 600, 2500))
	case n < 94:
		r.catchUp(g)
	case n < 98:
		r.retryFailed()
	case n < 99:
		r.deleteLatest()
	default:
		r.pass(70_000) // beyond the shortest idle timeouts
	}
}

// add reports whether the stream has accepted an entry.
func (r *run) add() bool {
	r.written++
	e := entry{key: oneOf(r.rng, keys...), other: oneOf(r.rng, "1", "1", "2"), value: fmt.Sprint(r.written)}
	line := fmt.Sprintf("XADD jobs * %s %s %s %s v %s", keyField, e.key, otherField, e.other, e.value)
	if r.args.has("TOMBSTONE") && r.rng.IntN(3) == 0 {
		e.tombstone = true
		line += " " + tombstoneField + " 1"
	}
	reply := r.do("%s", line)
	if isFull(reply) {
		return false
	}
	e.id = strings.Trim(reply, `"`)
	job, absorbed := r.jobs[e.id]
	if !absorbed {
		job = e
	}
	r.jobs[e.id], r.latest[e.key] = job, job
	delete(r.deleted, e.key)
	for _, g := range r.groups {
		if g.accepts(e) {
			g.owed[job.value] = r.now
		}
	}
	return true
}

// pass advances the clock. If the server has deleted the idle group, its workers start anew.
func (r *run) pass(ms int64) {
	r.advance(ms)
	if r.args.has("GROUPIDLE") && !strings.Contains(r.query("XINFO GROUPS jobs"), `"g"`) {
		r.groups[0] = r.createConfigured()
	}
}

func (r *run) deleteLatest() {
	if e, ok := r.latest[oneOf(r.rng, keys...)]; ok && r.compacts() {
		r.deleted[e.key] = r.do("XDEL jobs %s", e.id) == "1" || r.deleted[e.key]
	}
}

var idPattern = regexp.MustCompile(`\d+-\d+`)

// retryFailed does what health advises for dead letters and parked jobs. It acknowledges the parked
// jobs that are obsolete.
func (r *run) retryFailed() {
	if !r.groups[0].queue {
		return
	}
	before := r.lookUp()
	r.do("XQ.REDRIVE %s jobs g - +", deadLetters)
	for _, id := range idPattern.FindAllString(r.query("XQ.JOBS jobs g PARKED"), -1) {
		if id != "0-0" && r.do("XQ.RETRY jobs g %s", id) == "[0]" {
			r.do("XACK jobs g %s", id)
		}
	}
	for key, value := range r.lookUp() {
		if value != before[key] {
			r.fail("a retry has changed the value of key %s from %q to %q", key, before[key], value)
		}
	}
}

func (r *run) stored() []entry { return entriesIn(r.query("XRANGE jobs - +")) }

// lookUp returns the state according to XQ.LATEST. It is empty unless the stream is compacted.
func (r *run) lookUp() state {
	s := state{}
	if r.compacts() {
		for _, e := range entriesIn(r.query("XQ.LATEST jobs " + strings.Join(keys, " "))) {
			s[e.key] = e.value
		}
	}
	return s
}
