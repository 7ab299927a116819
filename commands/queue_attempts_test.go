package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// failTimes lets the consumers c1 and up fail job 1-0, a second apart, with the errors e1 and up.
func (m *queueMachine) failTimes(t *testing.T, n int) {
	t.Helper()
	for i := 1; i <= n; i++ {
		m.expect(t, fmt.Sprintf("PASS 1000\nR c%d => 1-0\nXQ.NACK jobs g c%[1]d FAIL IDS 1 1 DELAY 0 ERROR e%[1]d", i))
	}
}

func (m *queueMachine) lacks(t *testing.T, command, text string) {
	t.Helper()
	if got := runLine(t, m, command); strings.Contains(got, text) {
		t.Errorf("%s: got %s, which has %s", command, got, text)
	}
}

func TestJobKeepsItsLastFiveAttempts(t *testing.T) {
	m := queueWith(t, feature.Attempts, "HISTORY 60000", "a")
	m.lacks(t, "XQ.JOB jobs g 1", "earlier-attempts")
	began := m.now
	m.failTimes(t, 7)
	var want []string
	for i := int64(3); i <= 7; i++ {
		want = append(want, fmt.Sprintf(`[%d, "c%d", "e%[2]d"]`, began+1000*i, i))
	}
	attempts := `"earlier-attempts", [` + strings.Join(want, ", ") + "]"
	m.expect(t, `
		XQ.JOBS jobs g retrying => `+attempts+`
		R c => 1-0
		XQ.NACK jobs g c SILENT IDS 1 1 ERROR returned
		R c => 1-0
		XACK jobs g 1
		XQ.JOB jobs g 1 => `+attempts)
}

func TestUnansweredAttemptCountsOnce(t *testing.T) {
	for _, settings := range []string{"", "ORDERBY k", "EXCLUSIVE"} {
		m := queueWith(t, feature.Attempts, "HISTORY 60000 DEADLETTER 2 {jobs}.dead "+settings, "a")
		began := m.now
		m.expect(t, "R c => 1-0\nPASS 1500\nR d => 1-0\nPASS 1500\nR e => nil")
		const timedOut = `"timed out: not acknowledged within ACKWAIT"`
		m.expect(t, fmt.Sprintf(`XQ.JOB jobs g 1 => "earlier-attempts", [[%d, "c", %s], [%d, "d", %[2]s]]`, began+1000, timedOut, began+2500))
	}
}

func TestAttemptKeepsTheStartOfItsError(t *testing.T) {
	m := queueWith(t, feature.Attempts, "", "a")
	m.expect(t, "R c => 1-0\nXQ.TOUCH jobs g c IDS 1 1 ERROR "+strings.Repeat("x", 300))
	m.expect(t, `XQ.JOB jobs g 1 => "c", "`+strings.Repeat("x", 256)+`"]]`)
}

func TestAttemptsGoBeforeAFinishedJob(t *testing.T) {
	m := queueWith(t, feature.Attempts, "HISTORY 60000 HISTORYBYTES 1024", strings.Repeat("a", 30))
	m.failTimes(t, 2)
	m.expect(t, "ALL c")
	for id := 2; id <= 26; id++ {
		m.expect(t, fmt.Sprint("XACK jobs g ", id))
	}
	m.expect(t, "XQ.JOB jobs g 2 => done\nXQ.JOB jobs g 1 => e2")
	m.lacks(t, "XQ.JOB jobs g 1", "earlier-attempts")
}

func TestRedriveStripsTheAttemptsOfADeadLetter(t *testing.T) {
	for _, deletion := range []string{"XLEN jobs", "XDEL jobs 1"} {
		m := queueWith(t, feature.Attempts, "HISTORY 60000 DEADLETTER 2 {jobs}.dead", "a")
		began := m.now
		m.failTimes(t, 2)
		attempts := fmt.Sprintf(`[{"time": %d, "consumer": "c1", "error": "e1"}, {"time": %d, "consumer": "c2", "error": "e2"}]`, began+1000, began+2000)
		m.expect(t, fmt.Sprintf(`XRANGE {jobs}.dead - + => ["k", "a", "dead-attempts", %q, "dead-stream"`, attempts))
		m.expect(t, deletion+`
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
			XREADGROUP GROUP g c STREAMS jobs > => ["k", "a"]]
			XLEN jobs => 1`)
	}
}

