package commands_test

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// backlogSize is the number of items in a backlog of maintenance.
const backlogSize = 20_000

const (
	withGroup   = "XGROUP CREATE jobs g 0 MKSTREAM\n"
	withEntries = withGroup + "each XADD jobs # k #\n"
	withPending = withEntries + "XREADGROUP GROUP g c STREAMS jobs >\n"
)

// backlogs make all their items due after two minutes. A short step may handle at most perStep of them.
var backlogs = map[string]struct {
	prepare, done string
	perStep       int
	unbounded     bool // before feature.BoundedSteps, one step handled all items
}{
	"keys":              {"each SET key# v PX 1000", "DBSIZE => 0", 250, false},
	"fields":            {"each HSETEX h PX 1000 FIELDS 1 f# v", "EXISTS h => 0", 250, false},
	"producers":         {"each XADD jobs IDMP p# 1 * k v", `XINFO STREAM jobs => "pids-tracked", 0,`, 500, false},
	"schedules":         {"each XQ.SCHEDULE jobs n# IN 1000 * k v", "XLEN jobs => 20000", 250, false},
	"idle consumers":    {withGroup + "each XGROUP CREATECONSUMER jobs g c#\nXQ.SET jobs GROUP g CONSUMERIDLE 60000", `XINFO GROUPS jobs => "consumers", 0,`, 512, true},
	"active consumers":  {withGroup + "each XGROUP CREATECONSUMER jobs g c#\nXQ.SET jobs GROUP g CONSUMERIDLE 600000", `XINFO GROUPS jobs => "consumers", 20000,`, 512, true},
	"trimmed jobs":      {withPending + "XQ.SET jobs MAXAGE 1000", `XINFO GROUPS jobs => "pending", 0,`, 600, true},
	"pending entries":   {withPending + "XACK jobs g 19000\nXQ.SET jobs MAXLEN 0 ACKED", "XLEN jobs => 19999", 3000, true},
	"acknowledged":      {withEntries + "XGROUP SETID jobs g $\nXQ.SET jobs MAXLEN 0 ACKED", "XLEN jobs => 0", 3000, false},
	"history":           {withPending + "XQ.SET jobs GROUP g ACKWAIT 600000 HISTORY 1000\neach XACK jobs g #", `XQ.JOB jobs g 20000-0 => unknown`, 512, false},
	"skipped entries":   {withEntries + "XQ.SET jobs GROUP g FILTER k none", `XQ.INFO jobs => "skipped", 20000,`, 4100, false},
	"unsorted entries":  {withEntries + "XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY other", "XLEN jobs => 20000", 512, false},
	"unsorted jobs":     {withPending + "XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k", "XLEN jobs => 20000", 512, false},
	"expired jobs":      {withEntries + "XQ.SET jobs GROUP g ACKWAIT 1000 EXPIRE 1000 DEADLETTER 3 {jobs}dead", "XLEN {jobs}dead => 20000", 256, false},
	"replaced entries":  {"each XADD jobs # k same\nXQ.SET jobs COMPACTBY k COMPACTAFTER 0", "XLEN jobs => 1", 256, false},
	"names of old jobs": {withGroup + "XQ.SET jobs GROUP g ACKWAIT 1000\neach XQ.SCHEDULE jobs n# IN 1 * k v\n~\nXGROUP SETID jobs g $", "XQ.JOB jobs g NAME n1 => unknown", 600, false},
}

// prepareBacklog runs a script, in which "each" repeats a command with # as its number.
func prepareBacklog(t *testing.T, level uint32, script string) *queueMachine {
	m := &queueMachine{applier: applierAt(level)}
	for line := range strings.Lines(script) {
		command, repeated := strings.CutPrefix(line, "each ")
		if !repeated {
			m.expect(t, line)
			continue
		}
		for i := range backlogSize {
			if reply := m.applier.do(strings.Fields(strings.ReplaceAll(command, "#", fmt.Sprint(i+1)))...); reply[0] == '-' {
				t.Fatalf("%s: %s", line, reply)
			}
		}
	}
	m.now += 120_000
	m.machine.Pace(commands.ShortSteps, 0)
	m.machine.PaceExpiry(commands.ShortSteps)
	return m
}

