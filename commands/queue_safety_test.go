package commands_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func (m *queueMachine) setLevel(level uint32) {
	m.level = level
	m.machine.AtLevel(level)
}

// queueWith returns a machine whose group g has the jobs 1-0 and up, with the given values of k.
func queueWith(t *testing.T, level uint32, settings, values string) *queueMachine {
	m := &queueMachine{applier: newApplier()}
	m.setLevel(level)
	m.expect(t, "XGROUP CREATE jobs g 0 MKSTREAM\nXQ.SET jobs GROUP g ACKWAIT 1000 "+settings)
	for i, value := range values {
		m.do("XADD", "jobs", fmt.Sprint(i+1), "k", string(value))
	}
	return m
}

func TestNoJobIsLostStrandedOrReordered(t *testing.T) {
	for _, row := range []struct{ name, settings, values, lines string }{
		{"a trim below the last-delivered ID spares blocked jobs", "ORDERBY k", "aabab", `
			ALL c => (1-0 3-0)
			XINFO GROUPS jobs => "pending", 2, "last-delivered-id", "1-0", "entries-read", 2, "lag", 3
			XQ.INFO jobs => "backlog", 5, "lag-blocked", 3, "parked", 0
			XACK jobs g 1 3
			XTRIM jobs MINID 1 => 0
			ALL c => (2-0 5-0)`},
		{"blocked and redriven jobs outlive the settings", "ORDERBY k DEADLETTER 1 {jobs}.dead", "aaa", `
			R c => 1-0
			XQ.NACK jobs g c FAIL IDS 1 1 => [2]
			ALL c => (2-0)
			XQ.REDRIVE {jobs}.dead jobs g - +
			XQ.SET jobs GROUP g
			ALL c => (1-0 3-0)`},
		{"a plain group delivers a redriven job", "DEADLETTER 1 {jobs}.dead", "aa", `
			ALL c => (1-0 2-0)
			XQ.NACK jobs g c FAIL IDS 1 1
			XQ.SET jobs GROUP g
			XQ.REDRIVE {jobs}.dead jobs g - +
			ALL c => (1-0)
			XINFO GROUPS jobs => "last-delivered-id", "2-0"`},
		{"a redrive does not mistake a new entry for its job", "DEADLETTER 1 {jobs}.dead", "a", `
			R c => 1-0
			XQ.NACK jobs g c FAIL IDS 1 1
			DEL jobs
			XADD jobs 1 k other
			XGROUP CREATE jobs g 99999999999999
			XQ.REDRIVE {jobs}.dead jobs g - +
			XREADGROUP GROUP g c STREAMS jobs > => ["k", "a"]`},
		{"a redriven job outlives its original's MAXAGE", "DEADLETTER 1 {jobs}.dead EXPIRE 1", "", `
			XQ.SET jobs MAXAGE 1500
			XADD jobs * k a
			~
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
			~
			XREADGROUP GROUP g c STREAMS jobs > => ["k", "a"]`},
		{"redriven jobs outlive the next XADD, in order", "DEADLETTER 1 {jobs}.dead EXCLUSIVE", "abcd", `
			XQ.SET jobs MAXLEN 4
			R c
			XQ.NACK jobs g c FAIL IDS 1 1
			ALL c => (2-0 3-0 4-0)
			XACK jobs g 2 3
			XQ.NACK jobs g c FAIL IDS 1 4
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 2]
			XADD jobs * k e
			R c => 1-0
			XACK jobs g 1
			R c => 4-0`},
		{"the read of a deleted owner is not overtaken", "EXCLUSIVE", "aaa", `
			R c => 1-0
			XACK jobs g 1
			XGROUP DELCONSUMER jobs g c
			XREADGROUP GROUP g c STREAMS jobs 0
			R c => 2-0
			ALL c => ()`},
		{"pending jobs count for a new ORDERBY", "", "aaba", `
			R c => 1-0
			R d => 2-0
			XQ.ALTER jobs GROUP g ORDERBY k
			XQ.NACK jobs g d FAIL IDS 1 2 DELAY 0
			XQ.NACK jobs g c FAIL IDS 1 1 DELAY 500
			ALL c => (3-0)
			PASS 500
			ALL c => (1-0)`},
		{"pending jobs count for a new EXCLUSIVE", "", "aa", `
			R c => 1-0
			XQ.ALTER jobs GROUP g EXCLUSIVE
			ALL d => ()
			XACK jobs g 1
			ALL d => (2-0)`},
		{"a parked job waits for XCLAIM", "ORDERBY k MAXINFLIGHT 1", "aa", `
			R c => 1-0
			XQ.NACK jobs g c FATAL IDS 1 1 => [1]
			XNACK jobs g SILENT IDS 1 1 => 0
			ALL c => (2-0)
			XACK jobs g 2
			PASS 9999999
			ALL c => ()
			XAUTOCLAIM jobs g c 0 0 => ["0-0", [], []]
			XQ.INFO jobs => "pending", 1, "in-flight", 0, "held", 0,
			XQ.INFO jobs => "backlog", 0, "lag-blocked", 0, "parked", 1
			XCLAIM jobs g c 10 1 => []
			XCLAIM jobs g c 0 1 => "1-0"
			XQ.NACK jobs g c FAIL IDS 1 1 DELAY 0
			ALL c => (1-0)`},
		{"DEADLETTER takes the parked jobs", "EXCLUSIVE", "aa", `
			R c => 1-0
			XNACK jobs g FATAL IDS 1 1
			ALL c => (2-0)
			XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 5 {jobs}.dead
			PASS 0
			XRANGE {jobs}.dead - + => "fatal"
			XQ.INFO jobs => "parked", 0`},
		{"a job that crashes the owner delays only its key", "ORDERBY k EXCLUSIVE", "abac", `
			ALL c => (1-0 2-0 4-0)
			~
			ALL d => (2-0)
			XACK jobs g 2
			ALL d => (4-0)
			XACK jobs g 4
			ALL d => ()
			PASS 1300
			ALL d => (1-0)`},
		{"a reclaim respects the delivery limit", "DEADLETTER 2 {jobs}.dead", "aa", `
			ALL c => (1-0 2-0)
			PASS 10
			XCLAIM jobs g d 10 1 2 => "2-0"
			PASS 10
			XCLAIM jobs g d 10 2 JUSTID => ["2-0"]
			XCLAIM jobs g d 0 2 => "2-0"
			PASS 10
			XCLAIM jobs g d 10 2 FORCE => "2-0"
			XCLAIM jobs g d 10 1 => []
			XLEN {jobs}.dead => 1`},
		{"a reclaim keeps the order of a batch", "ORDERBY k BATCH 3", "aaa", `
			ALL c => (1-0 2-0 3-0)
			PASS 10
			XCLAIM jobs g d 10 2 3 => []
			XCLAIM jobs g d 10 1 2 3 => [["1-0", ["k", "a"]]]
			XACK jobs g 1
			XCLAIM jobs g d 10 3 => []
			ALL d => (2-0)`},
		{"a read on an abandoned connection is not overtaken", "EXCLUSIVE", "aaaa", `
			R c => 1-0
			XREADGROUP GROUP g c STREAMS jobs 0 => "1-0"
			XACK jobs g 1
			R c => 2-0
			ALL c => ()
			XQ.INFO jobs => "blocked-by", "inflight"
			~
			ALL c => (2-0)
			XACK jobs g 2
			PASS 900000
			R c => 3-0
			R c => 4-0`},
		{"a retry from other settings keeps the order of ORDERBY", "PRIORITYBY k", "", `
			XADD jobs 1 k 0 t a
			XADD jobs 2 k 9 t a
			R c => 2-0
			XQ.NACK jobs g c FAIL IDS 1 2 DELAY 0
			XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY t
			PASS 600
			XCLAIM jobs g c 10 2 => []
			XAUTOCLAIM jobs g c 0 0 => ["0-0", [], []]
			ALL c => (1-0)
			XACK jobs g 1
			ALL c => (2-0)`},
		{"a retry from other settings keeps the order of EXCLUSIVE", "PRIORITYBY k", "", `
			XADD jobs 1 k 0 t a
			XADD jobs 2 k 9 t a
			R c => 2-0
			XQ.NACK jobs g c FAIL IDS 1 2 DELAY 0
			XQ.SET jobs GROUP g ACKWAIT 1000 EXCLUSIVE
			PASS 600
			XCLAIM jobs g c 10 2 => []
			XAUTOCLAIM jobs g c 0 0 => ["0-0", [], []]
			ALL c => (1-0)
			XACK jobs g 1
			ALL c => (2-0)`},
		{"FATAL in a plain group holds for a queue", "", "aa", `
			R c => 1-0
			XQ.SET jobs GROUP g
			XNACK jobs g FATAL IDS 1 1
			XQ.SET jobs GROUP g ACKWAIT 1000
			XAUTOCLAIM jobs g c 0 0 => ["0-0", [], []]
			ALL c => (2-0)
			XQ.INFO jobs => "parked", 1`},
		{"FATAL in a plain group holds for sub-queues", "", "aa", `
			R c => 1-0
			XQ.SET jobs GROUP g
			XNACK jobs g FATAL IDS 1 1
			XQ.SET jobs GROUP g ACKWAIT 1000 FAIRBY k
			XAUTOCLAIM jobs g c 0 0 => ["0-0", [], []]
			ALL c => (2-0)
			XQ.INFO jobs => "parked", 1`},
		{"a job stays parked until its dead-letter key is usable", "ORDERBY k", "aa", `
			R c => 1-0
			XNACK jobs g FATAL IDS 1 1
			XQ.ALTER jobs GROUP g DEADLETTER 5 {jobs}.dead
			SET {jobs}.dead taken
			PASS 600
			ALL c => (2-0)
			DEL {jobs}.dead
			PASS 11000
			XLEN {jobs}.dead => 1`},
		{"the backlog has the jobs that need a worker", "", "aaaaa", `
			XREADGROUP GROUP g c COUNT 2 STREAMS jobs >
			XDEL jobs 4
			XINFO GROUPS jobs => "lag", 2
			XQ.NACK jobs g c FAIL IDS 1 1 DELAY 50
			XQ.INFO jobs => "backlog", 3,
			PASS 50
			XQ.INFO jobs => "backlog", 4,
			XQ.PAUSE jobs g
			XQ.INFO jobs => "backlog", 1,`},
	} {
		t.Run(row.name, func(t *testing.T) {
			m := queueWith(t, feature.Newest, row.settings, row.values)
			for line := range strings.Lines(strings.TrimSpace(row.lines)) {
				m.expect(t, line)
				m.restore(t)
			}
		})
	}
}

