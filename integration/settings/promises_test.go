package settings

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/observe/overview"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "the number of runs for each pair; 0: one, and four in the trials")
)

const stepsPerRun = 150

func TestMain(m *testing.M) {
	suite.Tune()
	os.Exit(m.Run())
}

// eachSeed runs a simulation of some options with each seed that the flags ask for.
func eachSeed(t *testing.T, tokens []string, simulate func(t *testing.T, tokens []string, seed uint64)) {
	for i := range cmp.Or(*seeds, 4) {
		t.Run(fmt.Sprint("seed=", *firstSeed+i), func(t *testing.T) {
			if i > 0 && *seeds == 0 {
				suite.Heavy(t, suite.Trials, "a further seed")
			}
			simulate(t, tokens, *firstSeed+i)
		})
	}
}

type promise string

const (
	requestsRun   promise = "every request is followed by a run"
	neverStuck    promise = "no stream is stuck for good"
	readersAgree  promise = "a reader ends with what XQ.LATEST returns"
	latestIsRight promise = "XQ.LATEST returns the last write"
)

// excuses has the warnings that tell an operator that a promise does not hold.
var excuses = map[promise][]overview.Kind{
	neverStuck:   {"retention-blocked", "stream-full"},
	readersAgree: {"compaction-filtered"},
}

// bases has the options to which each pair is added.
var bases = map[string][]string{
	"plain":     nil,
	"unique":    {"UNIQUEBY"},
	"compacted": {"COMPACTBY", "COMPACTAFTER", "TOMBSTONE"},
}

func TestEachPairKeepsThePromisesOrIsReported(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	all := queueopts.All.Where(func(o *queueopts.Option) bool { return o != queueopts.PerShard }) // it is not stored
	for name, base := range bases {
		t.Run(name, func(t *testing.T) {
			for i, a := range all {
				for _, b := range all[i:] {
					t.Run(a.Token+"+"+b.Token, func(t *testing.T) { eachSeed(t, append(slices.Clip(base), a.Token, b.Token), simulatePair) })
				}
			}
		})
	}
}

var table = commandstest.Table()

func simulatePair(t *testing.T, tokens []string, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, hashOf(tokens)))
	args, ok := drawArguments(tokens, rng)
	if !ok {
		return
	}
	m := newMachine(t, table, seed)
	m.transcript = []string{fmt.Sprint("-seed ", seed, " -seeds 1")}
	if args.reordersKeys() {
		checkRejected(m, args)
		return
	}
	r := newRun(m, args, rng)
	for step := range stepsPerRun {
		r.step()
		r.excuseTrimmed()
		if step%10 == 0 || args.has("ACKED") || args.has("ACKWAIT") { // it is expensive, but a key may be revived only briefly
			r.checkLatest()
		}
	}
	r.heal()
	r.checkRequests()
	r.checkReaders()
	r.checkProgress()
	if err := r.State().Check(); err != nil {
		r.fail("%v", err)
	}
}

func checkRejected(m *machine, args arguments) {
	m.do("XQ.SET jobs %s", args.in(queueopts.Stream))
	m.do("XGROUP CREATE jobs g 0")
	if reply := m.query("XQ.SET jobs GROUP g " + args.in(queueopts.Group)); !strings.Contains(reply, "is ordered by its COMPACTBY field") {
		m.fail("an order that can undo a change gets the reply %s", reply)
	}
}

func hashOf(tokens []string) (hash uint64) {
	for _, c := range strings.Join(tokens, " ") {
		hash = 31*hash + uint64(c)
	}
	return hash
}

// drawArguments returns false if the options exclude each other. In many runs it adds what the guides advise.
func drawArguments(tokens []string, rng *rand.Rand) (_ arguments, ok bool) {
	var all options
	for _, token := range tokens {
		if all, ok = all.with(queueopts.All.Find(token), rng); !ok {
			return nil, false
		}
	}
	if rng.IntN(3) == 0 {
		all, _ = all.with(queueopts.All.Find("DEADLETTER"), rng)
	}
	if slices.ContainsFunc(limits, all.has) && rng.IntN(2) == 0 {
		all, _ = all.with(queueopts.All.Find("ACKED"), rng)
	}
	args := all.draw(rng)
	if args.has("COMPACTBY") && args.has("ORDERBY") && rng.IntN(4) > 0 {
		args["ORDERBY"] = []string{keyField}
	}
	return args, true
}

// broken fails the test, unless health has a warning about the promise, for the stream or that group.
func (r *run) broken(p promise, group, format string, args ...any) {
	r.t.Helper()
	excused := slices.ContainsFunc(r.health(), func(f overview.Finding) bool {
		return slices.Contains(excuses[p], f.Kind) && (f.Group == "" || string(f.Group) == group)
	})
	if !excused {
		r.fail("health is silent about the broken promise that %s: %s", p, fmt.Sprintf(format, args...))
	}
}

