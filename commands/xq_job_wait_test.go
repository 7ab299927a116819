package commands_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

const awaitedJobs = 8

// jobReplies returns the replies of XQ.JOB, by the number of the job.
func (m *queueMachine) jobReplies() (replies [awaitedJobs + 1]string) {
	for id := range replies {
		reply, _, _ := m.machine.Read(m.request("XQ.JOB", "jobs", "g", fmt.Sprint(id)), m.now, false, nil)
		replies[id] = string(reply)
	}
	return replies
}

// wokenBy applies a command. It returns, for each job on which XQ.JOB has blocked, whether the command has woken it.
func (m *queueMachine) wokenBy(line string) map[uint64]bool {
	waiters, woken := blocking.NewRegistry(), map[uint64]bool{}
	for id := range uint64(awaitedJobs + 1) {
		if _, wait, _ := m.machine.Read(m.request("XQ.JOB", "jobs", "g", fmt.Sprint(id), "BLOCK", "0"), m.now, false, nil); wait != nil {
			waiters.Add(&blocking.Waiter{Wait: *wait})
			woken[id] = false
		}
	}
	m.machine.Ready()
	m.index++
	m.machine.Begin(m.index, m.now)
	m.machine.Apply(m.request(strings.Fields(line)...), 0, nil)
	signals, _ := m.machine.Ready()
	for _, s := range signals {
		if s.Jobs() != nil {
			waiters.EachOfJobs(s, func(w *blocking.Waiter) { woken[w.Job.ID.Ms] = true })
		}
	}
	return woken
}

func TestEveryChangeOfAJobWakesItsWaiters(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	settings := []string{"", "ORDERBY k BATCH 3", "FAIRBY k", "FILTER k a", "EXCLUSIVE", "EXCLUSIVE ORDERBY k", "DEADLETTER 1 {jobs}.dead", "HISTORY 5000 HISTORYBYTES 1024"}
	common := strings.Split(`XREADGROUP GROUP g c COUNT # STREAMS jobs >;XREADGROUP GROUP g d COUNT 1 STREAMS jobs >;XREADGROUP GROUP g c STREAMS jobs #;`+
		`XACK jobs g #;XQ.ACK jobs g # r;XQ.ABORT jobs #;XQ.NACK jobs g c FAIL IDS 1 # ERROR e;XQ.NACK jobs g c FATAL IDS 1 #;XNACK jobs g SILENT IDS 1 # FORCE;`+
		`XCLAIM jobs g d 1 #;XAUTOCLAIM jobs g c 0 #;XQ.REDRIVE {jobs}.dead jobs g - +;XQ.TOUCH jobs g c IDS 1 # PROGRESS `+strings.Repeat("p", 400), ";")
	rare := strings.Split(`XDEL jobs #;XDELEX jobs DELREF IDS 1 #;XTRIM jobs MINID #;XADD jobs MAXLEN # * k a;XTRIM jobs MAXLEN 0;XGROUP SETID jobs g #;`+
		`XREADGROUP GROUP g c COUNT 2 NOACK STREAMS jobs >;XGROUP DELCONSUMER jobs g c;XGROUP DESTROY jobs g;DEL jobs;SET jobs v;RENAME jobs {jobs}.old;`+
		`XQ.SET jobs GROUP g;XQ.ALTER jobs GROUP g FILTER k b;XQ.ALTER jobs GROUP g ACKWAIT 100;XQ.ALTER jobs GROUP g HISTORY 0`, ";")
	rng := rand.New(rand.NewPCG(newSeed(t), 1))
	pick := func(list []string) string { return list[rng.IntN(len(list))] }
	for range 300 {
		story := []string{pick(settings)}
		m := queueWith(t, feature.Newest, story[0], "aababaab")
		m.do("XQ.ALTER", "jobs", "GROUP", "g", "HISTORY", pick([]string{"0", "3000"}))
		for range 20 {
			m.pass(rng.Int64N(400))
			line := pick([]string{pick(common), pick(common), pick(common), pick(common), pick(rare)})
			story = append(story, strings.ReplaceAll(line, "#", fmt.Sprint(1+rng.IntN(awaitedJobs))))
			before, woken, after := m.jobReplies(), m.wokenBy(story[len(story)-1]), m.jobReplies()
			for id, is := range woken {
				if !is && before[id] != after[id] {
					t.Fatalf("%q: job %d has changed unnoticed from %q to %q", story, id, before[id], after[id])
				}
			}
			if after[0][0] == '-' {
				break
			}
			must.OK(t, m.jobs().Group([]byte("g")).Check())
		}
	}
}

func TestOtherJobsWakeNoWaiter(t *testing.T) {
	m := queueWith(t, feature.Newest, "HISTORY 5000", "aaaa")
	m.expect(t, "XQ.SET jobs MAXLEN 0 ACKED")
	for _, line := range []string{"XADD jobs * k a", "XREADGROUP GROUP g c COUNT 3 STREAMS jobs >", "XACK jobs g 1", "XQ.NACK jobs g c FAIL IDS 1 2", "XQ.ABORT jobs 2 3"} {
		if woken, waits := m.wokenBy(line)[4]; woken || !waits {
			t.Errorf("%s: woken %v, waits %v", line, woken, waits)
		}
	}
}

func TestNewLeaderWakesTheWaitersForJobs(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "a")
	m.wokenBy("XREADGROUP GROUP g c STREAMS jobs >")
	m.machine.SetTenure(m.now+5000, false)
	if _, all := m.machine.Ready(); !all {
		t.Error("the timeouts have restarted unnoticed")
	}
}
