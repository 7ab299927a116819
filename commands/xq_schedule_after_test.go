package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The IDs of the first jobs that a flowMachine adds.
var flowIDs = strings.NewReplacer("#a", "9000000000000-1", "#b", "9000000000000-2", "#c", "9000000000000-3")

const (
	flowQueue = "XGROUP CREATE jobs g 0\nXQ.SET jobs GROUP g ACKWAIT 600000 HISTORY 600000"
	// flowJobs adds a, and b after it, and c after b.
	flowJobs = `XQ.SCHEDULE jobs a AFTER g 0 * k a => 1
		XQ.SCHEDULE jobs b AFTER g 1 a * k b => 1
		XQ.SCHEDULE jobs c AFTER g 1 b * k c => 1
		PASS 0`
)

// playFlow runs lines on an empty stream whose next IDs are known.
func playFlow(t *testing.T, lines ...string) *queueMachine {
	t.Helper()
	m := &queueMachine{applier: applierAt(feature.Newest)}
	m.expect(t, "XADD jobs 9000000000000-0 f v\nXTRIM jobs MAXLEN 0\n"+flowIDs.Replace(strings.Join(lines, "\n")))
	must.OK(t, m.machine.State().Check())
	return m
}

func TestAJobRunsAfterItsDependenciesWithTheirResults(t *testing.T) {
	playFlow(t, `XQ.SCHEDULE jobs cron AFTER g 0 * k a => 1
		XQ.SCHEDULE jobs * NX AFTER g 0 * k b => 1
		XQ.SCHEDULE jobs c AFTER g 3 cron * cron * k c => 1
		XQ.JOB jobs g NAME c ORNEW => "remaining", 2, "blocked-by", nil, "fields", ["k", "c"], "after", [["cron", "scheduled"], ["*", "scheduled"]]`,
		flowQueue, `PASS 0
		XQ.JOB jobs g NAME c => ["id", nil, "state", "scheduled", "attempts", 0, "consumer", nil, "due", nil
		XQ.JOBS jobs g => "scheduled", 1, "waiting", 2
		XQ.JOBS jobs g scheduled => "name", "c"
		XQ.SCHEDULED jobs - + => []
		ALL w => (#a #b)
		XQ.ACK jobs g #a first => 1
		PASS 0
		XQ.JOB jobs g NAME c => [["cron", "done"], ["*", "running"]]
		XGROUP SETID jobs g 0
		ALL w => (#a)
		XQ.ACK jobs g #a second => 1
		XACKDEL jobs g IDS 1 #b => [1]
		PASS 0
		XRANGE jobs #c + => [["#c", ["k", "c", "after:cron", "first", "after:*", ""]]]
		XQ.JOB jobs g NAME c => "id", "#c", "state", "waiting"
		XQ.SCHEDULE jobs c AFTER g 1 missing * k c => 0`)
}

