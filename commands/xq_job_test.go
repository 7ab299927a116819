package commands_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// The jobs 1 to 3 have the value a, and job 4 has b. J stands for XQ.JOB jobs g.
var jobStories = []struct{ name, settings, lines string }{
	{"lists and counts", "HISTORY 60000", `
		R c
		XACK jobs g 1
		PASS 10
		R c
		XACK jobs g 2
		XQ.SCHEDULE jobs b IN 900000 * k a
		XQ.SCHEDULE jobs a IN 900000 * k a
		XQ.JOBS jobs g => "scheduled", 2, "waiting", 2, "running", 0, "retrying", 0, "parked", 0, "done", 2
		XQ.JOBS jobs g DONE COUNT 1 => [["id", "2-0", "state", "done"
		XQ.JOBS jobs g scheduled COUNT 1 => "name", "a"
		XQ.JOBS jobs g dead => ["0", []]
		XGROUP SETID jobs g 1
		XQ.JOBS jobs g => "waiting", 3, "running", 0, "retrying", 0, "parked", 0, "done", 1
		XQ.JOBS jobs g done => ["0", [["id", "1-0"
		PASS 60000
		XQ.JOBS jobs g => "done", 0
		XQ.JOBS jobs g unknown => the state must be
		XQ.JOBS jobs g done CURSOR 00 => invalid cursor
		XQ.JOBS jobs g done COUNT 0 => COUNT
		XQ.JOBS jobs h => NOGROUP`},
	{"a name finds its job without a history", "", `
		XGROUP SETID jobs g $
		XQ.SCHEDULE jobs n IN 10 * k a
		XQ.SCHEDULE jobs hourly IN 20 EVERY 3600000 * k b
		PASS 5000
		J NAME n => "waiting"
		J NAME hourly => "scheduled"
		XQ.CANCEL jobs hourly n => 1
		J NAME hourly => "waiting"
		R c
		J NAME n => "running"
		XQ.SCHEDULE jobs n IN 900000 * k a
		XQ.CANCEL jobs n
		J NAME n => "unknown"`},
	{"jobs wait for a new queue", "", `
		XQ.SCHEDULE jobs block IN 10 * k a
		XQ.JOB jobs h NAME block ORNEW => "scheduled"
		PASS 20
		XQ.JOB jobs h NAME block => NOGROUP
		XQ.JOB jobs h NAME block ORNEW => "waiting"
		XQ.JOB jobs h NAME ornew => NOGROUP
		XQ.JOB jobs h 1 ORNEW => "waiting"
		XQ.JOB jobs h 1 ORNEW => "revision", nil
		XQ.JOB jobs h 9 ORNEW => "unknown"
		XQ.JOB missing h 1 ORNEW => NOGROUP
		XGROUP CREATE jobs h 0
		XREADGROUP GROUP h c COUNT 1 STREAMS jobs >
		XQ.JOB jobs h 1 ORNEW => "unknown"
		XQ.JOB jobs h 2 ORNEW => "waiting"
		R c
		J 1 ORNEW => "running"`},
	{"a job that another group has received is not waiting for a new queue", "", `
		XGROUP SETID jobs g $
		XQ.SCHEDULE jobs n IN 10 * k a
		PASS 20
		R c
		XQ.JOB jobs h NAME n ORNEW => "state", "scheduled", "attempts", 0, "consumer", nil, "due", nil
		XGROUP SETID jobs g 0
		R c => 1-0
		XQ.JOB jobs h 1 ORNEW => "id", "1-0", "state", "scheduled"
		XACK jobs g 1
		XQ.JOB jobs h 1 ORNEW => "id", "1-0", "state", "scheduled"
		XQ.JOB jobs h 1 ORNEW => "revision", nil
		XQ.JOB jobs h 2 ORNEW => "waiting"
		XGROUP CREATE jobs plain 0
		XREADGROUP GROUP plain c COUNT 2 NOACK STREAMS jobs >
		XGROUP CREATE jobs h 0
		XQ.JOB jobs h 2 ORNEW => "scheduled"
		XQ.SET jobs GROUP h ACKWAIT 1000
		XQ.JOB jobs h 2 ORNEW => "waiting"`},
	{"a job that the other groups filter out is waiting for a new queue", "FILTER k b", `
		R c => 4-0
		XACK jobs g 4
		XQ.JOB jobs h 1 ORNEW => "waiting"
		XQ.JOB jobs h 4 ORNEW => "scheduled"`},
	{"retry", "BACKOFF 900000 900000", `
		ALL c
		XQ.NACK jobs g c FATAL IDS 1 1 ERROR boom
		XQ.NACK jobs g c FAIL IDS 1 2 ERROR boom
		XACK jobs g 4
		XQ.RETRY jobs g 1 2 3 4 1 x => Invalid stream ID
		XQ.RETRY jobs g 1 2 3 4 1 => [1, 1, 0, 0, 0]
		J 1 => "waiting", "attempts", 0
		J 2 => "retrying", "attempts", 1, "consumer", nil, "due", nil
		J 3 => "running"
		R d => 1-0
		R d => 2-0
		XQ.RETRY jobs h 1 => NOGROUP
		XGROUP CREATE jobs h 0
		XQ.RETRY jobs h 1 => not a work queue`},
	{"a retry keeps the order", "ORDERBY k BACKOFF 900000 900000", `
		R c => 1-0
		XQ.NACK jobs g c FATAL IDS 1 1
		R c => 4-0
		R c => 2-0
		XQ.RETRY jobs g 1 => [1]
		R d => nil
		XACK jobs g 2
		R d => 1-0
		XQ.NACK jobs g d FAIL IDS 1 1
		R d => nil
		XQ.RETRY jobs g 1 => [1]
		R d => 1-0`},
	{"a result is dropped", "HISTORY 60000", `
		R c
		XQ.ACK jobs g 1 dropped => 1
		J 1 => "result", "dropped"
		XQ.ACK jobs g 1 x DROPPED => 0
		R c
		XQ.ACK jobs g 2 x 3 => each ID needs a result
		XQ.ACK jobs g 2 x DROPPED => 1
		J 2 => "error", nil, "progress", nil, "result", nil
		J 2 => "result-dropped", 1
		XQ.JOBS jobs g done => "result-dropped", 1`},
	{"a parked job moves to the DLQ", "", `
		R c
		XQ.NACK jobs g c FATAL IDS 1 1 ERROR boom
		XQ.ALTER jobs GROUP g DEADLETTER 5 {jobs}.dead
		PASS 2000
		XRANGE {jobs}.dead - + => "dead-deliveries", "1"
		XRANGE {jobs}.dead - + => "dead-reason", "fatal", "dead-error", "boom"`},
	{"a job from start to result", "HISTORY 60000 BACKOFF 100 100", `
		XQ.SET jobs MAXLEN 0 ACKED
		J 1 => "waiting", "attempts", 0, "consumer", nil
		J 9 => "unknown", "attempts", nil
		R c
		XQ.TOUCH jobs g c IDS 1 1 PROGRESS half
		XQ.TOUCH jobs g d IDS 1 1 PROGRESS all => [-1]
		XQ.TOUCH jobs g c IDS 1 1
		J 1 => "running", "attempts", 1, "consumer", "c", "due", nil, "finished", nil, "error", nil, "progress", "half"
		XQ.NACK jobs g c FAIL IDS 1 1 ERROR boom
		J 1 => "retrying", "attempts", 1, "consumer", nil, "due", 1
		PASS 200
		R c => 1-0
		J 1 => "error", "boom", "progress", nil
		XQ.ACK jobs g 1 first 1 second => 1
		XQ.ACK jobs g 1 third => 0
		XLEN jobs => 3
		J 1 => "done", "attempts", 2, "consumer", "c"
		J 1 => "error", nil, "progress", nil, "result", "first"
		PASS 60000
		J 1 => "unknown"`},
	{"a worker retries and dead-letters by itself", "HISTORY 60000 ORDERBY k BATCH 2 DEADLETTER 5 {jobs}.dead", `
		XQ.SET jobs MAXLEN 0 ACKED
		ALL c
		XQ.TOUCH jobs g c IDS 1 1 PROGRESS half
		XQ.TOUCH jobs g c IDS 1 1 ERROR boom => [1]
		XQ.TOUCH jobs g d IDS 1 1 ERROR other => [-1]
		XQ.TOUCH jobs g c IDS 2 1 2 ERROR both => exactly one ID
		J 1 => "running", "attempts", 1, "consumer", "c", "due", nil, "finished", nil, "error", "boom", "progress", nil
		XQ.NACK jobs g c FAIL IDS 1 1 DEADID 7-7 => needs FATAL
		XQ.NACK jobs g c FATAL IDS 2 1 2 DEADID 7-7 => exactly one ID
		XQ.NACK jobs g c FATAL IDS 1 1 DEADID x => Invalid stream ID
		XQ.NACK jobs g d FATAL IDS 1 1 DEADID 7-7 => [-1]
		XQ.NACK jobs g c FATAL IDS 1 1 ERROR bad DEADID 7-7 => [2]
		J 1 => "dead", "attempts", 1
		J 1 => "error", "bad", "progress", nil, "result", nil, "dead-id", "7-7"
		J 2 => "waiting", "attempts", 0
		XLEN jobs => 3
		XLEN {jobs}.dead => 0
		XQ.ABORT jobs 4
		XQ.NACK jobs g c FATAL IDS 1 4 DEADID 7-8 => [-1]
		J 4 => "cancelled"
		XQ.SET jobs GROUP g
		XQ.TOUCH jobs g c IDS 1 2 ERROR boom => not a work queue
		XQ.NACK jobs g c FATAL IDS 1 2 DEADID 7-9 => not a work queue`},
	{"done is never inferred", "HISTORY 60000", `
		XREADGROUP GROUP g c COUNT 1 NOACK STREAMS jobs >
		R c
		XDELEX jobs DELREF IDS 1 2
		R c
		XACKDEL jobs g IDS 1 3
		XGROUP SETID jobs g $
		J 1 => "unknown"
		J 2 => "unknown"
		J 3 => "done"
		J 4 => "unknown"`},
	{"without a history, only unfinished jobs are known", "", `
		R c
		PASS 1000
		J 1 => "retrying", "attempts", 1, "consumer", nil, "due", nil, "finished", nil, "error", "timed out
		R d => 1-0
		J 1 => "running", "attempts", 2, "consumer", "d", "due", nil, "finished", nil, "error", "timed out
		XGROUP DELCONSUMER jobs g d
		J 1 => "error", "abandoned
		R c
		XQ.NACK jobs g c FATAL IDS 1 1 ERROR bad
		J 1 => "parked", "attempts", 3, "consumer", nil, "due", nil, "finished", nil, "error", "bad"
		XQ.ACK jobs g 1 result => 1
		J 1 => "unknown"`},
	{"a permanent failure in a plain group is not retried by a queue", "", `
		XQ.SET jobs GROUP g
		R c
		XQ.NACK jobs g c FATAL IDS 1 1
		XQ.SET jobs GROUP g ACKWAIT 1000
		J 1 => "parked"`},
	{"the mark of a permanent failure is no number of attempts", "", `
		R c
		XCLAIM jobs g c 0 1 RETRYCOUNT 9223372036854775807
		XQ.NACK jobs g c SILENT IDS 1 1
		J 1 => "attempts", nil`},
	{"each attempt that a takeover ends has an error", "EXCLUSIVE", `
		ALL c
		XQ.ALTER jobs GROUP g ORDERBY k
		PASS 1000
		R d
		J 2 => "error", "timed out`},
	{"a seek and a filter", "HISTORY 60000 FAIRBY k FILTER k a", `
		R c
		XACK jobs g 1
		J 2 => "waiting"
		J 4 => "unknown"
		XGROUP SETID jobs g 0
		J 1 => "waiting"
		R c => 1-0
		XDEL jobs 1
		J 1 => "running"
		PASS 1000
		J 1 => "unknown"`},
	{"dead letters", "HISTORY 60000 DEADLETTER 1 {jobs}.dead", `
		R c
		XQ.NACK jobs g c FAIL IDS 1 1 ERROR bad => [2]
		XACK jobs g 1 => 0
		J 1 => "dead", "attempts", 1
		J 1 => "error", "bad", "progress", nil, "result", nil, "dead-id", "1
		XQ.REDRIVE {jobs}.dead jobs g - +
		J 1 => "waiting", "attempts", 0
		R c => 1-0
		PASS 1000
		R c => 2-0
		J 1 => "error", "timed out
		XDEL jobs 1
		XQ.REDRIVE {jobs}.dead jobs g - +
		J 1 => "dead-id", nil, "redriven-as", "1`},
	{"an abort applies only to unfinished jobs", "HISTORY 60000", `
		XGROUP CREATE jobs plain 0
		ALL c
		XACK jobs g 1
		XQ.NACK jobs g c FAIL IDS 1 2
		XQ.NACK jobs g c FATAL IDS 1 3
		XADD jobs 5 k a
		XQ.ABORT jobs 1 2 3 4 5 5 6 => [0, 1, 1, 1, 1, 0, 0]
		XLEN jobs => 1
		XQ.ACK jobs g 4 late => 0
		XPENDING jobs g => [0,
		J 1 => "done"
		J 3 => "cancelled", "attempts", 1
		J 4 => "cancelled"
		J 5 => "cancelled", "attempts", 0
		XQ.JOB jobs plain 1 => not a work queue`},
	{"a redrive does not undo an abort", "HISTORY 60000", `
		XQ.SET jobs MAXLEN 0 ACKED
		XGROUP CREATE jobs h 0
		XQ.SET jobs GROUP h ACKWAIT 1000 DEADLETTER 1 {jobs}.dead
		XREADGROUP GROUP h c COUNT 2 STREAMS jobs >
		XQ.NACK jobs h c FAIL IDS 2 1 2 => [2, 2]
		XQ.ABORT jobs 1 => [1]
		XQ.REDRIVE {jobs}.dead jobs h - + => "0-0", 1]
		XLEN {jobs}.dead => 1
		J 1 => "cancelled"
		R c => 2-0`},
	{"a deleted consumer has started only the first job of a batch", "ORDERBY k BATCH 3", `
		ALL c
		XGROUP DELCONSUMER jobs g c
		J 1 => "error", "abandoned
		J 2 => "waiting", "attempts", 0
		J 4 => "error", "abandoned`},
	{"a deleted exclusive consumer has started only its first job", "EXCLUSIVE", `
		R c
		PASS 10
		ALL c
		XGROUP DELCONSUMER jobs g c
		J 1 => "error", "abandoned
		J 2 => "waiting", "attempts", 0
		J 4 => "waiting", "attempts", 0`},
	{"a deleted exclusive consumer has started the jobs from before ORDERBY", "", `
		ALL c
		XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY k EXCLUSIVE
		ALL c
		XGROUP DELCONSUMER jobs g c => 4
		J 2 => "retrying", "attempts", 1, "consumer", nil, "due", nil, "finished", nil, "error", "abandoned
		J 4 => "waiting", "attempts", 0`},
	{"a reread clears the progress even if it is no attempt", "EXCLUSIVE", `
		ALL c
		XQ.TOUCH jobs g c IDS 1 2 PROGRESS half => [1]
		XREADGROUP GROUP g c STREAMS jobs 0
		J 2 => "running", "attempts", 1, "consumer", "c", "due", nil, "finished", nil, "error", nil, "progress", nil`},
	{"a job that was queued under earlier rules is not counted after its deletion", "ORDERBY k", `
		ALL c => (1-0 4-0)
		XQ.SET jobs GROUP g ACKWAIT 1000
		XDEL jobs 3
		XQ.JOBS jobs g => "waiting", 1,`},
	{"an aborted job blocks its value for ACKWAIT", "ORDERBY k DEADLETTER 1 {jobs}.dead", `
		ALL c => (1-0 4-0)
		XACK jobs g 4
		XQ.ABORT jobs 1 => [1]
		PASS 900
		XQ.TOUCH jobs g c IDS 1 1 => [-1]
		XCLAIM jobs g c 0 1 JUSTID
		XAUTOCLAIM jobs g d 0 0
		XDELEX jobs DELREF IDS 1 1
		XTRIM jobs MAXLEN 2 DELREF
		R d => nil
		PASS 100
		R d => 3-0
		EXISTS {jobs}.dead => 0`},
	{"a claim in its batch does not unblock the value of an aborted job", "ORDERBY k BATCH 3 FILTER k a", `
		ALL c => (1-0 2-0 3-0)
		XQ.ABORT jobs 2
		PASS 900
		XCLAIM jobs g d 20 1 => []
		PASS 100
		XCLAIM jobs g d 20 1 => 1-0`},
	{"an aborted job ends with its queue", "ORDERBY k", `
		R c => 1-0
		XQ.ABORT jobs 1
		XQ.SET jobs GROUP g
		XQ.SET jobs GROUP g ACKWAIT 1000 HISTORY 60000
		XACK jobs g 1 => 0
		J 1 => "unknown"`},
	{"the batch of an aborted job uses no attempt", "HISTORY 60000 ORDERBY k BATCH 3 BACKOFF 0 0 DEADLETTER 1 {jobs}.dead FILTER k a", `
		ALL c => (1-0 2-0 3-0)
		XQ.ABORT jobs 2
		XQ.NACK jobs g c FATAL IDS 1 2 => [-1]
		XQ.NACK jobs g c FAIL IDS 1 1 => [1]
		R d => 1-0
		XACK jobs g 1
		R d => 3-0
		J 2 => "cancelled"
		EXISTS {jobs}.dead => 0`},
	{"XQ.SET keeps the history", "HISTORY 60000 HISTORYBYTES 5000", `
		R c
		XACK jobs g 1
		XQ.SET jobs GROUP g ACKWAIT 2000
		XQ.INFO jobs => ["ACKWAIT", "2000", "HISTORY", "60000", "HISTORYBYTES", "5000"]
		J 1 => "done"
		XQ.SET jobs GROUP g ACKWAIT 2000 HISTORY 0
		XQ.ALTER jobs GROUP g HISTORY 60000 UNSET HISTORYBYTES
		XQ.INFO jobs => ["ACKWAIT", "2000", "HISTORY", "60000"]
		J 1 => "unknown"
		XQ.SET jobs GROUP g`},
	{"the results of the jobs that finished first are dropped first", "HISTORY 60000 HISTORYBYTES 1100", `
		ALL c
		XQ.NACK jobs g c FAIL IDS 1 1 ERROR kept
		XQ.ACK jobs g 3 ` + strings.Repeat("r", 300) + `
		PASS 1
		XQ.ACK jobs g 2 ` + strings.Repeat("r", 300) + `
		XQ.ACK jobs g 4 ` + strings.Repeat("r", 909) + ` => the limit is 908 with this group's HISTORYBYTES
		J 4 => "running"
		J 1 => "kept"
		J 2 => "result", "rrr
		J 3 => "result-dropped", 1`},
	{"a value past its limit changes nothing", "HISTORY 60000", `
		ALL c
		XQ.ACK jobs g 1 fine 2 ` + strings.Repeat("r", 65537) + ` => the result has 65537 bytes; the limit is 65536
		XQ.ACK jobs g 1 fine 2 => each ID needs a result
		XQ.TOUCH jobs g c IDS 1 1 PROGRESS ` + strings.Repeat("p", 1025) + ` => the limit is 1024
		XQ.TOUCH jobs g c IDS 2 1 2 PROGRESS p => exactly one ID
		XQ.ABORT jobs 1 x => Invalid stream ID
		J 1 => "running", "attempts", 1, "consumer", "c", "due", nil, "finished", nil, "error", nil, "progress", nil`},
	{"a name finds its latest job", "HISTORY 60000", `
		J NAME n => "id", nil, "state", "unknown"
		XQ.SCHEDULE jobs n IN 500 * k a
		J NAME n => "id", nil, "state", "scheduled", "attempts", 0, "consumer", nil, "due", 1
		PASS 500
		J NAME n => "waiting"
		ALL c
		J NAME n => "running"
		XQ.SCHEDULE jobs n IN 500 * k a
		J NAME n => "scheduled"
		XQ.CANCEL jobs n
		J NAME n => "unknown"
		XQ.SCHEDULE jobs n IN 0 EVERY 5000 * k a
		PASS 1
		XQ.SCHEDULE jobs n IN 0 EVERY 5000 KEEPDUE * k a
		J NAME n => "waiting"`},
}

