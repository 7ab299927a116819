package commands_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

const coldBacklog = 40_000

var jobIDPattern = regexp.MustCompile(`\d+-\d+`)

// limitedLeader is a leader whose maxmemory leaves 500 KB beside a cold backlog. Each entry has its own
// value of k, and the same of t. Its follower does not watch any memory.
type limitedLeader struct {
	*queueMachine
	follower *queueMachine
	limit    int64
}

func newLimitedLeader(t *testing.T, level uint32) *limitedLeader {
	var both [2]*queueMachine
	for i := range both {
		m := &queueMachine{applier: applierAt(level)}
		m.packer = commandstest.NewPacker(1)
		for id := range coldBacklog {
			m.applier.do("XADD", "jobs", fmt.Sprint(id+1), "k", fmt.Sprint(id), "t", "same")
		}
		m.offloadJobs(commands.BlockBytes)
		m.expect(t, "XGROUP CREATE jobs g 0")
		both[i] = m
	}
	l := &limitedLeader{queueMachine: both[0], follower: both[1]}
	l.limit = l.used() + 500_000
	l.machine.WatchMemory(func() (int64, int64) { return l.used(), l.limit })
	return l
}

func (l *limitedLeader) used() int64 { return l.machine.State().Memory() }

// replicate runs a command on both replicas, and then five seconds of maintenance.
func (l *limitedLeader) replicate(t *testing.T, line string) (reply string) {
	reply = l.do(strings.Fields(line)...)
	l.follower.do(strings.Fields(line)...)
	for range 500 {
		l.now += 10
		l.follower.now = l.now
		runMaintenance(l.applier, l.follower.applier)
	}
	if l.machine.State().Hash() != l.follower.machine.State().Hash() {
		t.Fatalf("the replicas differ after %s", line)
	}
	return reply
}

func TestIndexingWaitsForMemoryAndResumes(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	l := newLimitedLeader(t, feature.Newest)
	l.replicate(t, "XQ.ALTER jobs COMPACTBY k")
	l.follower.restore(t)
	if got := l.replicate(t, "XQ.LATEST jobs 7"); !strings.Contains(got, "waits for memory") {
		t.Errorf("XQ.LATEST returns %s", got)
	}
	if l.used() > l.limit {
		t.Errorf("the index has raised the memory to %d, with a limit of %d", l.used(), l.limit)
	}

	l.replicate(t, "XADD small 1 k a")
	l.replicate(t, "XQ.ALTER small COMPACTBY k")
	if got := l.replicate(t, "XQ.LATEST small a"); !strings.Contains(got, "1-0") {
		t.Errorf("XQ.LATEST of a small stream returns %s", got)
	}

	l.limit *= 100
	l.replicate(t, "EXISTS other")
	l.expect(t, `XQ.LATEST jobs 39999 => "40000-0"`)
}

func TestShortIndexesWaitOnlyJustBelowTheLimit(t *testing.T) {
	m := queueWith(t, feature.Newest, "", strings.Repeat("a", 1000))
	used := int64(96)
	m.machine.WatchMemory(func() (int64, int64) { return used, 100 })
	m.expect(t, "XQ.ALTER jobs COMPACTBY k\nPASS 10\nXQ.LATEST jobs a => waits for memory")
	used = 94
	m.expect(t, "PASS 3000\nXQ.LATEST jobs a => waits for memory")
	used = 90
	m.expect(t, "PASS 3000\nPASS 10\nXQ.LATEST jobs a => 1000-0")
}

func TestIndexingIgnoresMemoryAtOlderLevels(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	l := newLimitedLeader(t, feature.ScarceMemory-1)
	l.replicate(t, "XQ.ALTER jobs COMPACTBY k")
	l.expect(t, `XQ.LATEST jobs 39999 => "40000-0"`)
}

// With ORDERBY t, the first job blocks all others, so that a read would search the whole backlog.
func TestSortingWaitsForMemoryWhileJobsAreDelivered(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for _, rule := range []string{"FAIRBY k", "PRIORITYBY k", "ORDERBY k", "ORDERBY t", "FAIRBY t KEYLIMIT 1"} {
		t.Run(rule, func(t *testing.T) {
			l := newLimitedLeader(t, feature.Newest)
			before := l.used()
			l.limit = before
			l.replicate(t, "XQ.SET jobs GROUP g ACKWAIT 1000000 "+rule)
			for range 3 {
				job := jobIDPattern.FindString(l.replicate(t, "XREADGROUP GROUP g c COUNT 1 STREAMS jobs >"))
				l.replicate(t, "XREADGROUP GROUP g d COUNT 1 STREAMS jobs >")
				if got := l.replicate(t, "XACK jobs g "+job); got != "1" {
					t.Fatalf("XACK of the job %q returns %s", job, got)
				}
			}
			if l.jobs().Group([]byte("g")).Rules().Examined(streams.ID{Ms: 2000}) {
				t.Errorf("the group has sorted its backlog, with %d bytes", l.used()-before)
			}
			l.limit = 0
			l.replicate(t, "EXISTS other")
			if !l.jobs().Group([]byte("g")).Rules().Examined(streams.ID{Ms: coldBacklog - 1}) {
				t.Error("sorting has not resumed")
			}
		})
	}
}

func TestBlockedBacklogGivesReadersNoWorkWhileMemoryIsScarce(t *testing.T) {
	l := newLimitedLeader(t, feature.Newest)
	l.limit = l.used()
	l.replicate(t, "XQ.SET jobs GROUP g ACKWAIT 1000000 ORDERBY t")
	const read = "XREADGROUP GROUP g c STREAMS jobs >"
	l.replicate(t, read)
	if !l.machine.Quiet(l.request(strings.Fields(read)...), l.now) {
		t.Error("a read that can deliver nothing would be logged")
	}
}

func TestBacklogExpiresWhileMemoryIsScarce(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	l := newLimitedLeader(t, feature.Newest)
	l.limit = l.used()
	l.replicate(t, "XQ.SET jobs GROUP g ACKWAIT 1000 FAIRBY k DEADLETTER 1 {jobs}.dead EXPIRE 1000")
	l.expect(t, fmt.Sprint("XLEN {jobs}.dead => ", coldBacklog))
}