func TestAFailedDependencyBlocksUntilItSucceeds(t *testing.T) {
	const (
		run     = "R w => #a\n"
		fail    = run + "XQ.NACK jobs g w FATAL IDS 1 #a\n"
		dlq     = "XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead\n"
		redrive = "XQ.REDRIVE {jobs}.dead jobs g - + => 1]\n"
		rewind  = "XGROUP SETID jobs g 0\n"
	)
	for name, row := range map[string]struct{ breaks, state, repairs string }{
		"parked":              {fail, "parked", "XQ.RETRY jobs g #a => [1]\n" + run + "XACK jobs g #a"},
		"dead":                {dlq + fail, "dead", redrive + run + "XACK jobs g #a"},
		"dead and retained":   {"XQ.SET jobs MAXLEN 0 ACKED\n" + dlq + fail + "~\nXLEN jobs => 0", "dead", redrive + run + "XACK jobs g #a"},
		"redriven as new":     {dlq + fail + "XDEL jobs #a", "dead", redrive + "R w => #b\nXACK jobs g #b"},
		"expired":             {dlq + "XQ.ALTER jobs GROUP g EXPIRE 1000\nPASS 9000000000000\nXQ.ALTER jobs GROUP g UNSET EXPIRE", "dead", redrive + run + "XACK jobs g #a"},
		"discarded":           {fail + "XACK jobs g #a => 1", "unknown", ""},
		"deleted":             {"XDEL jobs #a", "unknown", ""},
		"deleted in a retry":  {run + "XQ.NACK jobs g w FAIL IDS 1 #a\nXDEL jobs #a", "unknown", ""},
		"deleted with DELREF": {run + "XDELEX jobs DELREF IDS 1 #a", "unknown", ""},
		"trimmed":             {"XTRIM jobs MAXLEN 0", "unknown", ""},
		"filtered":            {"XQ.ALTER jobs GROUP g FILTER k z\n~", "unknown", "XQ.ALTER jobs GROUP g UNSET FILTER\n" + rewind + run + "XACK jobs g #a"},
		"skipped":             {"XGROUP SETID jobs g $", "unknown", rewind + run + "XACK jobs g #a"},
		"read with NOACK":     {"XREADGROUP GROUP g w NOACK STREAMS jobs >", "unknown", ""},
		"NOACK, plain group":  {"XQ.SET jobs GROUP g\nXREADGROUP GROUP g w NOACK STREAMS jobs >", "unknown", ""},
		"deleted consumer":    {"XQ.SET jobs GROUP g\n" + run + "XGROUP DELCONSUMER jobs g w", "unknown", ""},
		"deleted group":       {"XGROUP DESTROY jobs g", "unknown", flowQueue + "\n" + run + "XACK jobs g #a"},
		"idle group":          {"XQ.ALTER jobs GROUP g GROUPIDLE 700000\nPASS 2000000\nXINFO GROUPS jobs => []", "unknown", ""},
	} {
		blocked := []string{flowQueue, flowJobs, strings.TrimSpace(row.breaks), `PASS 0
			XQ.JOB jobs g NAME b ORNEW => "blocked-by", "a", "fields", ["k", "b"], "after", [["a", "` + row.state + `"]]
			XQ.JOB jobs g NAME c ORNEW => "blocked-by", "b", "fields", ["k", "c"], "after", [["b", "blocked"]]`}
		t.Run(name+"/run anyway", func(t *testing.T) {
			playFlow(t, append(blocked, `XQ.RETRY jobs other NAME b => [0]
				XQ.ALTER jobs UNSET MAXLEN
				XQ.RETRY jobs g NAME b a => [1, 0]
				PASS 0
				XREVRANGE jobs + - COUNT 1 => ["k", "b", "failed:a", "`+row.state+`"]`)...)
		})
		if row.repairs != "" {
			t.Run(name+"/repair", func(t *testing.T) {
				playFlow(t, append(blocked, row.repairs, `PASS 0
					XREVRANGE jobs + - COUNT 1 => ["k", "b", "after:a", ""]
					XQ.JOB jobs g NAME c => "blocked-by", nil`)...)
			})
		}
	}
}