func TestWhatHappenedToAJob(t *testing.T) {
	for _, story := range jobStories {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(story.name, ", restarts ", restarts), func(t *testing.T) {
				m := queueWith(t, feature.Newest, story.settings, "aaab")
				for line := range strings.Lines(strings.TrimSpace(strings.ReplaceAll(story.lines, "\tJ ", "XQ.JOB jobs g "))) {
					m.expect(t, line)
					must.OK(t, m.jobs().Group([]byte("g")).Check())
					if restarts {
						m.restart(t)
					}
				}
			})
		}
	}
}

func TestMaintenanceFreesRecords(t *testing.T) {
	m := queueWith(t, feature.Newest, "HISTORY 60000", strings.Repeat("a", 100))
	m.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
	for id := 1; id <= 100; id++ {
		m.do("XACK", "jobs", "g", fmt.Sprint(id))
	}
	for _, step := range []struct {
		lines string
		jobs  int
	}{{"PASS 2000", 100}, {"XQ.ALTER jobs GROUP g HISTORYBYTES 1024\nPASS 2000", 32}, {"PASS 60000", 0}} {
		m.expect(t, step.lines)
		if got := m.jobs().Group([]byte("g")).History().Jobs; got != step.jobs {
			t.Errorf("after %q there are %d records, want %d", step.lines, got, step.jobs)
		}
	}
}