// nextLogged applies the leader's next step to it, and returns the step as text, or "" if none is due.
func (m *queueMachine) nextLogged() string {
	line := string(bytes.Join(m.machine.Maintenance(m.now), []byte(" ")))
	if line != "" {
		m.internal(line)
	}
	return line
}

func (m *queueMachine) allLogged() (lines []string) {
	for line := m.nextLogged(); line != ""; line = m.nextLogged() {
		lines = append(lines, line)
	}
	return lines
}

func TestNoStepOfMaintenanceGrowsWithTheState(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for name, b := range backlogs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := prepareBacklog(t, feature.Newest, b.prepare)
			if steps := len(m.allLogged()); steps*b.perStep < backlogSize {
				t.Errorf("%d steps for %d items, want at most %d items in each", steps, backlogSize, b.perStep)
			}
			m.expect(t, b.done)
		})
	}
}

// Snapshots lack the position of a pass. A replica that restarts in the middle gets the same
// state, and finishes the pass if it becomes the leader.
func TestUnfinishedPassSurvivesARestart(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for name, b := range backlogs {
		if !b.unbounded {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			leader, follower := prepareBacklog(t, feature.Newest, b.prepare), prepareBacklog(t, feature.Newest, b.prepare)
			follower.internal(leader.nextLogged())
			follower.restore(t)
			follower.internal(leader.nextLogged())
			if leader.machine.State().Hash() != follower.machine.State().Hash() {
				t.Fatal("the replicas differ")
			}
			follower.allLogged()
			follower.expect(t, b.done)
		})
	}
}

// Retention removes the trimmed jobs from the groups in steps. Whatever happens after the first one, the others follow.
func TestTrimmedJobsDoNotStayPending(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	run := func(script string) func(*testing.T, *queueMachine) {
		return func(t *testing.T, m *queueMachine) { m.expect(t, script) }
	}
	for name, interrupt := range map[string]func(*testing.T, *queueMachine){
		"restart":         func(t *testing.T, m *queueMachine) { m.restore(t) },
		"rename":          run("RENAME jobs {jobs}old\n~\nRENAME {jobs}old jobs"),
		"copy":            run("COPY jobs {jobs}copy\nDEL jobs\n~\nRENAME {jobs}copy jobs"),
		"last ID lowered": run("XSETID jobs 1"),
		"policy removed":  run("XQ.SET jobs"),
		"policy changed":  run("XQ.SET jobs MAXLEN 0 ACKED"),
		"dump and restore": func(t *testing.T, m *queueMachine) {
			_, dump, _ := strings.Cut(m.applier.do("DUMP", "jobs"), "\r\n")
			if reply := m.applier.do("RESTORE", "{jobs}copy", "0", strings.TrimSuffix(dump, "\r\n")); reply != "+OK\r\n" {
				t.Fatal(reply)
			}
			m.expect(t, "RENAME {jobs}copy jobs")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := prepareBacklog(t, feature.Newest, backlogs["trimmed jobs"].prepare)
			m.nextLogged()
			m.expect(t, "XLEN jobs => 0")
			interrupt(t, m)
			m.allLogged()
			m.expect(t, backlogs["trimmed jobs"].done)
		})
	}
}

// The later steps of a retention pass remove only the jobs that it has trimmed.
func TestRetentionPassKeepsLaterJobsPending(t *testing.T) {
	m := prepareBacklog(t, feature.Newest, backlogs["trimmed jobs"].prepare)
	m.nextLogged()
	m.expect(t, "XADD jobs * k trimmed\nXADD jobs * k kept\nXREADGROUP GROUP g c STREAMS jobs >\nXTRIM jobs MAXLEN 1")
	m.allLogged()
	m.expect(t, `XINFO GROUPS jobs => "pending", 2,`)
	m.restore(t)
	m.allLogged()
	m.expect(t, `XINFO GROUPS jobs => "pending", 2,`)
}