func TestWorkflowRules(t *testing.T) {
	for name, lines := range map[string][]string{
		"a deleted job that runs can succeed": {flowQueue, flowJobs, `R w
			XDEL jobs #a
			PASS 0
			XQ.RETRY jobs g NAME b => [0]
			XACK jobs g #a
			PASS 0
			R w => #b`},
		"only the named group counts": {flowQueue, flowJobs, `XGROUP CREATE jobs h 0
			XREADGROUP GROUP h w STREAMS jobs >
			XACK jobs h #a => 1
			PASS 0
			XLEN jobs => 1`},
		"a discarded job is no success for a later one": {flowQueue, `XQ.SCHEDULE jobs a AFTER g 0 * k a
			PASS 0
			R w
			XQ.NACK jobs g w FATAL IDS 1 #a
			XACK jobs g #a => 1
			XQ.SCHEDULE jobs b AFTER g 1 a * k b => 1
			XQ.JOB jobs g NAME b => "blocked-by", "a"`},
		"the history supplies outcomes": {flowQueue, `XQ.SCHEDULE jobs a IN 0 * k a
			XQ.SCHEDULE jobs b IN 0 * k b
			PASS 0
			ALL w
			XQ.ACK jobs g #a fine
			XQ.ACK jobs g #b - DROPPED
			~
			XQ.SCHEDULE jobs c AFTER g 2 a b * k c => 1
			PASS 0
			XRANGE jobs #c + => ["k", "c", "after:a", "fine", "dropped:b", ""]
			PASS 700000
			XQ.SCHEDULE jobs d AFTER g 1 a * k d => unknown dependency 'a'`},
		"a name outlasts the history while it is awaited": {flowQueue, `XQ.SCHEDULE jobs a AFTER g 0 * k a
			XQ.SCHEDULE jobs t IN 900000 * k t
			XQ.SCHEDULE jobs c AFTER g 2 a t * k c
			PASS 0
			R w
			XQ.ACK jobs g #a fine
			PASS 700000
			XQ.JOB jobs g #a => unknown
			XQ.JOB jobs g NAME a => "result", "fine"
			XQ.SCHEDULE jobs a AFTER g 0 * k a => 0
			XQ.SCHEDULE jobs a NX IN 0 * k a => 0
			XQ.SCHEDULE jobs a IN 0 * k a => is taken
			XQ.SCHEDULE jobs a DEDUP EXCEPT #a IN 0 * k a => is taken
			XQ.SCHEDULE jobs c IN 0 * k c => cannot be replaced
			XQ.SCHEDULE jobs t IN 0 EVERY 1000 * k t => cannot become a recurring
			XQ.SCHEDULE jobs t IN 0 * k sooner => 0
			PASS 0
			R w => #b
			XQ.ACK jobs g #b later
			PASS 0
			XRANGE jobs #c + => "after:a", "fine", "after:t", "later"`},
		"a cancellation stops at ALWAYS": {flowQueue, flowJobs, `XQ.SCHEDULE jobs d AFTER g 1 c ALWAYS * k d
			XQ.SCHEDULE jobs e AFTER g 1 d * k e
			XQ.ABORT jobs #a => [1]
			PASS 0
			XQ.JOB jobs g NAME c => "id", nil, "state", "cancelled"
			XRANGE jobs - + => [["#b", ["k", "d", "failed:c", "cancelled"]]]
			XQ.JOB jobs g NAME e => "blocked-by", nil
			XQ.SCHEDULE jobs c AFTER g 1 b * k c => 0
			XQ.SCHEDULE jobs f AFTER g 1 c * k f => 1
			XQ.JOB jobs g NAME f => "cancelled"
			PASS 700000
			XQ.JOB jobs g NAME c => "unknown"`},
		"a cancellation before the first worker": {flowJobs, `XQ.ABORT jobs #a => [1]
			PASS 0
			XLEN jobs => 0
			XQ.JOB jobs g NAME a ORNEW => "cancelled"
			XQ.JOB jobs g NAME c ORNEW => "cancelled"
			XQ.SCHEDULE jobs a AFTER g 0 * k a => 0`},
		"a cancelled schedule": {`XQ.SCHEDULE jobs t IN 9000 * k t
			XQ.SCHEDULE jobs b AFTER g 1 t * k b
			XQ.SCHEDULE jobs c AFTER g 1 b * k c
			XQ.CANCEL jobs t => 1
			PASS 0
			XQ.INFO jobs => "scheduled", 0
			XQ.SCHEDULE jobs t ONCE IN 9000 * k t => 0`},
		"ALWAYS waits for each dependency": {flowQueue, flowJobs, `XQ.SCHEDULE jobs t IN 5000 * k t
			XQ.SCHEDULE jobs d AFTER g 2 c t ALWAYS * k d
			XDEL jobs #a
			PASS 0
			XQ.JOB jobs g NAME d => "blocked-by", nil
			PASS 5000
			R w => #b
			XACK jobs g #b
			PASS 0
			XRANGE jobs #c + => ["k", "d", "failed:c", "blocked", "after:t", ""]`},
		"UNIQUEBY and REFUSE stop no release": {flowQueue, `XQ.SET jobs REFUSE 1 UNIQUEBY k
			XQ.SCHEDULE jobs a AFTER g 0 * k same
			XQ.SCHEDULE jobs b AFTER g 0 * k same
			PASS 0
			XLEN jobs => 2
			XQ.SCHEDULE jobs c AFTER g 0 * k same => FULL`},
		"a job cannot wait for an earlier one with its name": {`XGROUP CREATE jobs h 0
			XQ.SCHEDULE jobs a IN 0 * k a
			PASS 0
			XREADGROUP GROUP h w STREAMS jobs >
			XACK jobs h #a
			XQ.SCHEDULE jobs a AFTER g 1 a * k a => cannot wait for itself`},
		"an import uses a success that has overtaken it": {flowQueue, `XADD jobs #a k a
			R w
			XQ.ACK jobs g #a fine
			XQ.SCHEDULE jobs b AFTER g 1 a IMPORTED 1 a #a open - * k b
			PASS 0
			XRANGE jobs #b + => "after:a", "fine"`},
		"a dead dependency is cancelled by its name": {flowQueue, flowJobs, `XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
			R w
			XQ.NACK jobs g w FATAL IDS 1 #a
			XQ.CANCEL jobs a a => 1
			PASS 0
			XQ.JOB jobs g NAME c => "cancelled"`},
		"a skipped dependency is cancelled by its ID": {flowQueue, flowJobs, `XGROUP SETID jobs g $
			XQ.ABORT jobs #a #a => [1, 0]
			PASS 0
			XLEN jobs => 1
			XQ.JOB jobs g NAME c => "cancelled"`},
		"an awaited ID is not reused": {flowJobs, "XTRIM jobs MAXLEN 0\nXSETID jobs 1-0 => other jobs wait"},
		"a stream without IDs keeps its jobs": {`XADD jobs 18446744073709551615-18446744073709551615 f v
			XQ.SCHEDULE jobs a AFTER g 0 * k a
			~
			XQ.INFO jobs => "scheduled", 1`},
		"a copy is independent": {flowQueue, flowJobs, `COPY jobs {jobs}.copy
			XQ.CANCEL jobs b
			PASS 0
			RENAME {jobs}.copy jobs
			R w
			XACK jobs g #a
			PASS 0
			R w => #b`},
		"errors": {`XQ.SCHEDULE jobs a AFTER g 1 b * k a => unknown dependency 'b'
			XQ.SCHEDULE new a AFTER g 1 b * k a => unknown dependency 'b'
			EXISTS new => 0
			XQ.SCHEDULE jobs r IN 0 EVERY 1000 * k r
			XQ.SCHEDULE jobs a AFTER g 1 r * k a => is a recurring schedule
			XQ.SCHEDULE jobs a AFTER g 2 r * k a => the form is AFTER
			XQ.SCHEDULE jobs a AFTER g -1 * k a => the form is AFTER
			XQ.SCHEDULE jobs a AFTER g 0 EVERY 1000 * k a => the form is AFTER
			XQ.SCHEDULE jobs a IN 5 AFTER g 0 * k a => syntax error
			XQ.SCHEDULE jobs a AFTER g 10001 * k a => the limit is 10000
			XQ.SCHEDULE jobs a AFTER g 1 r * after:r a => is reserved
			XQ.SCHEDULE jobs a AFTER g 1 x IMPORTED 1 x 0-0 open - * k a => invalid ID, state or result
			XGROUP CREATE jobs g 0
			XQ.SET jobs GROUP g ACKWAIT 1000
			XQ.SCHEDULE jobs a AFTER g 0 * k a => requires HISTORY`},
	} {
		t.Run(name, func(t *testing.T) { playFlow(t, lines...) })
	}
}