func TestNameOutlastsItsJobOnlyInAHistory(t *testing.T) {
	for history, want := range map[string]string{"0": `"unknown"`, "60000": `"done"`} {
		m := queueWith(t, feature.Newest, "", "")
		m.expect(t, "XGROUP DESTROY jobs g")
		for i := range 50 {
			m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs n%d IN %d * k a", i, 10+i))
		}
		m.expect(t, "PASS 2000\nXGROUP CREATE jobs g 0\nPASS 2000\nXQ.SET jobs GROUP g ACKWAIT 900000 HISTORY "+history)
		m.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
		for i := 1; i < 50; i++ { // the oldest stays unfinished
			id, _ := m.jobs().Names().Get(fmt.Sprint("n", i))
			m.do("XACK", "jobs", "g", id.String())
		}
		m.expect(t, "PASS 2000\nXQ.JOB jobs g NAME n0 => running\nXQ.JOB jobs g NAME n7 => "+want)
		if n := m.jobs().Names().Len(); n != 1 {
			t.Errorf("with HISTORY %s, the stream has %d names, want 1", history, n)
		}
	}
}

func TestGoldenDumpWithRecords(t *testing.T) {
	golden, err := os.ReadFile("../internal/state/keyspace/testdata/dump-6-records.golden")
	must.OK(t, err)
	m := queueWith(t, 5, "", "")
	if reply := m.do("EVAL", "return redis.call('restore', KEYS[1], 0, ARGV[1], 'replace')", "1", "jobs", string(golden)); reply[0] != '-' {
		t.Errorf("level 5 restored it: %s", reply)
	}
	m.setLevel(6)
	m.do("RESTORE", "jobs", "0", string(golden), "REPLACE")
	if got := m.do("DUMP", "jobs"); got != strconv.Quote(string(golden)) {
		t.Errorf("the format has changed: %s", got)
	}
	m.expect(t, `XQ.JOB jobs g 1 => "result", "result"
		XQ.JOB jobs g 2 => "error", "bad"
		XQ.JOB jobs g 3 => "cancelled"
		XQ.TOUCH jobs g c IDS 1 3 => [-1]
		XQ.JOB jobs g 4 => "progress", "half"
		XQ.JOB jobs g 5 => "error", "later"
		XQ.JOB jobs g NAME n => "waiting"`)
}

