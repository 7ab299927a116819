package pacer_test

import (
	"cmp"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
)

const ms = time.Millisecond

// node is a pacer with a scripted clock, log and client.
type node struct {
	*pacer.Pacer
	now    time.Time
	log    pacer.Log
	scarce bool
	// In each millisecond, clients write that many commands and bytes, and the sync takes that long.
	writes, bytes int
	sync          time.Duration
}

func newNode() *node {
	n := &node{now: time.Unix(1e9, 0), writes: 1, sync: ms / 4}
	n.Pacer = pacer.New(func() time.Time { return n.now })
	n.WatchLog(func() pacer.Log { return n.log })
	n.WatchScarcity(func() bool { return n.scarce })
	n.run(5 * time.Second)
	return n
}

// worker is a job that always has work. Each step has 128 KiB.
type worker struct {
	job        pacer.Job
	step       time.Duration
	run        pacer.Run
	next       time.Time // when its current step ends
	worked     time.Duration
	longestGap time.Duration
}

// run lets time pass, and returns the share of it that each worker has used.
func (n *node) run(d time.Duration, workers ...*worker) (shares []float64) {
	for _, w := range workers {
		w.run, w.next, w.worked = n.Begin(w.job), n.now.Add(w.step), 0
	}
	for range d / ms {
		n.now = n.now.Add(ms)
		if n.writes > 0 {
			n.NoteWrites(n.writes)
			n.log = pacer.Log{Bytes: n.log.Bytes + uint64(n.bytes), Writes: n.log.Writes + 1, Took: n.log.Took + n.sync}
		}
		for _, w := range workers {
			if !n.now.Before(w.next) {
				rest := w.run.Step(w.step, 128<<10)
				w.next, w.worked, w.longestGap = n.now.Add(rest+w.step), w.worked+w.step, max(w.longestGap, rest)
			}
		}
	}
	for _, w := range workers {
		shares = append(shares, float64(w.worked)/float64(d))
	}
	return shares
}

// The command that starts a job is a write too.
func TestSingleWriteIsNoLoad(t *testing.T) {
	n := newNode()
	n.writes = 0
	n.run(time.Second)
	for i, want := range []pacer.Load{pacer.Idle, pacer.Light, pacer.Light} {
		n.NoteWrites(1)
		n.run(100 * ms)
		if got := n.Load(); got != want {
			t.Errorf("100 ms after write %d, the load is %d, want %d", i+1, got, want)
		}
	}
}

func TestShares(t *testing.T) {
	type jobs = []pacer.Job
	idle := func(n *node) {
		n.writes = 0
		n.run(time.Second)
	}
	slowSyncs := func(n *node) {
		n.run(100*ms, &worker{job: pacer.Snapshots, step: ms})
		n.sync = 5 * ms
	}
	for _, row := range []struct {
		name    string
		prepare func(*node)
		jobs    jobs
		want    []float64
	}{
		{"one job on the disk", nil, jobs{pacer.Snapshots}, []float64{0.5}},
		{"two divide the share", nil, jobs{pacer.Snapshots, pacer.PackWrites}, []float64{0.25, 0.25}},
		{"a backup counts twice", nil, jobs{pacer.Backups}, []float64{0.25}},
		{"the shares are independent", nil, jobs{pacer.Snapshots, pacer.Migration}, []float64{0.5, 0.25}},
		{"a logged step also costs a sync", func(n *node) { n.sync = 2 * ms }, jobs{pacer.Backlogs}, []float64{0.14}},
		{"unpaced jobs use no share", nil, jobs{pacer.Repairs, pacer.Timers, pacer.Snapshots}, []float64{1, 1, 0.5}},
		{"without clients", idle, jobs{pacer.Snapshots, pacer.Backups, pacer.Backlogs}, []float64{1, 1, 1}},
		{"slow syncs", slowSyncs, jobs{pacer.Snapshots, pacer.Migration}, []float64{0.125, 0.25}},
		{"scarcity", func(n *node) { n.scarce = true }, jobs{pacer.Backups, pacer.Rewriting, pacer.Migration}, []float64{1, 1, 0.25}},
		{"a snapshot after a loss", func(n *node) { n.Hurry(pacer.Snapshots) }, jobs{pacer.Snapshots}, []float64{1}},
		{"after the hurry", func(n *node) { n.Hurry(pacer.Snapshots)() }, jobs{pacer.Snapshots}, []float64{0.5}},
		{"a snapshot keeps its lead", func(n *node) { n.bytes = 12 << 10 }, jobs{pacer.Snapshots}, []float64{0.75}},
	} {
		n := newNode()
		if row.prepare != nil {
			row.prepare(n)
		}
		var workers []*worker
		for _, job := range row.jobs {
			workers = append(workers, &worker{job: job, step: 2 * ms})
		}
		for i, got := range n.run(20*time.Second, workers...) {
			if math.Abs(got-row.want[i]) > 0.02 {
				t.Errorf("%s: the share of %v is %.3f, want %.3f", row.name, row.jobs[i], got, row.want[i])
			}
		}
	}
}