func TestResultsAreStoredOnceAndCarriedUpToALimit(t *testing.T) {
	const parts, size = 17, 64 << 10
	m, names := playFlow(t, flowQueue), ""
	for i := range parts {
		m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs p%d AFTER g 0 * k v", i))
		names += fmt.Sprint(" p", i)
	}
	for i := range 10 {
		m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs sum%d AFTER g %d%s * k v", i, parts, names))
	}
	m.expect(t, "PASS 0\nALL w\nXQ.ALTER jobs GROUP g HISTORY 0")
	before := m.machine.State().Memory()
	for i := range parts {
		m.expect(t, fmt.Sprintf("XQ.ACK jobs g 9000000000000-%d %s => 1", i+1, strings.Repeat("r", size)))
	}
	if grown := m.machine.State().Memory() - before; grown < (parts-1)*size || grown > (parts+1)*size {
		t.Errorf("%d results of %d bytes use %d bytes", parts, size, grown)
	}
	if steps := len(m.allLogged()); steps < 5 {
		t.Errorf("10 MiB were added in %d steps", steps)
	}
	m.expect(t, `XREVRANGE jobs + - COUNT 1 => rrr", "dropped:p16", ""]`)
	if m.jobs().Workflows() != nil {
		t.Error("the stream still has a graph")
	}
}

