package maintenance_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

const (
	withGroup = "XGROUP CREATE jobs g 0 MKSTREAM\n"
	addAndRun = "XADD jobs #-0 k v\nXREADGROUP GROUP g c STREAMS jobs >\n"
)

const oneGoroutine = "a long simulation on one goroutine"

// bothLevels are the newest level, and that of a node which has just been upgraded.
var bothLevels = []uint32{feature.SizedSteps - 1, feature.Newest}

func reply(line, field string) func(*node, int) int {
	return func(n *node, _ int) int { return n.number(line, field) }
}

func notAdded(n *node, sent int) int { return sent - n.number("XLEN jobs", "") }

// Items become due within 100 ms. Some jobs run only once a second, so that much may be left.
func TestEachJobKeepsUpOnASlowDisk(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	const rate = 20_000
	for name, job := range map[string]struct {
		prepare, each string
		left          func(n *node, sent int) int
	}{
		"keys":         {"", "SET key# v PX 100", reply("DBSIZE", "")},
		"fields":       {"", "HSETEX h# PX 100 FIELDS 1 f v", reply("DBSIZE", "")},
		"delayed jobs": {"", "XQ.SCHEDULE jobs n# IN 100 * k v", notAdded},
		"delayed jobs in many streams": {"", "XQ.SCHEDULE jobs% n# IN 100 * k v", func(n *node, sent int) int {
			for i := range 1000 {
				sent -= n.number(fmt.Sprint("XLEN jobs", i), "")
			}
			return sent
		}},
		"keys and delayed jobs": {"", "SET key# v PX 100\nXQ.SCHEDULE jobs n# IN 100 * k v", func(n *node, sent int) int {
			return max(n.number("DBSIZE", ""), notAdded(n, sent))
		}},
		"producers": {"XADD jobs * k v\nXCFGSET jobs IDMP-DURATION 1", "XADD jobs IDMP p# 1 * k v", func(n *node, _ int) int {
			return n.number("XINFO STREAM jobs", "pids-tracked") - rate
		}},
		"trimmed entries":  {withGroup + "XQ.SET jobs MAXAGE 100", "XADD jobs * k v\nXREADGROUP GROUP g c STREAMS jobs >", reply("XINFO GROUPS jobs", "pending")},
		"expired jobs":     {withGroup + "XQ.SET jobs GROUP g ACKWAIT 1000 EXPIRE 100 DEADLETTER 3 {jobs}dead", "XADD jobs * k v", func(n *node, sent int) int { return sent - n.number("XLEN {jobs}dead", "") }},
		"skipped entries":  {withGroup + "XQ.SET jobs GROUP g FILTER k none", "XADD jobs * k v", func(n *node, sent int) int { return sent - n.number("XQ.INFO jobs", "skipped") }},
		"history":          {withGroup + "XQ.SET jobs GROUP g ACKWAIT 1000 HISTORY 100 HISTORYBYTES 1000000000", addAndRun + "XACK jobs g #-0", reply("XQ.INFO jobs", "history-jobs")},
		"replaced entries": {"XQ.SET jobs COMPACTBY k COMPACTAFTER 0", "XADD jobs * k %", reply("XQ.INFO jobs", "replaced")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t, feature.Newest, 100*ms)
			n.do(job.prepare)
			sent := n.run(6*time.Second, rate, job.each)
			if left, limit := job.left(n, sent), 3*rate/2; left > limit {
				t.Errorf("%d of %d items are left, want at most %d", left, sent, limit)
			}
		})
	}
}

func TestIdleConsumersAreDeletedAsFastAsTheyArrive(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	const rate = 2000
	n := newNode(t, feature.Newest, 100*ms)
	n.do(withGroup + "XQ.SET jobs GROUP g CONSUMERIDLE 60000")
	n.run(120*time.Second, rate, "XGROUP CREATECONSUMER jobs g c#")
	if got, limit := n.number("XINFO GROUPS jobs", "consumers"), 90*rate; got > limit {
		t.Errorf("%d consumers, want at most %d", got, limit)
	}
}

func TestTimersKeepUpBeforeTheLevelIsRaised(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	n := newNode(t, feature.SizedSteps-1, 20*ms)
	sent := n.run(5*time.Second, 10_000, "XQ.SCHEDULE jobs n# IN 100 * k v\nSET key# v PX 100")
	if jobs, keys := notAdded(n, sent), n.number("DBSIZE", ""); max(jobs, keys) > 5000 {
		t.Errorf("%d jobs and %d keys are left, want at most those of half a second", jobs, keys)
	}
}

