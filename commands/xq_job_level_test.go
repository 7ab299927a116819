package commands_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
)

func TestJobOfAnExpiredKeyIsLoggedOnlyAtItsLevel(t *testing.T) {
	for level, want := range map[uint32]error{5: nil, feature.JobRecords: commands.ErrExpired} {
		a := applierAt(level)
		a.do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
		a.do("PEXPIRE", "jobs", "1000")
		reply, _, err := a.machine.Read(a.request("XQ.JOB", "jobs", "g", "1"), a.now+2000, false, nil)
		if err != want || err == nil && !strings.HasPrefix(string(reply), "-NOGROUP") {
			t.Errorf("level %d: %q, %v", level, reply, err)
		}
	}
}

func TestScriptsOfLevel5HaveNoJobRecords(t *testing.T) {
	queue := func(level uint32) *applier {
		a := applierAt(level)
		a.do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
		a.do("XQ.SET", "jobs", "GROUP", "g", "ACKWAIT", "1000")
		return a
	}
	source := queue(feature.JobRecords)
	source.do("XQ.ALTER", "jobs", "GROUP", "g", "HISTORY", "1000")
	k, _ := source.machine.State().DB(0).Get([]byte("jobs"), source.now)
	dump := string(k.AppendDump(nil))
	restore := source.request("XQ.RESTORE", "{jobs}2", "jobs", dump)
	if level, _ := restore.Command.Needs(restore.Args); level != feature.JobRecords {
		t.Errorf("XQ.RESTORE needs level %d", level)
	}
	for call, was := range map[string]string{
		"'xq.job', 'jobs', 'g', 1":                                 "Unknown Redis command",
		"'xq.ack', 'jobs', 'g', 1, 'r'":                            "Unknown Redis command",
		"'xq.abort', 'jobs', 1":                                    "Unknown Redis command",
		"'xq.touch', 'jobs', 'g', 'c', 'ids', 1, 1, 'progress', 1": "syntax error",
		"'xq.restore', '{jobs}2', 'jobs', ARGV[1]":                 "Bad data format",

		"'xq.touch', 'jobs', 'g', 'c', 'ids', 1, 1, 'error', 1":          "syntax error",
		"'xq.nack', 'jobs', 'g', 'c', 'fatal', 'ids', 1, 1, 'deadid', 1": "syntax error",
	} {
		script := []string{"EVAL", "return redis.pcall(" + call + ")", "0", dump}
		before, since := queue(5).do(script...), queue(feature.JobRecords).do(script...)
		if !strings.Contains(before, was) || since[0] == '-' {
			t.Errorf("%s: %q at level 5, then %q", call, before, since)
		}
	}
}

func TestScriptsOfLevel6GetTheRepliesOf060(t *testing.T) {
	a := applierAt(feature.JobRecords)
	a.do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
	a.do("XQ.SET", "jobs", "GROUP", "g", "ACKWAIT", "1000")
	for call, want := range map[string]string{
		"redis.pcall('xq.job', 'jobs', 'g', 1, 'ornew')":           "only BLOCK",
		"redis.pcall('xq.job', 'jobs', 'g', 'name', 'n', 'ornew')": "NAME needs one name",
		"redis.pcall('xq.ack', 'jobs', 'g', 1, '', 'dropped')":     "each ID needs a result",
		"#redis.call('xq.job', 'jobs', 'g', 1)":                    "24",
	} {
		if got := a.do("EVAL", "return "+call, "0"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", call, got, want)
		}
	}
}

func TestScriptsOfLevel7CannotScheduleOnce(t *testing.T) {
	const script = "return redis.pcall('xq.schedule', 'jobs', 'a', 'once', 'in', 1000, '*', 'f', 'v')"
	for level, want := range map[uint32]string{7: "syntax error", feature.ScheduleOnce: "1"} {
		if got := applierAt(level).do("EVAL", script, "0"); !strings.Contains(got, want) {
			t.Errorf("level %d: %q, want %q", level, got, want)
		}
	}
}

func TestOnlyLoggedScriptsOfLevel7SeeAReceivedJobAsWaiting(t *testing.T) {
	for level, inScript := range map[uint32]string{7: "waiting", feature.ReceivedJobs: "scheduled"} {
		a := applierAt(level)
		a.do("XADD", "jobs", "1", "k", "v")
		a.do("XGROUP", "CREATE", "jobs", "g", "0")
		a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
		if got := a.do("EVAL", "return redis.call('xq.job', 'jobs', 'h', 1, 'ornew')[4]", "0"); !strings.Contains(got, inScript) {
			t.Errorf("level %d: a script gets %q, want %q", level, got, inScript)
		}
		if got := a.do("XQ.JOB", "jobs", "h", "1", "ORNEW"); !strings.Contains(got, "scheduled") {
			t.Errorf("level %d: a client gets %q, want scheduled", level, got)
		}
	}
}

// Until the next step of maintenance, the group has yet to queue the entries that its filter had skipped.
func TestWaitingJobsAreCountedExactlyOnceTheFilterIsRemoved(t *testing.T) {
	const script = "return redis.call('xq.jobs', 'jobs', 'g')[4]"
	for level, inScript := range map[uint32]string{7: ":4\r\n", feature.ExactWaiting: ":3\r\n"} {
		m := &queueMachine{applier: applierAt(level)}
		m.expect(t, `
			XGROUP CREATE jobs g 0 MKSTREAM
			XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k FILTER is good
			XADD jobs 1 k a is good
			XADD jobs 2 k a is good
			XADD jobs 3 k b is other
			XADD jobs 4 k c is good
			XADD jobs 5 k d is other
			XREADGROUP GROUP g c STREAMS jobs >
			XACK jobs g 4 => 1
			XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k`)
		if got := m.applier.do("EVAL", script, "1", "jobs"); got != inScript {
			t.Errorf("level %d: a script counts %q waiting jobs, want %q", level, got, inScript)
		}
	}
}

// A redrive requeues a job of a plain group, whatever its filter.
func TestRequeuedJobIsFoundInSpiteOfTheFilter(t *testing.T) {
	for level, want := range map[uint32]struct{ state, aborted string }{8: {"unknown", ":0"}, feature.RequeuedJobs: {"waiting", ":1"}} {
		m := &queueMachine{applier: applierAt(level)}
		m.expect(t, `
			XGROUP CREATE jobs g 0 MKSTREAM
			XQ.SET jobs GROUP g ACKWAIT 600000 DEADLETTER 1 {jobs}.dead
			XADD jobs 1 is other
			XREADGROUP GROUP g c STREAMS jobs >
			XQ.NACK jobs g c FATAL IDS 1 1
			XREADGROUP GROUP g c STREAMS jobs >
			XQ.SET jobs GROUP g FILTER is good
			XQ.REDRIVE {jobs}.dead jobs g - +
			XQ.SET jobs GROUP g ACKWAIT 600000 FILTER is good`)
		if got := m.applier.do("XQ.JOB", "jobs", "g", "1-0"); !strings.Contains(got, want.state) {
			t.Errorf("level %d: XQ.JOB returns %q, want %s", level, got, want.state)
		}
		if got := m.applier.do("XQ.ABORT", "jobs", "1-0"); !strings.Contains(got, want.aborted) {
			t.Errorf("level %d: XQ.ABORT returns %q, want %s", level, got, want.aborted)
		}
	}
}