func hasValue(all []entry, value string) bool {
	return slices.ContainsFunc(all, func(e entry) bool { return e.value == value })
}

// checkLatest compares XQ.LATEST with the last writes, and with a reader that starts now. Trims
// delete the oldest entries, so they are no excuse for that reader.
func (r *run) checkLatest() {
	if !r.compacts() {
		return
	}
	stored, found, rebuilt := r.stored(), r.lookUp(), state{}
	for _, e := range stored {
		rebuilt.apply(e)
	}
	for _, key := range keys {
		e, want := r.latest[key], ""
		if !e.tombstone && !r.removed(e, stored) {
			want = e.value
		}
		if found[key] != want {
			r.broken(latestIsRight, "", "key %s has %q, want %q", key, found[key], want)
		}
		if rebuilt[key] != want && !r.deleted[key] {
			r.broken(readersAgree, "", "a new reader has %q for key %s, want %q", rebuilt[key], key, want)
		}
	}
}

// removed reports whether XDEL or a trim may have removed the latest entry of a key.
func (r *run) removed(latest entry, stored []entry) bool {
	return (r.deleted[latest.key] || r.args.trims()) && !hasValue(stored, latest.value)
}

// holds reports whether retention keeps the entries that a group has not finished.
func (r *run) holds(g *group) bool { return g.queue || r.args.has("ACKED") || r.args.has("UNIQUEBY") }

// excuseTrimmed forgets the requests that the operator has allowed retention to delete.
func (r *run) excuseTrimmed() {
	if r.compacts() || !r.args.trims() {
		return
	}
	stored := r.stored()
	bySize := r.args.has("MAXLEN") || r.args.has("MAXBYTES")
	for _, g := range r.groups {
		for value, at := range g.owed {
			old := r.args.has("MAXAGE") && r.now-at >= r.args.number("MAXAGE")
			if !r.holds(g) && (old || bySize) && !hasValue(stored, value) {
				delete(g.owed, value)
			}
		}
	}
}

// heal lets healthy workers and the operator finish all jobs.
func (r *run) heal() {
	const maxRounds = 300
	for round, calm := 0, 0; calm < 3; round++ {
		if round == maxRounds {
			r.broken(neverStuck, "g", "jobs are left after %d rounds: %s", round, r.query("XPENDING jobs g - + 10"))
			return
		}
		r.retryFailed()
		for _, g := range r.groups {
			r.catchUp(g)
		}
		calm++
		if r.hasJobs() {
			calm = 0
		}
		r.pass(5000)
		r.excuseTrimmed()
	}
}

// hasJobs reports whether a group has pending entries or a backlog, or a stored job is still owed.
func (r *run) hasJobs() bool {
	info := r.query("XINFO GROUPS jobs")
	if strings.Count(info, `"pending", 0,`) < len(r.groups) {
		return true
	}
	owes := func(g *group) bool { return slices.ContainsFunc(r.stored(), g.owes) }
	return r.lags(info) || (!r.compacts() && slices.ContainsFunc(r.groups, owes))
}

func (g *group) owes(e entry) bool {
	_, ok := g.owed[e.value]
	return ok
}

func (r *run) lags(info string) bool {
	return strings.Count(info, `"lag", 0`)+strings.Count(info, `"lag", nil`) < len(r.groups)
}

// checkRequests omits compacted streams, in which a later change makes a request obsolete.
func (r *run) checkRequests() {
	for _, g := range r.groups {
		if len(g.owed) > 0 && !r.compacts() {
			r.broken(requestsRun, g.name, "group %s has not received the jobs %v", g.name, g.owed)
		}
	}
}

func (r *run) checkReaders() {
	if !r.compacts() {
		return
	}
	r.checkLatest()
	stored, found := r.stored(), r.lookUp()
	for _, g := range r.groups {
		for _, key := range keys {
			e := r.latest[key]
			mustArrive := e.tombstone && r.holds(g) && !r.deleted[key]
			skipsKey := !g.accepts(entry{key: key, other: "1"})
			if skipsKey || r.removed(e, stored) && !mustArrive {
				continue
			}
			if g.rebuilt[key] != found[key] {
				r.broken(readersAgree, g.name, "group %s has %q for key %s, want %q", g.name, g.rebuilt[key], key, found[key])
			}
		}
	}
}

// checkProgress requires that a stream whose jobs are all finished accepts another one.
func (r *run) checkProgress() {
	for range 3 {
		r.pass(keyed.DefaultCompactAfter + 1000)
		r.catchUp(r.groups[0]) // GROUPIDLE may have replaced it
	}
	if !r.add() {
		r.broken(neverStuck, "", "XADD fails, although all jobs are finished")
	}
}