func TestDeadLetterThatFailsAgainReturnsOneStreamAtATime(t *testing.T) {
	m := queueWith(t, feature.Attempts, "DEADLETTER 2 {jobs}.dead", "a")
	m.failTimes(t, 2)
	id := firstID.FindStringSubmatch(m.do("XRANGE", "{jobs}.dead", "-", "+"))[1]
	fail := "XREADGROUP GROUP h c STREAMS {jobs}.dead >\nXQ.NACK {jobs}.dead h c FAIL IDS 1 " + id + " DELAY 0\n"
	m.expect(t, "XGROUP CREATE {jobs}.dead h 0\nXQ.SET {jobs}.dead GROUP h ACKWAIT 1000 DEADLETTER 2 {jobs}.worse\n"+fail+fail+`XDEL {jobs}.dead `+id+`
		XQ.REDRIVE {jobs}.worse {jobs}.dead h - + => ["0-0", 1]
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		R c => 1-0`)
}

func TestLevel8RecordsNoAttempts(t *testing.T) {
	m := queueWith(t, feature.Attempts-1, "HISTORY 60000 DEADLETTER 2 {jobs}.dead", "a")
	m.failTimes(t, 2)
	m.lacks(t, "XQ.JOB jobs g 1", "earlier-attempts")
	m.lacks(t, "XRANGE {jobs}.dead - +", "dead-attempts")
	m.lacks(t, "XQ.INFO jobs", "runnable")
}

func TestRetryEndsTheDelayOfAReturnedJob(t *testing.T) {
	for level, want := range map[uint32]string{feature.RetryReturned - 1: "[0, 0]\nR c => 2-0", feature.RetryReturned: "[1, 0]\nR c => 1-0"} {
		queueWith(t, level, "", "ab").expect(t, "R c => 1-0\nXQ.NACK jobs g c SILENT IDS 1 1 DELAY 60000\nXQ.RETRY jobs g 1 2 => "+want)
	}
}

func TestRunnableCountsTheJobsThatWorkersCouldRun(t *testing.T) {
	const failFirst = "R c => 1-0\nXQ.NACK jobs g c FAIL IDS 1 1 DELAY 500\n"
	for _, row := range []struct {
		name, settings, values, lines string
		want                          int
	}{
		{"no limits", "", "aaaa", "R c", 4},
		{"a backoff", "", "aaaa", failFirst, 3},
		{"one job for each value", "ORDERBY k", "aaaabb", "PASS 1", 2},
		{"a value in flight", "ORDERBY k", "aaaabb", "R c", 2},
		{"behind a retry", "ORDERBY k", "aaaa", failFirst + "PASS 1", 0},
		{"behind a retry that is due", "ORDERBY k", "aaaa", failFirst + "PASS 600", 1},
		{"jobs without a value", "ORDERBY other", "aaaa", "PASS 1", 4},
		{"KEYLIMIT", "FAIRBY k KEYLIMIT 2", "aaaaaa", "PASS 1", 2},
		{"the rest of a rate", "RATE 2 60000", "aaaa", "PASS 1", 2},
		{"a used-up rate", "RATE 1 60000", "aaaa", "R c\nXACK jobs g 1", 1},
		{"a used-up rate without jobs", "RATE 1 60000", "a", "R c\nXACK jobs g 1", 0},
		{"a used-up KEYRATE", "FAIRBY k KEYRATE 1 60000", "aaaa", "R c\nXACK jobs g 1\nPASS 1", 1},
		{"MAXINFLIGHT", "MAXINFLIGHT 2", "aaaa", "R c", 2},
		{"a pause", "", "aaaa", "R c\nXQ.PAUSE jobs g", 1},
		{"EXCLUSIVE", "EXCLUSIVE", "aaaa", "PASS 1", 1},
		{"EXCLUSIVE behind a retry", "EXCLUSIVE", "aaaa", failFirst, 0},
		{"EXCLUSIVE behind a retry that is due", "EXCLUSIVE", "aaaa", failFirst + "PASS 600", 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			m := queueWith(t, feature.Runnable, row.settings, row.values)
			m.expect(t, row.lines)
			m.expect(t, fmt.Sprintf(`XQ.INFO jobs g => "runnable", %d]`, row.want))
		})
	}
}