// docs/build/jobs.md states what each kind of retention changes.
func TestJobsUnderEachRetention(t *testing.T) {
	const prepare = `
		XREADGROUP GROUP g c COUNT 5 STREAMS jobs >
		XQ.ACK jobs g 1 saved
		XQ.NACK jobs g c FATAL IDS 1 2 ERROR bad
		XQ.NACK jobs g c FAIL IDS 1 3 ERROR again
		XQ.ABORT jobs 5
		XQ.ALTER jobs GROUP g UNSET DEADLETTER`
	const finished = `
		XQ.JOB jobs g 1 => "result", "saved"
		XQ.JOB jobs g 2 => "dead"
		XQ.JOB jobs g 5 => "cancelled"
		XQ.JOBS jobs g => "done", 1, "dead", 1, "cancelled", 1`
	const kept = `
		XQ.JOB jobs g 3 => "retrying"
		XQ.JOB jobs g 4 => "running"
		XQ.JOB jobs g 6 => "waiting"
		XQ.JOBS jobs g => "running", 1, "retrying", 1
		XQ.TOUCH jobs g c IDS 1 4 => [1]
		XQ.ABORT jobs 6 => [1]
		XQ.ACK jobs g 4 late => 1`
	const deleted = `
		XQ.JOB jobs g 3 => "unknown"
		XQ.JOB jobs g 4 => "unknown"
		XQ.JOB jobs g 6 => "unknown"
		XQ.JOBS jobs g => "running", 0, "retrying", 0
		XQ.TOUCH jobs g c IDS 1 4 => [-1]
		XQ.ABORT jobs 3 4 6 => [0, 0, 0]
		XQ.ACK jobs g 4 late => 0`
	for _, row := range []struct {
		level                 uint32
		retention, unfinished string
	}{
		{feature.Newest, "REFUSE 100", kept}, {feature.Newest, "MAXLEN 0 ACKED", kept},
		{feature.Newest, "MAXBYTES 1 ACKED", kept}, {feature.Newest, "MAXAGE 1 ACKED", kept},
		{feature.HeldJobs, "MAXLEN 1", kept}, {feature.HeldJobs, "MAXBYTES 1", kept}, {feature.HeldJobs, "MAXAGE 1", kept},
		{feature.HeldJobs - 1, "MAXLEN 1", deleted}, {feature.HeldJobs - 1, "MAXBYTES 1", deleted}, {feature.HeldJobs - 1, "MAXAGE 1", deleted},
	} {
		retention, unfinished := row.retention, row.unfinished
		t.Run(fmt.Sprint(retention, " at level ", row.level), func(t *testing.T) {
			m := queueWith(t, row.level, "HISTORY 60000 BACKOFF 900000 900000 DEADLETTER 5 {jobs}.dead", "abcdefg")
			m.expect(t, strings.TrimSpace(prepare)+"\nXQ.SET jobs "+retention+"\nPASS 100"+finished+unfinished)
			m.do("XQ.REDRIVE", "{jobs}.dead", "jobs", "g", "-", "+") // if jobs are deleted, it adds a new one or fails with FULL
			if redriven := m.do("XQ.JOB", "jobs", "g", "2"); strings.Contains(redriven, `"dead", `) != (unfinished == deleted) {
				t.Errorf("after a redrive: %s", redriven)
			}
		})
	}
}

