package commands_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
)

func TestDedupIgnoresARepeatedScheduleWithinTheWindow(t *testing.T) {
	const (
		queue   = "XGROUP CREATE jobs g 0 MKSTREAM\nXQ.SET jobs GROUP g ACKWAIT 600000"
		history = queue + " HISTORY 600000"
		read    = "XREADGROUP GROUP g c STREAMS jobs >"
		id      = "9000000000000-1"
		done    = read + "\nXACK jobs g " + id
		window  = 100_000
	)
	for name, row := range map[string]struct {
		prepare, then string
		passes        int64
		options, want string
	}{
		"waiting for the first worker":    {"", "", 0, "", "0"},
		"running":                         {queue, read, 0, "", "0"},
		"done":                            {queue, done, window - 1, "", "0"},
		"done and deleted":                {queue, done + "\nXDEL jobs " + id, 0, "", "0"},
		"after the window":                {history, done, window, "", "1"},
		"after the window, with ONCE":     {history, done, window, "ONCE", "0"},
		"deleted before the first worker": {"", "XDEL jobs " + id, 0, "", "1"},
		"canceled":                        {queue, "XQ.ABORT jobs " + id, 0, "", "1"},
		"canceled while running":          {queue, read + "\nXQ.ABORT jobs " + id, 0, "ONCE", "1"},
		"canceled, with a record":         {history, "XQ.ABORT jobs " + id, 0, "ONCE", "1"},
		"too late to cancel":              {queue, done + "\nXQ.CANCEL jobs a => 0\nXQ.ABORT jobs " + id, 0, "", "0"},
		"successor":                       {queue, read, 0, "EXCEPT " + id, "1"},
		"successor of a long job":         {history, read, window, "ONCE EXCEPT " + id, "1"},
		"handler of another job":          {queue, read, 0, "EXCEPT 9000000000000-0", "0"},
		"successor, sent again":           {queue, read + "\nXQ.SCHEDULE jobs a DEDUP EXCEPT " + id + " IN 0 * f v => 1", 0, "EXCEPT " + id, "0"},
		"canceled successor":              {queue, read + "\nXQ.SCHEDULE jobs a DEDUP EXCEPT " + id + " IN 9 * f v\nXQ.CANCEL jobs a => 1", 0, "", "1"},
	} {
		for _, delay := range []string{"0", "200000"} {
			t.Run(name+"/"+delay, func(t *testing.T) {
				m := &queueMachine{applier: applierAt(feature.Newest)}
				m.now += 2 * window
				m.expect(t, "XADD jobs 9000000000000-0 f v\n"+row.prepare)
				m.expect(t, "XQ.SCHEDULE jobs a DEDUP IN "+delay+" * f v => 1\nXQ.SCHEDULE jobs a DEDUP IN 0 * f v => 0")
				if delay != "0" {
					m.now += 2 * window
					m.allLogged()
				}
				m.expect(t, "XLEN jobs => 2\n"+row.then)
				m.now += row.passes
				m.expect(t, "XQ.SCHEDULE jobs a DEDUP "+row.options+" IN "+delay+" * f v => "+row.want)
			})
		}
	}
}

func TestDedupLeavesOtherIDsAlone(t *testing.T) {
	m := &queueMachine{applier: applierAt(feature.Newest)}
	m.expect(t, `XQ.SCHEDULE jobs a DEDUP IN 0 * f v => 1
		XADD jobs IDMP jobs a * f v
		XLEN jobs => 2
		XQ.SCHEDULE jobs a NX IN 10 * f v => 1
		XQ.SCHEDULE jobs b EXCEPT 1-1 IN 10 * f v => syntax error
		XQ.SCHEDULE jobs b DEDUP EXCEPT x IN 10 * f v => syntax error
		XQ.SCHEDULE jobs b DEDUP IN 10 EVERY 1000 * f v => cannot be combined`)
}

func TestLevel8HasItsFormerSchedulesPrioritiesAndCounts(t *testing.T) {
	for level, want := range map[uint32][3]string{
		8: {"syntax error", "1-0 2-0 3-0 4-0 5-0 6-0 7-0", `"done", 0, "dead", 0, "cancelled", 0`},
		9: {"1", "2-0 7-0 6-0 3-0 1-0 4-0 5-0", `"done", nil, "dead", nil, "cancelled", nil`},
	} {
		m := &queueMachine{applier: applierAt(level)}
		m.expect(t, "EVAL return(redis.pcall('XQ.SCHEDULE','s','a','ONCE','DEDUP','IN',9,'*','f','v')) 1 s => "+want[0])
		m.expect(t, `XGROUP CREATE jobs g 0 MKSTREAM
			XQ.SET jobs GROUP g ACKWAIT 600000 PRIORITYBY k
			XADD jobs 1 k 1
			XADD jobs 2 k 1000
			XADD jobs 3 k 5.0
			XADD jobs 4 k -3
			XADD jobs 5 k NaN
			XADD jobs 6 k 1e2
			XADD jobs 7 k 1e999`)
		for id := range strings.FieldsSeq(want[1]) {
			m.expect(t, `XREADGROUP GROUP g c COUNT 1 STREAMS jobs > => "`+id+`"`)
		}
		m.expect(t, "XQ.JOBS jobs g => "+want[2])
	}
}

// XADD itself sorts every 256th entry and those before it.
func TestXAddSortsPrioritiesAsItsLevelDoes(t *testing.T) {
	for level, first := range map[uint32]string{feature.ClampedPriorities - 1: "1-0", feature.ClampedPriorities: "2-0"} {
		m := queueWith(t, level, "PRIORITYBY k", "1")
		m.expect(t, "~\nXADD jobs 2 k 1000\n"+strings.Repeat("XADD jobs * k 0\n", 300)+"R c => "+first)
	}
}