// Steps of the first target duration have less throughput than this load needs.
func TestStepsLengthenWhileWorkIsLeft(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	n := newNode(t, feature.Newest, ms)
	n.perItem = 60 * time.Microsecond
	sent := n.run(15*time.Second, 12_000, "XQ.SCHEDULE jobs n# IN 100 * k v")
	if left := notAdded(n, sent); left > 24_000 {
		t.Errorf("%d jobs are left, want at most those of two seconds", left)
	}
}

func TestStepsStayShortBesideABurst(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	const jobs = 300_000
	n := newNode(t, feature.Newest, ms/2)
	n.run(time.Second, 400, "SET other v")
	n.scheduleMany("jobs", jobs)
	before := n.log.Writes
	n.run(2*time.Second, 400, "SET other v")
	if entries := int(n.log.Writes - before); len(n.took) > entries/2 {
		t.Errorf("%d of %d log entries have a step, want at most half", len(n.took), entries)
	}
	n.run(3*time.Second, 400, "SET other v")
	if left := notAdded(n, jobs); left > 0 {
		t.Errorf("%d jobs are left", left)
	}
	if longest := slices.Max(n.took); longest > 3*ms/2 {
		t.Errorf("a step takes %v, want at most 1.5 ms", longest)
	}
}

func TestStepsAreShortAgainAfterTheDiskWasSlow(t *testing.T) {
	n := newNode(t, feature.Newest, 100*ms)
	n.run(2*time.Second, 10_000, "XQ.SCHEDULE jobs n# IN 100 * k v")
	n.sync = ms / 2
	n.run(time.Second, 400, "XQ.SCHEDULE jobs n# IN 100 * k v")
	n.took = nil
	n.scheduleMany("jobs", 10_000)
	n.run(time.Second, 400, "SET other v")
	if longest := slices.Max(n.took); longest > ms {
		t.Errorf("a step takes %v, want at most 1 ms", longest)
	}
}

func TestSteadyLoadStarvesNoOtherTimer(t *testing.T) {
	for name, load := range map[string]string{"keys": "SET key# v PX 10", "jobs": "XQ.SCHEDULE busy n# IN 10 * k v"} {
		for _, level := range bothLevels {
			n := newNode(t, level, 2*ms)
			n.do("XQ.SCHEDULE jobs n IN 1000 * k v\nXADD old * k v\nXQ.SET old MAXAGE 1000")
			n.db = 1
			n.do("SET key v PX 1000")
			n.db = 0
			n.run(1100*ms, 2000, load)
			n.db = 1
			keys := n.number("DBSIZE", "")
			n.db = 0
			if added, old := n.number("XLEN jobs", ""), n.number("XLEN old", ""); added != 1 || old+keys != 0 {
				t.Errorf("beside %s at level %d: %d jobs were added, and %d old entries and %d keys are left", name, level, added, old, keys)
			}
		}
	}
}

func TestBacklogsStarveNoOtherStream(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	for _, row := range []struct{ streams, db int }{{1, 0}, {1, 1}, {200, 0}, {200, 1}} {
		n := newNode(t, feature.Newest, ms)
		for i := range row.streams {
			n.scheduleMany(fmt.Sprint("busy", i), 100_000/row.streams)
		}
		n.perItem = time.Second // steps stay at their shortest
		n.db = row.db
		n.do("XQ.SCHEDULE other n IN 5 * k v")
		for range 12 {
			n.commit(func() int { return 1 })
		}
		if got := n.number("XLEN other", ""); got != 1 {
			t.Errorf("the job in database %d waits for the backlog of %d streams", row.db, row.streams)
		}
	}
}

const (
	withWorker = withGroup + "XADD jobs * k v\nXREADGROUP GROUP g c STREAMS jobs >\n"
	emptyPoll  = "XREADGROUP GROUP g c STREAMS jobs >"
)

func hasGroup(n *node) bool { return strings.Contains(n.do("XINFO GROUPS jobs"), "pending") }

func TestGroupIsIdleOnlyWithoutReads(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	for _, level := range bothLevels {
		for _, every := range []time.Duration{time.Second, 59 * time.Second} {
			n := newNode(t, level, 10*ms)
			n.do(withWorker + "XQ.SET jobs GROUP g GROUPIDLE 60000")
			const load = "XQ.SCHEDULE busy n# IN 10 * k v"
			for began := n.now; n.now.Sub(began) < 70*time.Second; {
				n.run(every, 200, load)
				if !hasGroup(n) {
					t.Fatalf("level %d: a group that is read every %v is deleted", level, every)
				}
				n.poll(emptyPoll)
			}
			n.run(62*time.Second, 200, load)
			if hasGroup(n) {
				t.Errorf("level %d: the group stays without reads", level)
			}
		}
	}
}

