package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
)

const (
	msPerHour = 3_600_000
	msPerYear = 365 * 24 * msPerHour
)

func (a *applier) stepClock(t *testing.T, ms int64) {
	t.Helper()
	horizon := a.machine.View().CronHorizon(a.now + 60_000)
	a.index++
	a.machine.Begin(a.index, a.now)
	a.machine.StepClock(commands.Request{}, 0, ms, horizon)
	a.now += ms
	must.OK(t, a.machine.State().Check())
}

// doEach runs commands that are separated by semicolons, and returns their replies.
func (a *applier) doEach(lines string) (replies string) {
	for line := range strings.SplitSeq(lines, ";") {
		runMaintenance(a)
		replies += a.do(strings.Fields(line)...)
	}
	return replies
}

// Each second, a machine whose clock was stepped must reply like one whose clock was not.
func TestClockStepKeepsDurations(t *testing.T) {
	const (
		jobs  = "XADD jobs 1-0 k v; XADD jobs 2-0 k v; XGROUP CREATE jobs g 0;"
		queue = jobs + "XQ.SET jobs GROUP g "
		take  = "; XREADGROUP GROUP g first COUNT 1 STREAMS jobs >"
		read  = "XREADGROUP GROUP g next STREAMS jobs >"
	)
	for name, c := range map[string]struct{ setup, probe string }{
		"idle times":   {jobs + read, "XPENDING jobs g - + 9; XINFO CONSUMERS jobs g"},
		"claims":       {jobs + read, "XREADGROUP GROUP g c CLAIM 4500 STREAMS jobs >"},
		"ACKWAIT":      {queue + "ACKWAIT 4500" + take, read},
		"EXCLUSIVE":    {queue + "ACKWAIT 4500 EXCLUSIVE" + take + "; XACK jobs g 1-0", read},
		"backoff":      {queue + "ACKWAIT 60000 ORDERBY k" + take + "; XQ.NACK jobs g first FAIL IDS 1 1-0 DELAY 4500", read},
		"parked":       {queue + "ACKWAIT 4500" + take + "; XQ.NACK jobs g first FATAL IDS 1 1-0", read},
		"HISTORY":      {queue + "ACKWAIT 60000 HISTORY 4500" + take + "; XACK jobs g 1-0", "EVAL return(redis.call('XQ.JOB','jobs','g','1-0')[4]) 1 jobs"},
		"RATE":         {queue + "ACKWAIT 60000 RATE 1 4500" + take, read},
		"KEYRATE":      {queue + "ACKWAIT 60000 FAIRBY k KEYRATE 1 4500" + take, read},
		"pause":        {queue + "ACKWAIT 60000; XQ.PAUSE jobs g 4500", read},
		"CONSUMERIDLE": {queue + "CONSUMERIDLE 60000" + take + "; XACK jobs g 1-0", "XINFO GROUPS jobs"},
		"GROUPIDLE":    {queue + "GROUPIDLE 60000" + take, "XINFO GROUPS jobs"},
		"IDMP":         {jobs + "XCFGSET jobs IDMP-DURATION 5; XADD jobs IDMP p i * k v", "EVAL redis.call('XADD','jobs','IDMP','p','i','*','k','v') 1 jobs; XLEN jobs"},
	} {
		t.Run(name, func(t *testing.T) {
			replies := func(step func(*applier)) (all []string) {
				a := applierAt(6)
				if reply := a.doEach(c.setup); strings.Contains(reply, "\n-") {
					t.Fatal(reply)
				}
				step(a)
				for range 70 {
					a.now += 1000
					all = append(all, a.doEach(c.probe))
				}
				return all
			}
			want := replies(func(*applier) {})
			if len(slices.Compact(slices.Clone(want))) == 1 {
				t.Fatalf("the reply does not depend on the time: %q", want[0])
			}
			for _, ms := range []int64{msPerYear, -msPerYear} {
				for _, restarts := range []bool{false, true} {
					got := replies(func(a *applier) {
						a.stepClock(t, ms)
						if restarts {
							a.restart(t)
						}
					})
					for i := range got {
						if got[i] != want[i] {
							t.Fatalf("%d s after a step of %d ms, restart %t: %q, want %q", i+1, ms, restarts, got[i], want[i])
						}
					}
				}
			}
		})
	}
}

func TestClockStepBackRevivesNothingAndKeepsDeadlines(t *testing.T) {
	a := applierAt(6)
	a.doEach("SET gone v PX 10; HSET h gone v kept v; HPEXPIRE h 10 FIELDS 1 gone; SET kept v PX 5000; XADD jobs * k v; XQ.SET jobs MAXAGE 5000")
	began := a.now
	a.now += 100
	a.stepClock(t, -msPerYear)
	a.now += msPerHour
	got := a.doEach("EXISTS gone; HLEN h; PEXPIRETIME kept; XADD jobs * k v; XLEN jobs")
	if want := fmt.Sprintf(":0\r\n:1\r\n:%d\r\n$15\r\n%d-1\r\n:2\r\n", began+5000, began); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestClockStepRecomputesRecurringSchedules(t *testing.T) {
	start := time.Date(2030, 6, 1, 12, 0, 0, 0, time.UTC).UnixMilli()
	const far = 2 * msPerYear
	for _, c := range []struct {
		options   string
		step, due int64 // relative to start
		fired     uint64
	}{
		{fmt.Sprint("AT,", start+1000), -msPerYear, 1000, 0},
		{"IN,1000,EVERY,3600000", -msPerYear, -msPerYear + 1000, 0},
		{"IN,1000,EVERY,3600000", msPerYear, msPerYear + 1000, 1},
		{fmt.Sprint("EVERY,3600000,AT,", start+far), -msPerYear, far, 0},
		{"CRON,0 13 * * *", -msPerYear, -msPerYear + msPerHour, 0},
		{"CRON,0 13 * * *", msPerYear, msPerYear + msPerHour, 1},
		{fmt.Sprint("CRON,0 13 * * *,FROM,", start+far), -msPerYear, far + msPerHour, 0},
	} {
		a := applierAt(6)
		a.now = start
		a.apply(a.prepared(0, strings.Split("XQ.SCHEDULE,jobs,n,"+c.options+",*,k,v", ",")...))
		a.stepClock(t, c.step)
		runMaintenance(a)
		if due := a.jobs().Scheduled().Get("n").At - start; due != c.due || a.jobs().Len() != c.fired {
			t.Errorf("%+v: due at %d, fired %d times", c, due, a.jobs().Len())
		}
	}
}

func TestSeenTimeFromBeforeAClockStepIsNotInTheFuture(t *testing.T) {
	a := applierAt(6)
	a.doEach("XGROUP CREATE jobs g 0 MKSTREAM; XGROUP CREATECONSUMER jobs g c")
	inFlight := fmt.Sprint("seen 0 jobs g c ", a.now)
	a.stepClock(t, -msPerYear)
	a.internal(inFlight)
	a.now += 700
	if reply := a.doEach("XINFO CONSUMERS jobs g"); !strings.Contains(reply, "idle\r\n:700\r\n") {
		t.Errorf("%q", reply)
	}
}
