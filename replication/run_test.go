package replication_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// run is a replication.RunReplier that delivers to a slot for each command.
type run struct {
	request  replication.Request
	replies  []slot
	answered int
	wasSplit bool
}

type runCommands run

func (r *runCommands) Fill(o replication.Outcome, reply []byte) {
	r.answered++
	r.replies[r.answered-1].Fill(o, reply)
}

func (r *run) Commands() replication.Replier { return (*runCommands)(r) }

func (r *run) Fill(o replication.Outcome, reply []byte) {
	for r.answered < len(r.replies) {
		r.Commands().Fill(o, reply)
	}
}

func (r *run) Split() []*replication.Request {
	r.wasSplit = true
	parts := r.request.Parts()
	for i, part := range parts {
		part.To = r.replies[i]
	}
	return parts
}

func (h *harness) submitRun(lines ...string) *run {
	r := new(run)
	r.request = replication.Request{Run: new(replication.Run), To: r, Pipeline: 1}
	for _, line := range lines {
		command, reply := h.request(replication.Change, strings.Fields(line)...)
		r.request.Run.Add(command)
		r.replies = append(r.replies, reply)
	}
	h.Submit([]*replication.Request{&r.request})
	return r
}

func (r *run) want(t *testing.T, split bool, replies ...string) {
	t.Helper()
	for i, want := range replies {
		r.replies[i].want(t, want+"\r\n")
	}
	if r.wasSplit != split {
		t.Errorf("the run was split: %t, want %t", r.wasSplit, split)
	}
}

func TestRunContinuesAfterAPanicAndReachesAllReplicas(t *testing.T) {
	withWaiters(t, func(t *testing.T, g *group, m *member, _ []slot) {
		m.submitRun("PUSH other a", "BOOM", "PUSH other b").want(t, false, ":1", "-ERR internal error", ":2")
		for _, other := range g.others(m) {
			other.submit(replication.Read, "LEN", "other").want(t, ":2\r\n")
		}
	})
}

func TestWaitersAreServedBetweenTheCommandsOfARun(t *testing.T) {
	withWaiters(t, func(t *testing.T, _ *group, m *member, waiters []slot) {
		m.submitRun("PUSH other a", "SPILL l 4", "DROP l").want(t, true, ":1", "+OK", ":1")
		wantServed(t, waiters)
		if m.Backlog() != 0 {
			t.Errorf("%d bytes of backlog remain", m.Backlog())
		}
	})
}

func TestRunThatCouldTakeAWaitersDataIsHeld(t *testing.T) {
	withWaiters(t, func(t *testing.T, _ *group, m *member, waiters []slot) {
		m.submitAs("2 SPILL l 3")[0].want(t, "+OK\r\n")
		m.submitRun("PUSH other a", "DROP l").want(t, false, ":1", ":0")
		wantServed(t, waiters)
	})
}

func TestRunTimesOutWhole(t *testing.T) {
	withWaiters(t, func(t *testing.T, g *group, m *member, _ []slot) {
		g.isolate(m, true)
		r := m.submitRun("PUSH other a", "PUSH other b")
		time.Sleep(25 * time.Second)
		synctest.Wait()
		for i, s := range r.replies {
			if got := <-s.reply; !strings.HasPrefix(got, "-UNCERTAIN") {
				t.Errorf("command %d: got %q, want UNCERTAIN", i, got)
			}
		}
		g.isolate(m, false)
		time.Sleep(20 * time.Second)
	})
}