func TestReadBeforeAnIdleLimitCounts(t *testing.T) {
	n := newNode(t, feature.Newest, 10*ms)
	n.do(withGroup + "XGROUP CREATECONSUMER jobs g c")
	n.now = n.now.Add(time.Hour)
	n.poll(emptyPoll)
	n.do("XQ.SET jobs GROUP g CONSUMERIDLE 60000")
	n.run(time.Second, 0, "")
	if got := n.number("XINFO GROUPS jobs", "consumers"); got != 1 {
		t.Error("a consumer that has just read is deleted")
	}
}

// A follower does not know when the leader checks for idleness.
func TestFollowerLogsAReadBeforeItsGroupCanBeDeleted(t *testing.T) {
	for after, want := range map[time.Duration]time.Duration{30 * time.Second: 10 * time.Second, 40 * time.Second: 5 * time.Second, 59 * time.Second: 0} {
		n := newNode(t, feature.Newest, ms)
		n.do(withWorker + "XQ.SET jobs GROUP g GROUPIDLE 60000")
		n.now = n.now.Add(after)
		n.poll(emptyPoll)
		if got := time.UnixMilli(n.machine.NextFlushSeen()).Sub(n.now); got != want {
			t.Errorf("a read after %v waits for %v, want %v", after, got, want)
		}
	}
}

func TestReadsStarveNoTimer(t *testing.T) {
	n := newNode(t, feature.Newest, ms)
	n.do(withGroup + "XQ.SET jobs GROUP g GROUPIDLE 600000")
	for i := range 10 {
		n.doNumbered("XGROUP CREATECONSUMER jobs g c#", i)
	}
	n.do("XQ.SCHEDULE other n IN 590000 * k v\nSET key v PX 590000")
	n.now = n.now.Add(590 * time.Second)
	for i := range 5 { // each read is due at once
		n.poll(fmt.Sprintf("XREADGROUP GROUP g c%d STREAMS jobs >", i))
		n.commit(func() int { return 0 })
	}
	if added, keys := n.number("XLEN other", ""), n.number("DBSIZE", ""); added != 1 || keys != 2 {
		t.Errorf("%d jobs were added, and there are %d keys; want 1 and 2", added, keys)
	}
}

// Other jobs make each pause last a second, in which more entries arrive than a step can delete.
func TestCompactionKeepsUpWithAFullLoad(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	const rate = 60_000
	n := newNode(t, feature.Newest, 2*ms)
	n.do("XQ.SET jobs COMPACTBY k COMPACTAFTER 0")
	for range 100 {
		n.pacer.Step(pacer.Migration, time.Second)
		n.run(100*ms, rate, "XADD jobs * k %")
	}
	if left := n.number("XQ.INFO jobs", "replaced"); left > 3*rate {
		t.Errorf("%d replaced entries are left, want at most those of three seconds", left)
	}
}

func TestWritersDoNotWaitForEntriesThatCompactionMustKeep(t *testing.T) {
	suite.Heavy(t, suite.NoRace, oneGoroutine)
	for name, row := range map[string]struct{ prepare, each string }{
		"COMPACTAFTER":    {"XQ.SET jobs COMPACTBY k COMPACTAFTER 3600000", "XADD jobs * k %"},
		"unread entries":  {withGroup + "XQ.SET jobs COMPACTBY k COMPACTAFTER 0", "XADD jobs * k %"},
		"pending entries": {withGroup + "XQ.SET jobs COMPACTBY k COMPACTAFTER 0", "XADD jobs * k %\nXREADGROUP GROUP g c STREAMS jobs >"},
	} {
		n := newNode(t, feature.Newest, 20*ms)
		n.do(row.prepare)
		sent := n.run(4*time.Second, 10_000, row.each)
		if kept := n.number("XLEN jobs", ""); kept != sent {
			t.Errorf("%s: %d of %d entries are left", name, kept, sent)
		}
		if steps, entries := len(n.took), int(n.log.Writes); steps > entries/4 {
			t.Errorf("%s: %d of %d log entries have a step", name, steps, entries)
		}
	}
}
