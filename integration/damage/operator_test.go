package damage

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

var (
	seedFlag  = flag.Uint64("seed", 1, "the first seed of each search")
	seedsFlag = flag.Uint64("seeds", 0, "how many seeds each search tries; 0 for as many as in the gate")
)

// search runs a test in a bubble for each seed.
func search(t *testing.T, seedsInGate uint64, test func(*testing.T, *rand.Rand)) {
	for i := range cmp.Or(*seedsFlag, seedsInGate) {
		seed := *seedFlag + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if i > 0 {
				suite.Heavy(t, suite.Gate, "a further seed")
				suite.Heavy(t, suite.NoRace, "a further seed")
			}
			synctest.Test(t, func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func TestOperatorLosesOnlyTheDamagedEntries(t *testing.T) {
	search(t, 8, func(t *testing.T, rng *rand.Rand) {
		s := stoppedSite(t, servertest.InPartitions(1+rng.IntN(2)), shortLog)
		must.OK(t, s.start())
		o := newOperator(rng, s)
		for range 2 {
			o.damage(o.accumulate())
			o.followAdvice()
			o.restartWithDamagedSnapshots()
		}
		o.finish()
	})
}

// shortLog makes a node delete its log early, so that a start depends on the snapshots.
func shortLog(c *config.Config) { c.LogSegmentBytes = 128 << 10 }

// operator damages a node's files, and then does what the node advises.
type operator struct {
	*workload
	nodes    []*site         // the whole cluster; the operator talks only to the workload's site
	standby  *site           // nil without an archive
	inDamage map[string]bool // the tags that damage has left without a copy
	reports  []report
	// overreported is set if a failed deletion may have left entries that were then reported again.
	overreported bool
	named        map[[2]string]bool // the streams and groups that a recovery has named
	// warnedAt is when health first showed the current damage. It is zero before that, and after a start.
	warnedAt time.Time
}

// newOperator returns an operator who talks to the last of the nodes.
func newOperator(rng *rand.Rand, nodes ...*site) *operator {
	o := &operator{
		workload: newWorkload(nodes[len(nodes)-1], rng), nodes: nodes,
		inDamage: map[string]bool{}, named: map[[2]string]bool{},
	}
	o.onHalt = o.halted
	return o
}

// finish checks that the work ends, and that only the reported entries are missing.
func (o *operator) finish() {
	o.drain()
	o.checkLosses()
	o.checkGroups()
	must.OK(o.t, o.backUp())
}

// report is a range of entries that the node has given up.
type report struct {
	stream      string
	first, last streams.ID
	entries     uint64
}

// accumulate leaves packs that only their files have, and a log that may read them. It returns their files.
func (o *operator) accumulate() (files []string) {
	o.work(40)
	for part := range 2 {
		for _, s := range o.streams {
			o.add(s, 30+o.rng.IntN(70))
		}
		if part == 0 {
			for _, n := range o.nodes {
				n.run("DEBUG PACK ALL")
			}
			files = o.packFiles()
		}
	}
	o.work(o.rng.IntN(15))
	for range []int{0, 1, 2, 2, 2, 2, 2, 2}[o.rng.IntN(8)] {
		o.run("SET saves x")
		for _, n := range o.nodes {
			n.save()
		}
	}
	for range o.rng.IntN(40) {
		g := o.groups[o.rng.IntN(len(o.groups))]
		o.read(g, 1+o.rng.IntN(40))
		o.ack(g, o.rng.IntN(3))
	}
	o.work(o.rng.IntN(30))
	return files
}

// damage mostly hits the last of the preferred files, if that still exists.
func (o *operator) damage(preferred []string) {
	down := o.rng.IntN(2) == 0
	if down {
		o.end()
	}
	files := o.packFiles()
	path := files[o.rng.IntN(len(files))]
	if last := preferred[len(preferred)-1]; slices.Contains(files, last) && o.rng.IntN(4) > 0 {
		path = last
	}
	o.damagePacks(func() { o.harm(o.rng, path) })
	if down {
		o.begin()
	}
}

// damagePacks calls harm, and records the tags that no node can read afterwards.
func (o *operator) damagePacks(harm func()) {
	var intact []*packs.Store
	for _, n := range o.nodes {
		intact = append(intact, n.packs())
	}
	harm()
	o.damaged = true
	if o.standby != nil {
		return
	}
	var damaged []*packs.Store
	for _, n := range o.nodes {
		damaged = append(damaged, n.packs())
	}
	for _, store := range intact {
		for _, k := range store.Keys() {
			content, _ := store.Find(k).Entries() // earlier damage may be left in an unused pack
			for _, at := range tagPattern.FindAllIndex(content, -1) {
				if !canRead(damaged, k, int64(at[0])) {
					o.inDamage[string(content[at[0]:at[1]])] = true
				}
			}
		}
	}
}

var tagPattern = regexp.MustCompile(`<\d+>`)

// canRead reports whether any store has an intact byte of a pack's entries.
func canRead(stores []*packs.Store, k packs.Key, offset int64) bool {
	return slices.ContainsFunc(stores, func(s *packs.Store) bool {
		r := s.Find(k)
		return r != nil && r.View(offset, 1, func([]byte) {}) == nil
	})
}

// end stops or kills the node.
func (o *operator) end() {
	o.awaitArchive()
	if o.rng.IntN(2) == 0 {
		o.stop()
		return
	}
	if !o.warnedAt.IsZero() {
		time.Sleep(3*time.Second - time.Since(o.warnedAt))
	}
	o.kill()
}

func (o *operator) halted() {
	o.t.Log("the node has halted")
	o.process.Wait(o.t)
	o.stop()
	o.begin()
}

// begin starts the node, if necessary on a recovered directory.
func (o *operator) begin() {
	err := o.start()
	if err != nil && !o.warnedAt.IsZero() {
		o.t.Fatalf("the node has reported the damage, and does not start again: %v", err)
	}
	o.warnedAt = time.Time{}
	if err == nil {
		return
	}
	if o.standby != nil {
		o.failOver(err)
		return
	}
	o.noteRecovery(o.recover(err))
}

func (o *operator) noteRecovery(recovery *offline.Recovery) {
	o.t.Log(recovery)
	for _, l := range recovery.Lost {
		o.reports = append(o.reports, report{l.Stream, l.First, l.Last, l.Entries})
	}
	for _, g := range o.groups {
		if strings.Contains(recovery.String(), fmt.Sprintf("group %q of stream %q", g.name, g.stream)) {
			o.named[[2]string{g.stream, g.name}] = true
		}
	}
}

// The steps that health can advise.
const (
	restartStep = "Restart the node"
	demoteStep  = "millrace cluster demote"
	waitStep    = "check health again"
	dropStep    = "millrace drop-lost"
)

// firstStep returns the step that a warning names first, or "".
var firstStep = regexp.MustCompile(strings.Join([]string{restartStep, demoteStep, waitStep, dropStep}, "|")).FindString

func (o *operator) noteDropped(list stats.LostList) {
	if o.standby != nil {
		o.t.Fatalf("the advice has deleted entries that the archive and the standby had: %+v", list)
	}
	for _, r := range list.Ranges {
		o.reports = append(o.reports, report{string(r.Stream), parseID(r.First), parseID(r.Last), r.Entries})
	}
}

// followAdvice returns once health has no warning, and a backup succeeds.
func (o *operator) followAdvice() {
	for range 40 {
		o.work(o.rng.IntN(30))
		warning := o.warning()
		if warning != "" && o.warnedAt.IsZero() {
			o.warnedAt = time.Now()
		}
		switch step := firstStep(warning); {
		case o.rng.IntN(4) == 0, step == restartStep:
			o.end()
			o.begin()
		case o.rng.IntN(8) == 0:
			o.awaitArchive()
			o.damageSnapshots(o.rng)
			o.stop()
			o.begin()
		case step == demoteStep:
			o.t.Log(warning)
			o.rebuildFromArchive()
		case step == dropStep:
			o.t.Log(warning)
			o.noteDropped(o.dropLost())
			must.OK(o.t, o.backUp())
		case warning == "" && o.backUp() == nil && o.settled():
			o.damaged, o.warnedAt = false, time.Time{}
			return
		default:
			time.Sleep(2 * time.Second)
		}
	}
	o.t.Fatalf("the advice has not helped: %q, %v", o.warning(), o.backUp())
}

// settled takes snapshots, so that no start needs damage that the node has not noticed, and reports
// whether there is still no warning.
func (o *operator) settled() bool {
	o.save()
	time.Sleep(6 * time.Second) // a missing file is found within 5 s
	return o.warning() == ""
}

func (r report) covers(s *stream, j job) bool {
	return r.stream == s.name && !j.id.Less(r.first) && !r.last.Less(j.id)
}

func (s *site) retained(name string) map[string]bool {
	tags := map[string]bool{}
	for _, e := range entriesOf(s.Must(s.t, "XRANGE "+name+" - +")) {
		tags[e.tag()] = true
	}
	return tags
}

func (o *operator) isLost(s *stream, j job) bool {
	return o.inDamage[j.tag] && slices.ContainsFunc(o.reports, func(r report) bool { return r.covers(s, j) })
}

// checkLosses compares the reports with the entries that have gone.
func (o *operator) checkLosses() {
	for _, s := range o.streams {
		retained := o.retained(s.name)
		gone, reported := uint64(0), uint64(0)
		for i, j := range s.added {
			switch {
			case retained[j.tag]:
			case o.isLost(s, j):
				gone++
			case s.acked, s.trims && i < len(s.added)-150:
			default:
				o.t.Errorf("entry %v of %s is gone; damaged: %t; reports: %v", j.id, s.name, o.inDamage[j.tag], o.reports)
				return
			}
		}
		for _, r := range o.reports {
			if r.stream != s.name {
				continue
			}
			reported += r.entries
			for _, j := range s.added {
				if (j.id == r.first || j.id == r.last) && !o.inDamage[j.tag] {
					o.t.Errorf("the report %v names the intact entry %v", r, j.id)
				}
			}
		}
		if (reported > gone && !o.overreported) || (reported < gone && !s.acked && !s.trims) {
			o.t.Errorf("%s has lost %d damaged entries, but the reports have %d: %v", s.name, gone, reported, o.reports)
		}
	}
}

func (o *operator) checkGroups() {
	for _, g := range o.groups {
		if len(g.repeated) > 0 && !o.named[[2]string{g.stream, g.name}] {
			o.t.Errorf("no report names group %s of %s, which has received %d finished entries again, first %s", g.name, g.stream, len(g.repeated), g.repeated[0])
		}
		due := o.retained(g.stream)
		for _, s := range o.streams {
			for i := 0; s.name == g.stream && i < len(s.added); i++ {
				j := s.added[i]
				due[j.tag] = (due[j.tag] || s.acked && !o.isLost(s, j)) && (g.kind == "" || g.kind == j.kind)
			}
		}
		missed := 0
		for tag, isDue := range due {
			if isDue && !g.given[tag] {
				missed++
			}
		}
		if missed > 0 {
			o.t.Errorf("group %s of %s has not received %d intact entries", g.name, g.stream, missed)
		}
	}
}