func TestShareReturnsWhenSyncsAreFastAgain(t *testing.T) {
	n, w := newNode(), &worker{job: pacer.Snapshots, step: 2 * ms}
	n.run(time.Second, w)
	n.sync = 5 * ms
	n.run(time.Second, w)
	n.sync = ms / 4
	if got := n.run(20*time.Second, w)[0]; got < 0.48 {
		t.Errorf("the share is %.3f, want 0.5", got)
	}
}

func TestLongStepsStarveNoOtherJob(t *testing.T) {
	short := &worker{job: pacer.Backlogs, step: ms}
	newNode().run(time.Minute, short, &worker{job: pacer.Migration, step: 3 * time.Second}, &worker{job: pacer.Rewriting, step: 400 * ms})
	if short.worked < 59*ms || short.longestGap > time.Second {
		t.Errorf("it has worked for %v, and rested for up to %v", short.worked, short.longestGap)
	}
}

// Package storage/steps tests the other jobs that follow the log, with their steps.
func TestJobsKeepUpTogetherOnASlowDisk(t *testing.T) {
	const slow, seconds, logRate = 20 * ms, 60, 2_000_000
	const stepsOfLog = seconds * logRate / (128 << 10)
	least := map[pacer.Job]int{
		pacer.SpareSegment: 2 * stepsOfLog, pacer.Rewriting: stepsOfLog,
		pacer.Backups: seconds, pacer.Migration: seconds, pacer.LongReads: seconds, // their work does not grow with the log
	}
	var workers []*worker
	for job := range least {
		workers = append(workers, &worker{job: job, step: slow})
	}
	slices.SortFunc(workers, func(a, b *worker) int { return cmp.Compare(a.job, b.job) })
	n := newNode()
	n.bytes, n.sync = logRate/1000, slow
	n.run(seconds*time.Second, workers...)
	for _, w := range workers {
		// The last rest, of up to a second, is not made up yet.
		if steps, want := int(w.worked/slow), least[w.job]*(seconds-2)/seconds; steps < want {
			t.Errorf("%v: %d steps, want at least %d", w.job, steps, want)
		}
	}
}

func TestFirstWriteAfterAPauseGetsTheDisk(t *testing.T) {
	n := newNode()
	n.writes = 0
	n.run(time.Second)
	n.log.Pending = ms
	if rest := n.Step(pacer.Snapshots, ms); rest == 0 {
		t.Error("the job does not rest while a write waits")
	}
}

func TestLoad(t *testing.T) {
	for _, row := range []struct {
		writes, bytes int
		want          pacer.Load
	}{{0, 0, pacer.Idle}, {10, 10 << 10, pacer.Light}, {30, 0, pacer.Heavy}, {1, 40 << 10, pacer.Heavy}} {
		n := newNode()
		n.Load()
		n.writes, n.bytes = row.writes, row.bytes
		n.run(time.Second)
		if got := n.Load(); got != row.want {
			t.Errorf("%d writes of %d bytes in each ms: got load %d, want %d", row.writes, row.bytes, got, row.want)
		}
	}
}

func TestGarbageCollectionsAreRareUnlessSpaceIsScarce(t *testing.T) {
	for scarce, want := range map[bool]int{false: 3, true: 30} {
		n, got := newNode(), 0
		n.scarce = scarce
		for range 30 {
			if n.MayCollect() {
				got++
			}
			n.run(time.Second)
		}
		if got != want {
			t.Errorf("scarce %v: %d collections in 30 s, want %d", scarce, got, want)
		}
	}
}

func TestUsageHasTheTimesOfEachJob(t *testing.T) {
	n := newNode()
	n.Step(pacer.Migration, ms)
	n.Count(pacer.Migration, ms)
	if got, want := n.Usage()[pacer.Migration], (pacer.Usage{Job: pacer.Migration, Worked: 2 * ms, Rested: 3 * ms}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