func TestEarlierLevelKeepsItsSteps(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for name, b := range backlogs {
		if !b.unbounded {
			continue
		}
		m := prepareBacklog(t, feature.BoundedSteps-1, b.prepare)
		if got := m.allLogged(); !slices.Equal(got, []string{"tend 0 jobs"}) {
			t.Errorf("%s: the log has %q, want one step without marks", name, got)
		}
		m.expect(t, b.done)
	}
}

func TestStepsInTheLogKeepTheirForm(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for level, file := range map[uint32]string{feature.BoundedSteps: "steps.golden", feature.SizedSteps: "steps-9.golden"} {
		var got []string
		for _, name := range []string{"keys", "active consumers", "trimmed jobs", "pending entries"} {
			got = append(got, prepareBacklog(t, level, backlogs[name].prepare).allLogged()[:2]...)
		}
		want, err := os.ReadFile("testdata/" + file)
		must.OK(t, err)
		if text := strings.Join(got, "\n") + "\n"; text != string(want) {
			t.Errorf("at level %d, the log has\n%swant\n%s", level, text, want)
		}
	}
}

// Every replica, and every later release, must end a logged step at the same item.
func TestLoggedStepsKeepTheirLength(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	const twoStreams = "each XQ.SCHEDULE jobs n# IN 1000 * k v\neach XQ.SCHEDULE other n# IN 1000 * k v"
	for _, row := range []struct{ prepare, step, want string }{
		{backlogs["keys"].prepare, "expire", "DBSIZE => 19000"},
		{backlogs["keys"].prepare, "expire .", "DBSIZE => 19750"},
		{backlogs["keys"].prepare, "expire length=64", "DBSIZE => 16000"},
		{twoStreams, "tend .0 jobs .0 other", "XLEN jobs => 250\nXLEN other => 0"},
		{twoStreams, "tend +0 jobs", "XLEN jobs => 1000"},
		{twoStreams, "tend db=0,length=32 jobs", "XLEN jobs => 2000"},
		{twoStreams, "tend db=0,length=32 jobs db=0,length=32 other", "XLEN jobs => 1500\nXLEN other => 500"},
		{withEntries + "XQ.SET jobs COMPACTBY k", "tend db=0,length=2 jobs", `XQ.INFO jobs => "keys", 256,`},
		{withEntries + "XQ.SET jobs COMPACTBY k", "tend db=0,length=1024 jobs", `XQ.INFO jobs => "keys", 1024,`},
	} {
		m := prepareBacklog(t, feature.Newest, row.prepare)
		m.internal(row.step)
		m.expect(t, row.want)
	}
}

func TestBacklogPausesButDueWorkDoesNot(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for name, pauses := range map[string]bool{
		"keys": false, "schedules": false, "expired jobs": false, "trimmed jobs": false,
		"unsorted entries": true, "replaced entries": true, "active consumers": true,
	} {
		m := prepareBacklog(t, feature.Newest, backlogs[name].prepare)
		m.machine.Pace(commands.ShortSteps, 50)
		if steps := len(m.allLogged()); (steps == 1) != pauses {
			t.Errorf("%s: %d steps before the first pause", name, steps)
		}
	}
}

// XGROUP DELCONSUMER does not build the records that would be dropped at once.
func TestDeletedConsumerLeavesTheErrorsOfItsLastJobs(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	m := prepareBacklog(t, feature.Newest, withPending+"XQ.SET jobs GROUP g ACKWAIT 600000 HISTORYBYTES 2290\nXQ.TOUCH jobs g c IDS 1 5 PROGRESS half")
	allocations := testing.AllocsPerRun(1, func() {
		m.expect(t, "COPY jobs {jobs}copy REPLACE\nXGROUP DELCONSUMER {jobs}copy g c => 20000")
	})
	if allocations > backlogSize/2 {
		t.Errorf("%.0f allocations for %d jobs", allocations, backlogSize)
	}
	for id, kept := range map[int]bool{5: false, 19_991: false, 19_992: true, 20_000: true} {
		job := m.do("XQ.JOB", "{jobs}copy", "g", fmt.Sprint(id, "-0"))
		if strings.Contains(job, "abandoned") != kept || strings.Contains(job, "half") {
			t.Errorf("job %d: %s", id, job)
		}
	}
}
