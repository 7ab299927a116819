package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// runningJobs returns a machine whose jobs 1 to n are in flight.
func runningJobs(t *testing.T, level uint32, settings string, n int) *queueMachine {
	m := queueWith(t, level, "HISTORY 600000 "+settings, strings.Repeat("a", n))
	m.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
	return m
}

func TestAFullHistoryDropsTextsBeforeStates(t *testing.T) {
	const jobs = 100
	text := strings.Repeat("r", 1000)
	for level, want := range map[uint32]string{
		feature.TextsFirst - 1: "XQ.JOB jobs g 1 => unknown\nXQ.JOB jobs g 3 => unknown",
		feature.Newest: `XQ.JOB jobs g 1 => "error", "dropped: the history
			XQ.JOB jobs g 1 => "dead-id", "
			XQ.JOB jobs g 2 => "redriven-as", "
			XQ.JOB jobs g 3 => "result-dropped", 1
			XQ.JOB jobs g 93 => "result", "rrr`,
	} {
		m := runningJobs(t, level, "HISTORYBYTES 20000 DEADLETTER 1 {jobs}.dead", jobs)
		m.expect(t, "XQ.NACK jobs g c FATAL IDS 1 2 ERROR "+text+"\nXDEL jobs 2\nXQ.REDRIVE {jobs}.dead jobs g - + => 1]")
		m.expect(t, "XQ.NACK jobs g c FATAL IDS 1 1 ERROR "+text)
		for id := 3; id <= jobs; id++ {
			m.expect(t, fmt.Sprintf("XQ.ACK jobs g %d %s => 1", id, text))
		}

		must.OK(t, m.jobs().Group([]byte("g")).Check())
		m.restore(t)
		m.expect(t, want)
	}
}

func TestNeitherStatesNorPendingErrorsDisplaceTheNewestResults(t *testing.T) {
	const jobs = 1000
	text := strings.Repeat("r", 1000)
	m := runningJobs(t, feature.Newest, "HISTORYBYTES 20000", jobs)
	for id := 1; id <= jobs; id++ {
		switch {
		case id <= 900:
			m.expect(t, fmt.Sprint("XACK jobs g ", id))
		case id <= 992:
			m.expect(t, fmt.Sprintf("XQ.NACK jobs g c FAIL IDS 1 %d ERROR %s", id, text))
		default:
			m.expect(t, fmt.Sprintf("XQ.ACK jobs g %d %s", id, text))
		}
	}
	m.expect(t, `XQ.JOB jobs g 993 => "result", "rrr
		XQ.JOB jobs g 900 => done`)
}

func TestNamesOfUnfinishedJobsDoNotCountTowardTheHistory(t *testing.T) {
	m := playFlow(t, flowQueue, "XQ.ALTER jobs GROUP g HISTORYBYTES 2048")
	for i := range 100 {
		m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs n%03d IN 0 * k v", i))
	}
	m.expect(t, flowIDs.Replace(`PASS 0
		R w => #a
		XQ.ACK jobs g #a fine
		~
		XQ.JOB jobs g NAME n000 => "result", "fine"
		XQ.JOB jobs g #a => "name", "n000"`))
}

func TestErrorsGiveWayWhileMemoryIsScarce(t *testing.T) {
	const jobs = 300
	m := runningJobs(t, feature.Newest, "DEADLETTER 1 {jobs}.dead", jobs)
	m.expect(t, "XQ.ACK jobs g 1 fine")
	for id := 2; id <= jobs; id++ {
		m.expect(t, fmt.Sprintf("XQ.NACK jobs g c FATAL IDS 1 %d ERROR %s", id, strings.Repeat("e", 3500)))
	}
	m.expect(t, "DEL {jobs}.dead\nPASS 5000\nXQ.JOB jobs g 2 => eee")

	m.machine.WatchMemory(func() (int64, int64) { return 90, 100 })
	m.expect(t, `PASS 0
		XQ.JOB jobs g 1 => fine
		XQ.JOB jobs g 2 => "error", "dropped
		XQ.JOB jobs g 300 => "error", "eee`)
	if bytes := m.jobs().Group([]byte("g")).History().Bytes; bytes > 400<<10 {
		t.Errorf("the history still has %d bytes", bytes)
	}
}
