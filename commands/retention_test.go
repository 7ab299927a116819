package commands_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// expectChecked is like expect, but checks the state and restarts the machine after each line.
func (m *queueMachine) expectChecked(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		m.expect(t, line)
		must.OK(t, m.machine.State().Check())
		m.restore(t)
	}
}

// Each story begins with the work queue g, and the jobs 1 to 6.
func TestRetentionKeepsUnfinishedJobs(t *testing.T) {
	for name, lines := range map[string]string{
		"waiting, running, retrying and parked": `
			XREADGROUP GROUP g c COUNT 4 STREAMS jobs >
			XQ.NACK jobs g c FATAL IDS 1 1
			XQ.NACK jobs g c FAIL IDS 1 2 DELAY 900000
			XACK jobs g 3
			XQ.SET jobs MAXAGE 1
			~
			XRANGE jobs - + COUNT 3 => [["1-0", ["k", "a"]], ["2-0", ["k", "b"]], ["4-0"
			XLEN jobs => 5
			XQ.INFO jobs => "settings", ["MAXAGE", "1"]`,
		"finished jobs go soon after their acknowledgment": `
			XQ.SET jobs MAXLEN 2
			ALL c
			XACK jobs g 1 2 3 4 5 6
			~
			XRANGE jobs - + => [["5-0"`,
		"a full stream does not wait for that": `
			XQ.SET jobs MAXLEN 2 REFUSE 6
			ALL c
			XADD jobs 7 k g => -FULL
			XACK jobs g 1
			XADD jobs 7 k g => 7-0`,
		"a parked job holds only its own entry, and displaces no other": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 2 1 2
			XACK jobs g 3 4 5 6
			XQ.SET jobs MAXLEN 2
			~
			XRANGE jobs 2 + => [["2-0", ["k", "b"]], ["5-0", ["k", "e"]], ["6-0"
			XINFO STREAM jobs => "max-deleted-entry-id", "4-0"`,
		"at REFUSE, parked jobs count toward the limit": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 3 1 2 3
			XACK jobs g 4 5 6
			XQ.SET jobs MAXLEN 4 REFUSE 7
			~
			XLEN jobs => 6
			XADD jobs 7 k g => 7-0
			XRANGE jobs 3 + => [["3-0", ["k", "c"]], ["7-0"
			XINFO STREAM jobs => "max-deleted-entry-id", "6-0"
			XADD jobs 8 k h => 8-0`,
		"at REFUSEBYTES too": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 3 1 2 3
			XACK jobs g 4 5 6
			XQ.SET jobs MAXBYTES 30 REFUSEBYTES 31
			PASS 0
			XADD jobs 7 k g => 7-0`,
		"at REFUSE, a plain group keeps the newest entries until it has finished them": `
			XGROUP CREATE jobs h 0
			ALL c
			XQ.NACK jobs g c FATAL IDS 2 1 2
			XACK jobs g 3 4 5 6
			XQ.SET jobs MAXLEN 4 REFUSE 6
			~
			XADD jobs 7 k g => -FULL
			XREADGROUP GROUP h c COUNT 3 NOACK STREAMS jobs >
			PASS 0
			XLEN jobs => 5
			XQ.INFO jobs h => "missed", 0,`,
		"a full stream within its limits loses nothing": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 1 1
			XACK jobs g 2 3 4 5 6
			XQ.SET jobs MAXLEN 6 REFUSE 6
			XADD jobs 7 k g => -FULL
			~
			XLEN jobs => 6`,
		"a deleted job keeps running": `
			XQ.ALTER jobs GROUP g ACKWAIT 900000 HISTORY 900000
			ALL c
			XDEL jobs 1
			XACK jobs g 2 3
			XQ.SET jobs MAXLEN 3
			~
			XLEN jobs => 3
			XQ.JOB jobs g 1 => "running"
			XACK jobs g 1 => 1
			XQ.JOB jobs g 1 => "done"`,
		"a deleted job that times out ends": `
			ALL c
			XDEL jobs 1
			XACK jobs g 2 3 4 5 6
			XQ.SET jobs MAXLEN 3
			~
			ALL c => ()
			XPENDING jobs g => [0,`,
		"a job of low priority holds only its own entry": `
			XQ.ALTER jobs GROUP g PRIORITYBY p
			XADD jobs 7 p 9
			XADD jobs 8 p 9
			XREADGROUP GROUP g c COUNT 2 STREAMS jobs > => "8-0"
			XACK jobs g 7 8
			XQ.SET jobs MAXLEN 1
			~
			XRANGE jobs 6 + => [["6-0", ["k", "f"]], ["8-0"`,
		"on a compacted stream, a parked job holds the later entries": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 1 2
			XACK jobs g 1 3 4 5 6
			XQ.SET jobs COMPACTBY k MAXLEN 1
			~
			XLEN jobs => 5`,
		"a plain group holds nothing, and keeps no deleted entry pending": `
			XGROUP CREATE jobs h 0
			XREADGROUP GROUP h c COUNT 3 STREAMS jobs >
			ALL c
			XACK jobs g 1 3 4 5 6
			XQ.SET jobs MAXLEN 1
			~
			XLEN jobs => 2
			XPENDING jobs h => [1, "2-0", "2-0"
			XINFO GROUPS jobs => "3-0", "entries-read", 3, "lag", 1`,
		"with UNIQUEBY, a plain group holds its entries": `
			XQ.SET jobs GROUP g
			XQ.SET jobs UNIQUEBY k MAXLEN 1
			XADD jobs * k x
			XADD jobs * k x
			XADD jobs * k y
			~
			XLEN jobs => 8
			XGROUP DESTROY jobs g
			~
			XLEN jobs => 1`,
		"the limits apply again without a work queue": `
			XQ.SET jobs MAXLEN 2
			~
			XLEN jobs => 6
			XQ.SET jobs GROUP g
			~
			XLEN jobs => 2`,
		"UNSET ACKED frees only the entries of plain groups": `
			XGROUP CREATE jobs h 0
			XQ.SET jobs MAXLEN 1 ACKED
			XREADGROUP GROUP g c COUNT 2 NOACK STREAMS jobs >
			~
			XLEN jobs => 6
			XQ.ALTER jobs UNSET ACKED => OK
			~
			XLEN jobs => 4`,
		"explicit trims and EXPIRE shed jobs": `
			XQ.SET jobs MAXLEN 1
			XTRIM jobs MAXLEN 5 => 1
			XADD jobs MAXLEN 3 7 k g
			XLEN jobs => 3
			XQ.ALTER jobs GROUP g EXPIRE 1 DEADLETTER 1 {jobs}.dead
			~
			~
			XLEN jobs => 1`,
		"a redriven job keeps its ID, and no other group repeats it": `
			XGROUP CREATE jobs h $
			XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
			XQ.SET jobs MAXLEN 1
			ALL c
			XQ.NACK jobs g c FATAL IDS 2 1 6
			XACK jobs g 2 3 4 5
			~
			XLEN jobs => 1
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 2]
			~
			ALL c => (1-0 6-0)
			XREADGROUP GROUP h c STREAMS jobs > => nil`,
		"without a limit, a redriven job is not put where XADD trims": `
			XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
			XQ.SET jobs REFUSE 100
			ALL c
			XQ.NACK jobs g c FATAL IDS 1 1
			XTRIM jobs MAXLEN 5
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
			XADD jobs MAXLEN 5 * k g
			XREADGROUP GROUP g c COUNT 1 STREAMS jobs > => ["k", "a"]`,
	} {
		t.Run(name, func(t *testing.T) {
			queueWith(t, feature.Newest, "", "abcdef").expect(t, lines)
			queueWith(t, feature.Newest, "", "abcdef").expectChecked(t, lines)
		})
	}
}

func TestPassOverManyHeldJobsKeepsTheNewestEntries(t *testing.T) {
	m := prepareBacklog(t, feature.Newest, withPending+"XQ.SET jobs GROUP g ACKWAIT 600000\nXACK jobs g 9000 19900 19901\nXQ.SET jobs MAXLEN 100")
	if steps := len(m.allLogged()); steps < 5 {
		t.Errorf("%d steps have checked %d jobs", steps, backlogSize)
	}
	m.expect(t, "XLEN jobs => 19998\nXRANGE jobs 19900 + => [[\"19901-0\"")
}

func TestPassRepeatsIfEntriesAreFreedBehindIt(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for _, frees := range []string{"XGROUP DESTROY jobs g", "XGROUP DELCONSUMER jobs g c"} {
		for _, restarts := range []bool{false, true} {
			prepare := withPending + "XGROUP CREATE jobs h $\nXQ.SET jobs MAXLEN 0 ACKED REFUSE 100"
			m, leader := prepareBacklog(t, feature.Newest, prepare), prepareBacklog(t, feature.Newest, prepare)
			m.internal(leader.nextLogged())
			m.expect(t, frees)
			if restarts {
				m.restore(t)
				m.internal(leader.nextLogged())
			}
			m.allLogged()
			m.expect(t, "XLEN jobs => 0\nXADD jobs * k v")
		}
	}
}

func TestProducersCannotOutrunDeferredRetention(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "a")
	m.expect(t, "R c\nXQ.NACK jobs g c FATAL IDS 1 1\nXQ.SET jobs MAXLEN 10")
	for range 5000 {
		m.expect(t, "XADD jobs * k v\nXREADGROUP GROUP g c NOACK STREAMS jobs >")
	}
	if got := m.jobs().Len(); got > 1100 {
		t.Errorf("the stream has %d entries without maintenance, want at most 1100", got)
	}
}

func TestProducerIsNotRefusedForFinishedJobs(t *testing.T) {
	for _, row := range []struct {
		retention    string
		held, others int
	}{
		{"MAXLEN 1000 REFUSE 1500", 1, 0},
		{"MAXLEN 100 REFUSE 120", 20, 0},
		{"MAXLEN 100 REFUSE 101", 1, 40},
		{"MAXLEN 1000 REFUSE 1001 ACKED", 900, 0},
		{"MAXLEN 0 REFUSE 100 ACKED", 1, 40},
	} {
		m := queueWith(t, feature.Newest, "", strings.Repeat("a", row.held))
		for i := range row.others {
			m.expect(t, fmt.Sprint("XGROUP CREATE jobs h", i, " 9000000000000"))
		}
		m.expect(t, "ALL c\nXQ.SET jobs "+row.retention)

		for range 2000 {
			if reply := m.do("XADD", "jobs", "*", "k", "v"); strings.HasPrefix(reply, "-") {
				t.Fatalf("%+v: got %s at %d entries", row, reply, m.jobs().Len())
			}
			m.do("XACK", "jobs", "g", runLine(t, m, "R c"))
		}
	}
}

func TestManyColdParkedJobsDoNotKeepAStreamFull(t *testing.T) {
	m := coldJobs(t, 15)
	m.expect(t, "XQ.SET jobs MAXLEN 2900 REFUSE 3001")
	m.packer = nil // it would unpack at random
	for range 50 {
		m.expect(t, "XADD jobs * k v")
	}

	// Now each block before the limit has only its parked job.
	m.expect(t, "XQ.SET jobs MAXLEN 1000")
	m.pass(1100)
	m.expect(t, fmt.Sprint("XQ.SET jobs MAXLEN 1000 REFUSE ", m.jobs().Len()+1, "\nXADD jobs * k v\nXADD jobs * k v"))
}

func TestRejectedEntriesNeitherFillAStreamNorCountAsMissed(t *testing.T) {
	for _, row := range []struct{ group, retention string }{
		{"ACKWAIT 1000", "MAXLEN 0 ACKED REFUSE 10"},
		{"ACKWAIT 1000", "MAXLEN 10 REFUSE 12"},
		{"", "MAXLEN 10"},
	} {
		m := queueWith(t, feature.Newest, "", "")
		m.expect(t, "XQ.SET jobs GROUP g FILTER k wanted "+row.group+"\nXQ.SET jobs "+row.retention)
		for range 100 {
			m.expect(t, "XADD jobs * k other")
		}
		m.expect(t, `XQ.INFO jobs g => "missed", 0,`)

		m.expect(t, "PASS 1000\nXADD jobs * k wanted\nXADD jobs * k other\nXREADGROUP GROUP g c STREAMS jobs > => wanted")
	}
}

func TestStreamThatWasFullBeforeAnUpgradeRecovers(t *testing.T) {
	m := queueWith(t, feature.TrimAtRefuse-1, "", "abcd")
	m.expect(t, "ALL c\nXQ.NACK jobs g c FATAL IDS 2 1 2\nXACK jobs g 3 4\nXQ.SET jobs MAXLEN 2 REFUSE 4\n~\nXADD jobs 5 k e => -FULL\n~\nXLEN jobs => 4")

	m.setLevel(feature.TrimAtRefuse)
	m.expect(t, "XADD jobs 5 k e => -FULL\n~\nXADD jobs 5 k e => 5-0")
}

// Each story begins with the plain group g, and the entries 1 to 6.
func TestGroupCountsTheEntriesThatItHasMissed(t *testing.T) {
	const read = "XREADGROUP GROUP g c COUNT 3 STREAMS jobs >\n"
	const queue = "XGROUP CREATE jobs q 0\nXQ.SET jobs GROUP q ACKWAIT 900000\nXREADGROUP GROUP q c STREAMS jobs >\nXACK jobs q 2 3 4 5 6\n"
	for lines, want := range map[string]int{
		"XQ.SET jobs MAXLEN 2": 4,
		"XQ.SET jobs MAXLEN 6\nXADD jobs 7 k v\nXADD jobs 8 k v":                 2,
		"XQ.SET jobs MAXBYTES 1":                                                 6,
		read + "XACK jobs g 1\nXQ.SET jobs MAXAGE 1":                             5,
		read + "XACK jobs g 1 2 3\nXQ.SET jobs MAXLEN 3":                         0,
		"XGROUP SETID jobs g 3\nXQ.SET jobs MAXLEN 3":                            0,
		"XGROUP SETID jobs g $\nXQ.SET jobs MAXAGE 1":                            0,
		"XQ.SET jobs MAXLEN 2 ACKED":                                             0,
		"XQ.SET jobs MAXLEN 6\nXTRIM jobs MAXLEN 1":                              0,
		queue + read + "XACK jobs g 2\nXQ.SET jobs MAXLEN 1":                     3,
		"XQ.SET jobs MAXLEN 2\n~\nXGROUP DESTROY jobs g\nXGROUP CREATE jobs g 0": 0,
	} {
		for _, packs := range []bool{false, true} {
			m := queueWith(t, feature.Newest, "", "abcdef")
			if packs {
				m.packer = commandstest.NewPacker(1)
				m.offloadJobs(1)
			}
			m.expect(t, "XQ.SET jobs GROUP g")
			m.expectChecked(t, fmt.Sprintf("%s\n~\nXQ.INFO jobs g => \"missed\", %d,", lines, want))
		}
	}
}

func TestMissedEntriesAreRecentForAnHour(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		m := queueWith(t, feature.Newest, "", "abc")
		want := func(total, recent uint64) {
			t.Helper()
			if got := m.jobs().Group([]byte("g")).Tally().Missed; got.Total != total || got.Recent != recent {
				t.Errorf("got %+v, want %d in all and %d recent", got, total, recent)
			}
			if restarts {
				m.restore(t)
			}
		}

		m.expect(t, "XQ.SET jobs GROUP g\nXQ.SET jobs MAXLEN 2\nPASS 0\nPASS 3000000\nXADD jobs 4 k v\nPASS 3000000")
		want(2, 2)
		m.expect(t, "XQ.SET jobs\nPASS 0\nPASS 600000")
		want(2, 0)
	}
}

func TestAddLeavesManyPlainGroupsToMaintenance(t *testing.T) {
	for level, want := range map[uint32]string{feature.MissedEntries - 1: "2", feature.MissedEntries: "3"} {
		m := queueWith(t, level, "", "ab")
		for i := range 100 {
			m.expect(t, fmt.Sprint("XGROUP CREATE jobs h", i, " 0"))
		}
		m.expect(t, "XQ.SET jobs GROUP g\nXQ.SET jobs MAXLEN 2\n~\nXADD jobs 3 k c\nXLEN jobs => "+want+"\n~\nXLEN jobs => 2")
	}
}

// coldJobs returns a queue of 3,000 cold jobs of 1 KB. One in parkEvery is parked, and the others are finished.
func coldJobs(t *testing.T, parkEvery int) *queueMachine {
	m := queueWith(t, feature.Newest, "", "")
	for i := range 3000 {
		m.finishJob(t, i%parkEvery == 0)
	}
	m.packer = commandstest.NewPacker(1)
	m.offloadJobs(commands.BlockBytes)
	return m
}

// finishJob adds a job of 1 KB, and acknowledges or parks it.
func (m *queueMachine) finishJob(t *testing.T, parks bool) {
	m.do("XADD", "jobs", "*", "f", strings.Repeat("x", 1000))
	id := runLine(t, m, "R c")
	if parks {
		m.do("XQ.NACK", "jobs", "g", "c", "FATAL", "IDS", "1", id)
	} else {
		m.do("XACK", "jobs", "g", id)
	}
}

func TestSweepAfterHeldJobsNeverWaitsForTheDisk(t *testing.T) {
	for _, row := range []struct {
		retention           string
		parkEvery           int
		wantLen, wantLoaded int
	}{
		{"MAXLEN 500", 3000, 501, 5},
		{"MAXAGE 1", 3000, 1, 5},
		{"MAXLEN 500", 30, 584, 120},
		{"MAXLEN 500 REFUSE 550", 30, 500, 120},
		{"MAXLEN 500 ACKED", 30, 500, 120},
	} {
		m := coldJobs(t, row.parkEvery)
		m.now += 1000
		m.expect(t, "XQ.SET jobs "+row.retention)
		m.maintainWithPreloads(t)

		if got := int(m.jobs().Len()); got != row.wantLen || m.packer.Loads > row.wantLoaded {
			t.Errorf("%+v: %d entries are left after %d loads", row, got, m.packer.Loads)
		}
		must.OK(t, m.machine.State().Check())
	}
}

func TestAddSweepsColdEntriesWithoutReadingThem(t *testing.T) {
	for _, retention := range []string{"MAXLEN 3000", "MAXLEN 3000 REFUSE 3100"} {
		t.Run(retention, func(t *testing.T) { sweepBesideProducer(t, retention) })
	}
}

func sweepBesideProducer(t *testing.T, retention string) {
	m := coldJobs(t, 3000)
	m.expect(t, "XQ.SET jobs "+retention)
	packer := m.packer
	m.packer = nil // it would load packs at random

	for range 2200 {
		m.finishJob(t, false)
	}
	if got := m.jobs().Len(); got > 3200 || packer.Loads > 0 {
		t.Errorf("%d entries are left after %d loads, want at most 3200 after none", got, packer.Loads)
	}

	// Entries arrive between the leader's loads and the step.
	m.machine.OnWait(func(func()) { t.Error("the partition waits for the disk") })
	m.now += 600
	step := commands.Request{Args: m.nextStep()}
	for load := m.machine.Missing(step, m.now); load != nil; load = m.machine.Missing(step, m.now) {
		must.OK(t, load())
	}
	for range 200 {
		m.finishJob(t, false)
	}
	m.internal(string(bytes.Join(step.Args, []byte(" "))))

	m.now += 600
	m.maintainWithPreloads(t)
	m.expect(t, "XLEN jobs => 3001")
}

func TestAcknowledgmentLeavesManyGroupsToMaintenance(t *testing.T) {
	for level, want := range map[uint32]string{feature.DeferredTrims - 1: "1", feature.DeferredTrims: "2"} {
		m := queueWith(t, level, "", "ab")
		for i := range 100 {
			m.expect(t, fmt.Sprint("XGROUP CREATE jobs h", i, " $"))
		}
		m.expect(t, "XQ.SET jobs MAXLEN 0 ACKED\n~\nR c\nXACK jobs g 1\nXLEN jobs => "+want+"\n~\nXLEN jobs => 1")
	}
}

// BenchmarkRetention adds, reads and acknowledges a job, with maintenance every 1000 jobs, as at 2000 jobs a second.
func BenchmarkRetention(b *testing.B) {
	for _, retention := range []string{"MAXLEN 0 ACKED", "MAXLEN 1000"} {
		for _, others := range []int{0, 10_000} {
			b.Run(fmt.Sprintf("retention=%s/groups=%d", retention, others+1), func(b *testing.B) {
				m := &queueMachine{applier: newApplier()}
				m.do(strings.Fields("XQ.SET jobs " + retention)...)
				m.do("XGROUP", "CREATE", "jobs", "g", "0")
				m.do("XQ.SET", "jobs", "GROUP", "g", "ACKWAIT", "60000")
				for i := range others {
					m.do("XGROUP", "CREATE", "jobs", fmt.Sprint("h", i), "9000000000000")
				}
				add, ack := m.request("XADD", "jobs", "", "k", "v"), m.request("XACK", "jobs", "g", "")
				read := m.request("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
				for n := 1; b.Loop(); n++ {
					add.Args[2] = fmt.Append(add.Args[2][:0], n)
					ack.Args[3] = add.Args[2]
					for _, r := range []commands.Request{add, read, ack} {
						m.apply(r)
					}
					if n%1000 == 0 {
						m.pass(500)
					}
				}
			})
		}
	}
}