// readAll returns the IDs of one XREADGROUP without COUNT.
func readAll(target queueTarget, consumer, from string) (ids []string) {
	for _, id := range firstID.FindAllStringSubmatch(target.do("XREADGROUP", "GROUP", "g", consumer, "STREAMS", "jobs", from), -1) {
		ids = append(ids, id[1])
	}
	return ids
}

// drain acknowledges all jobs that the group delivers, and returns their IDs.
func (m *queueMachine) drain() (all []string) {
	for ids := readAll(m, "c", ">"); ids != nil; ids = readAll(m, "c", ">") {
		m.do(append([]string{"XACK", "jobs", "g"}, ids...)...)
		all = append(all, ids...)
	}
	return all
}

func TestOnlyTheJobThatCrashesItsWorkerBecomesADeadLetter(t *testing.T) {
	for settings, values := range map[string]string{"EXCLUSIVE": "aaaaaa", "EXCLUSIVE ORDERBY k": "abcdec", "ORDERBY k BATCH 9": "aaaaaa"} {
		for _, next := range []string{"another consumer", "the same consumer", "a reread"} {
			t.Run(settings+"/"+next, func(t *testing.T) {
				m := queueWith(t, feature.Newest, settings+" DEADLETTER 3 {jobs}.dead", values)
				for turn := range 20 {
					consumer, ids := "c", []string(nil)
					switch next {
					case "another consumer":
						consumer = fmt.Sprint(turn)
					case "a reread":
						ids = readAll(m, consumer, "0")
					}
					if ids == nil {
						ids = readAll(m, consumer, ">")
					}
					for ; len(ids) > 0 && ids[0] != "3-0"; ids = ids[1:] {
						m.do("XACK", "jobs", "g", ids[0])
					}
					m.pass(1100)
				}
				m.expect(t, `XQ.INFO jobs => "acked", 5, "dead", 1,`)
			})
		}
	}
}

