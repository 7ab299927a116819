package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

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
			PASS 0
			XADD jobs 7 k g => 7-0`,
		"a parked job holds only its own entry, and displaces no other": `
			ALL c
			XQ.NACK jobs g c FATAL IDS 2 1 2
			XACK jobs g 3 4 5 6
			XQ.SET jobs MAXLEN 2
			~
			XRANGE jobs 2 + => [["2-0", ["k", "b"]], ["5-0", ["k", "e"]], ["6-0"
			XINFO STREAM jobs => "max-deleted-entry-id", "4-0"`,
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

// retentionModel knows which entries each group has finished.
type retentionModel struct {
	*queueMachine
	t        *rapid.T
	maxLen   int
	acked    bool
	entries  []int
	added    int
	finished map[string]map[int]bool
	running  map[string][]int
}

func (m *retentionModel) run(format string, args ...any) string {
	reply := m.do(strings.Fields(fmt.Sprintf(format, args...))...)
	if strings.HasPrefix(reply, "-") {
		m.t.Fatalf(format+": %s", append(args, reply)...)
	}
	return reply
}

func idsOf(reply string) (ids []int) {
	for _, match := range firstID.FindAllStringSubmatch(reply, -1) {
		var id int
		_, _ = fmt.Sscan(strings.TrimSuffix(match[1], "-0"), &id)
		ids = append(ids, id)
	}
	return ids
}

func (m *retentionModel) held(id int) bool {
	return !m.finished["g"][id] || (m.acked && !m.finished["h"][id])
}

// check compares the entries. With ACKED, held entries count toward MAXLEN, so the result depends on the timing.
func (m *retentionModel) check(settled bool) {
	got := idsOf(m.run("XRANGE jobs - +"))
	for i, id := range m.entries {
		isNew, isThere := len(m.entries)-i <= m.maxLen, slices.Contains(got, id)
		switch {
		case !isThere && (m.held(id) || (isNew && !m.acked)):
			m.t.Fatalf("entry %d is gone from %v", id, got)
		case isThere && settled && !m.held(id) && !isNew && len(got) > m.maxLen:
			m.t.Fatalf("entry %d is still in %v", id, got)
		}
	}
	m.entries = got
}

func TestRetentionAgreesWithModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &retentionModel{
			queueMachine: &queueMachine{applier: newApplier().packing(1, 2)}, t: t, maxLen: rapid.IntRange(1, 12).Draw(t, "limit"),
			finished: map[string]map[int]bool{"g": {}, "h": {}}, running: map[string][]int{},
		}
		m.packer = commandstest.NewPacker(rapid.Uint64().Draw(t, "packs"))
		m.packer.Shared = rapid.Bool().Draw(t, "shared")
		m.run("XQ.SET jobs MAXLEN %d", m.maxLen)
		m.run("XGROUP CREATE jobs g 0")
		m.run("XGROUP CREATE jobs h 0")
		m.run("XQ.SET jobs GROUP g ACKWAIT 1000000000 %s", rapid.SampledFrom([]string{"", "ORDERBY k", "PRIORITYBY k"}).Draw(t, "rule"))
		if rapid.Bool().Draw(t, "many groups") {
			m.acked = rapid.Bool().Draw(t, "acked")
			for i := range 40 {
				m.run("XGROUP CREATE jobs other%d 1000000", i)
			}
		}
		if m.acked {
			m.run("XQ.ALTER jobs ACKED")
		}
		group := rapid.SampledFrom([]string{"g", "g", "h"})
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				for range rapid.IntRange(1, 6).Draw(t, "entries") {
					m.added++
					m.entries = append(m.entries, m.added)
					m.run("XADD jobs %d k %d", m.added, rapid.IntRange(1, 3).Draw(t, "value"))
				}
			},
			"read": func(t *rapid.T) {
				g := group.Draw(t, "group")
				reply := m.run("XREADGROUP GROUP %s c COUNT %d STREAMS jobs >", g, rapid.IntRange(1, 9).Draw(t, "count"))
				m.running[g] = append(m.running[g], idsOf(reply)...)
			},
			"acknowledge": func(t *rapid.T) {
				g := group.Draw(t, "group")
				m.running[g] = slices.DeleteFunc(m.running[g], func(id int) bool {
					m.finished[g][id] = rapid.IntRange(0, 3).Draw(t, "stays") < 3
					if m.finished[g][id] {
						m.run("XACK jobs %s %d", g, id)
					}
					return m.finished[g][id]
				})
			},
			"wait": func(*rapid.T) {
				m.pass(1100)
				m.check(true)
			},
			"": func(t *rapid.T) {
				m.check(false)
				if err := m.machine.State().Check(); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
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