func TestCopiesOfAResultWaitForTheWorkersWhileMemoryIsScarce(t *testing.T) {
	m := playFlow(t, flowQueue, "XQ.SCHEDULE jobs a AFTER g 0 * k a\nPASS 0\nR w")
	for i := range 400 {
		m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs b%d AFTER g 1 a * k b", i))
	}
	used := int64(99)
	m.machine.WatchMemory(func() (int64, int64) { return used, 100 })
	m.expect(t, flowIDs.Replace("XQ.ACK jobs g #a "+strings.Repeat("r", 64<<10)+"\n~\nXLEN jobs => 2\nR w\n~\nXLEN jobs => 3"))
	used = 1
	m.expect(t, "R w\n~\nXLEN jobs => 401")
}

func TestLargeWorkflowsChangeInSteps(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	const dependents = 10_000
	for command, want := range map[string]string{
		"XACK jobs g #a":                   fmt.Sprint(`"scheduled", 0, "waiting", `, dependents),
		"XQ.ABORT jobs #a\nXACK jobs g #a": `"scheduled", 0, "waiting", 0`,
	} {
		m := playFlow(t, flowQueue, "XQ.SCHEDULE jobs a AFTER g 0 * k a\nPASS 0\nR w")
		for i := range dependents {
			m.do("XQ.SCHEDULE", "jobs", fmt.Sprint(i), "AFTER", "g", "1", "a", "*", "k", "v")
		}
		m.expect(t, flowIDs.Replace(command)+fmt.Sprint("\nXQ.JOBS jobs g => \"scheduled\", ", dependents))
		if steps := len(m.allLogged()); steps < dependents/4000 {
			t.Errorf("%s took %d steps", command, steps)
		}
		m.expect(t, "XQ.JOBS jobs g => "+want)
	}
}

func TestASeekBlocksManyDependentsInSteps(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	const pairs = 5000
	m := playFlow(t, flowQueue)
	for i := range pairs {
		m.do("XQ.SCHEDULE", "jobs", fmt.Sprint("a", i), "AFTER", "g", "0", "*", "k", "v")
		m.do("XQ.SCHEDULE", "jobs", fmt.Sprint("b", i), "AFTER", "g", "1", fmt.Sprint("a", i), "*", "k", "v")
	}
	m.allLogged()
	for _, seek := range []struct {
		to      string
		blocked int
	}{{"$", pairs}, {"0", 0}} {
		m.expect(t, "XGROUP SETID jobs g "+seek.to)
		steps := len(m.allLogged())
		if got := m.jobs().Workflows().Group("g").Blocked; got != seek.blocked || steps < 3 {
			t.Errorf("after a seek to %s and %d steps, %d jobs are blocked", seek.to, steps, got)
		}
	}
}

func TestScheduledJobsAreListedBeforeWaitingOnes(t *testing.T) {
	m := playFlow(t, flowQueue, "XQ.SCHEDULE jobs z IN 9000 * k v\nXQ.SCHEDULE jobs y AFTER g 1 z * k v\nXQ.SCHEDULE jobs x AFTER g 1 z * k v")
	cursor := "0"
	for _, name := range []string{"z", "x", "y"} {
		page := m.do("XQ.JOBS", "jobs", "g", "scheduled", "COUNT", "1", "CURSOR", cursor)
		cursor = strings.Split(page, `"`)[1]
		if !strings.Contains(page, `"name", "`+name+`"`) || (cursor == "0") != (name == "y") {
			t.Fatalf("want %s in %s", name, page)
		}
	}
}

func TestLevel8HasNoWorkflows(t *testing.T) {
	m := queueWith(t, feature.Workflows-1, "HISTORY 5000", "a")
	m.expect(t, `EVAL return(redis.pcall('XQ.SCHEDULE','jobs','a','AFTER','g',0,'*','f','v')) 1 jobs => -ERR syntax error
		XQ.SCHEDULE jobs a AFTER g 0 * f v => -ERR syntax error
		XQ.RETRY jobs g NAME a => Invalid stream ID
		EVAL return(redis.pcall('XQ.JOB','jobs','g','NAME','a','BLOCK',1)) 1 jobs => cannot block`)
}