func TestRedrivePushesOutNoJobThatRetentionDoesNotHold(t *testing.T) {
	for _, retention := range []string{"MAXLEN 100", "MAXBYTES 1000"} {
		m := queueWith(t, feature.HeldJobs-1, "DEADLETTER 1 {jobs}.dead EXPIRE 1", strings.Repeat("a", 250))
		m.expect(t, "~\nXLEN {jobs}.dead => 250\nXQ.ALTER jobs GROUP g UNSET EXPIRE\nXQ.SET jobs "+retention+"\nXADD jobs * k live")
		delivered, full := 0, 0
		for next := "-"; next != "0-0" && full < 10; {
			reply := m.do("XQ.REDRIVE", "{jobs}.dead", "jobs", "g", next, "+", "COUNT", "1000")
			if strings.HasPrefix(reply, "-FULL") {
				full++
				delivered += len(m.drain())
			} else {
				next = firstID.FindStringSubmatch(reply)[1]
			}
		}
		delivered += len(m.drain())
		if delivered != 251 || full == 0 {
			t.Errorf("%s: %d of 251 jobs were delivered, and FULL was returned %d times", retention, delivered, full)
		}
	}
}

// The live job shares a long field name with a finished one, and grows when that is deleted.
func TestRedriveAllowsForSharedFieldNames(t *testing.T) {
	name := strings.Repeat("n", 500)
	m := queueWith(t, feature.HeldJobs-1, "DEADLETTER 1 {jobs}.dead", "")
	m.expect(t, `XADD jobs 1 k `+strings.Repeat("v", 200)+`
		R c
		XQ.NACK jobs g c FATAL IDS 1 1
		XDEL jobs 1
		XADD jobs 2 `+name+` done
		XREADGROUP GROUP g c NOACK STREAMS jobs >
		XADD jobs 3 `+name+` live
		XQ.SET jobs MAXBYTES 600
		XQ.REDRIVE {jobs}.dead jobs g - + => -FULL
		~
		ALL c => (3-0)`)
}