// BenchmarkListJobs collects 100 jobs in each state, of a queue that has as many jobs in each.
func BenchmarkListJobs(b *testing.B) {
	for _, jobs := range []int{1000, 1_000_000} {
		a := applierAt(feature.Newest)
		a.do("XGROUP", "CREATE", "q", "g", "0", "MKSTREAM")
		a.do("XQ.SET", "q", "GROUP", "g", "ACKWAIT", "900000", "BACKOFF", "900000", "900000", "HISTORY", "900000")
		states := []string{"running", "retrying", "parked", "done", "dead", "cancelled", "scheduled", "waiting"}
		for i := range jobs {
			id := fmt.Sprint(i + 1)
			state := states[i%len(states)]
			if state == "scheduled" {
				a.do("XQ.SCHEDULE", "q", id, "IN", "900000", "*", "f", "v")
				continue
			}
			a.do("XADD", "q", id, "f", "v")
			a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "q", ">")
			if command := map[string]string{
				"retrying": "XQ.NACK q g c FAIL IDS 1 #", "parked": "XQ.NACK q g c FATAL IDS 1 #", "done": "XACK q g #",
				"dead": "XQ.NACK q g c FATAL IDS 1 # DEADID #", "cancelled": "XQ.ABORT q #", "waiting": "XQ.NACK q g c SILENT IDS 1 # DELAY 900000",
			}[state]; command != "" {
				a.do(strings.Fields(strings.ReplaceAll(command, "#", id))...)
			}
		}
		for _, state := range states {
			b.Run(fmt.Sprintf("state=%s/jobs=%d", state, jobs), func(b *testing.B) {
				list := a.request("XQ.JOBS", "q", "g", state)
				var reply []byte
				for b.Loop() {
					reply, _, _ = a.machine.Read(list, a.now, false, reply[:0])
				}
				if n := strings.Count(string(reply), "\n"+state+"\r"); n != 100 {
					b.Fatalf("the page has %d jobs", n)
				}
			})
		}
	}
}