// The live jobs share a long field name with a deleted one.
func TestMovingColdEntriesPushesOutNoJob(t *testing.T) {
	name := strings.Repeat("n", 100)
	for _, move := range []string{"repack 1000 0 jobs 0-0 9-0", "unpack 0 jobs 1-0"} {
		m := queueWith(t, feature.Newest, "", "")
		m.do("XADD", "jobs", "1", name, "secret")
		m.do("XADD", "jobs", "2", "other", "v")
		m.do("XADD", "jobs", "3", name, "v")
		m.internal("offload 1000 0 jobs 0-0 9-0")
		m.expect(t, "XDEL jobs 1\nXQ.SET jobs MAXBYTES 50\n~")
		m.internal(move)
		m.internal("tend 0 jobs")
		m.expect(t, "ALL c => (2-0 3-0)")
		if strings.Contains(m.do("DUMP", "jobs"), "secret") {
			t.Errorf("%s has kept a deleted value", move)
		}
	}
}

func TestNoEvictDeletesOnlyFinishedJobs(t *testing.T) {
	m := queueWith(t, feature.Newest, "DEADLETTER 1 {jobs}.dead", "")
	m.expect(t, `XQ.SET jobs MAXLEN 2
		XADD jobs NOEVICT 1 k v => 1-0
		XADD jobs NOEVICT 2 k v => 2-0
		XADD jobs NOEVICT 3 k v => -FULL
		ALL c => (1-0 2-0)
		XADD jobs NOMKSTREAM noevict 3 k v => -FULL
		XACK jobs g 1
		XADD jobs NOEVICT 3 k v => 3-0
		XADD jobs NOEVICT 4 k v => -FULL
		XADD jobs NOEVICT MAXLEN 1 4 k v => -ERR NOEVICT cannot be combined
		XQ.SET jobs MAXLEN 2 ACKED
		XADD jobs NOEVICT 4 k v => 4-0
		XADD other NOEVICT 1 k v => 1-0`)
}

// The group has no reader when the level rises.
func TestLevel5ConvertsOrderedGroups(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const jobs = 9000
	for _, row := range []struct {
		level  uint32
		before string
	}{{3, "XLEN jobs"}, {4, "XLEN jobs"}, {4, "XQ.PAUSE jobs g"}} {
		m := queueWith(t, row.level, "ORDERBY k", strings.Repeat("abc", jobs/3))
		for range 20 {
			readAll(m, "c", ">")
		}
		m.expect(t, "XACK jobs g 1 3\n"+row.before+"\nPASS 600\nXINFO GROUPS jobs => \"pending\", 8998,")
		m.setLevel(5)
		m.expect(t, `XINFO GROUPS jobs => "last-delivered-id", "3-0"`)
		if steps := runMaintenance(m.applier); steps < 3 {
			t.Errorf("%+v: the conversion took only %d log entries", row, steps)
		}
		m.restore(t)
		m.expect(t, `XINFO GROUPS jobs => "pending", 1, "last-delivered-id", "3-0", "entries-read", 3, "lag", 8997
			XQ.RESUME jobs g
			XACK jobs g 2`)
		last := [3]int{3, 1, 2}
		for _, id := range m.drain() {
			var n int
			fmt.Sscanf(id, "%d", &n)
			if n != last[n%3]+3 {
				t.Fatalf("%+v: job %d follows job %d", row, n, last[n%3])
			}
			last[n%3] = n
		}
		if last != [3]int{jobs, jobs - 2, jobs - 1} || m.machine.State().HasOutdated() {
			t.Errorf("%+v: the last jobs were %v", row, last)
		}
	}
}

func TestDeletedJobIsNoLagAfterTheConversion(t *testing.T) {
	m := queueWith(t, 4, "ORDERBY k", "aaab")
	readAll(m, "c", ">")
	m.expect(t, `XDEL jobs 3
		XINFO GROUPS jobs => "pending", 4,`)
	m.setLevel(feature.Newest)
	runMaintenance(m.applier)
	m.expect(t, `XQ.JOBS jobs g => "waiting", 1,`)
}

// The golden file is a DUMP of an upgraded group with a parked job. Never rewrite it.
func TestGoldenDumpOfLevel5(t *testing.T) {
	golden, err := os.ReadFile("../internal/state/keyspace/testdata/dump-5.golden")
	must.OK(t, err)
	m := queueWith(t, 4, "", "")
	if reply := m.do("EVAL", "return redis.call('restore', KEYS[1], 0, ARGV[1], 'replace')", "1", "jobs", string(golden)); reply[0] != '-' {
		t.Errorf("level 4 restored it: %s", reply)
	}
	m.setLevel(5)
	m.do("RESTORE", "jobs", "0", string(golden), "REPLACE")
	m.expect(t, `XQ.INFO jobs => "backlog", 2, "lag-blocked", 1, "parked", 1`)
	if got := m.do("DUMP", "jobs"); got != strconv.Quote(string(golden)) {
		t.Errorf("the format has changed: %s", got)
	}
}

func TestDeadErrorIsCutBetweenCharactersFromLevel5(t *testing.T) {
	for level, end := range map[uint32]string{4: "\xc3", 5: ""} {
		m := queueWith(t, level, "DEADLETTER 1 {jobs}.dead", "a")
		m.expect(t, "R c\nXQ.NACK jobs g c FATAL IDS 1 1 ERROR "+strings.Repeat("x", 4095)+"é")
		m.expect(t, fmt.Sprintf("XRANGE {jobs}.dead - + => %s", "\""+strings.Repeat("x", 4095)+strconv.Quote(end)[1:]))
	}
}
