package replication_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// submitAs submits writes at once. Each begins with the digit of its connection.
func (h *harness) submitAs(lines ...string) (replies []slot) {
	var reqs []*replication.Request
	for _, line := range lines {
		r, reply := h.request(replication.Change, strings.Fields(line)[1:]...)
		r.Pipeline = uint64(line[0] - '0')
		reqs, replies = append(reqs, r), append(replies, reply)
	}
	h.Submit(reqs)
	return replies
}

// withWaiters runs a test on a leader and on a follower. Three members of a group wait for the list l.
func withWaiters(t *testing.T, test func(t *testing.T, g *group, m *member, waiters []slot)) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newGroup(t, 3)
				m := g.leader()
				if role == "follower" {
					m = g.others(m)[0]
				}
				var waiters []slot
				for range 3 {
					waiters = append(waiters, m.submit(replication.Change, "TAKE", "l"))
					time.Sleep(time.Second)
				}
				test(t, g, m, waiters)
			})
		})
	}
}

func wantServed(t *testing.T, waiters []slot) {
	t.Helper()
	for i, w := range waiters {
		w.want(t, fmt.Sprintf("$1\r\n%d\r\n", i+1))
	}
}

func TestOnlyOtherConnectionsOvertakeAHeldRequest(t *testing.T) {
	withWaiters(t, func(t *testing.T, _ *group, m *member, waiters []slot) {
		replies := m.submitAs("1 SPILL l 4", "1 DROP l", "1 PUSH other a", "2 PUSH other b")
		barrier := slot{make(chan string, 1)}
		m.Submit([]*replication.Request{replication.Barrier(replication.Change, barrier)})
		barrier.want(t, "+OK\r\n")
		if len(replies[2].reply) == 0 {
			t.Error("the barrier has overtaken a held request")
		}
		replies[1].want(t, ":1\r\n")
		replies[2].want(t, ":2\r\n")
		replies[3].want(t, ":1\r\n")
		wantServed(t, waiters)
	})
}

func TestAcknowledgedDataReachesItsWaitersBeforeAnotherConnectionDropsIt(t *testing.T) {
	withWaiters(t, func(t *testing.T, _ *group, m *member, waiters []slot) {
		m.submitAs("1 SPILL l 3")[0].want(t, "+OK\r\n")
		m.submitAs("2 DROP l")[0].want(t, ":0\r\n")
		wantServed(t, waiters)
	})
}

// pausedReply stops the apply goroutine before it wakes waiters. It needs a command that causes a
// message, whose reply is filled outside the lock.
type pausedReply struct {
	slot
	resume chan struct{}
}

func (p pausedReply) Fill(o replication.Outcome, reply []byte) {
	p.slot.Fill(o, reply)
	<-p.resume
}

// DROP arrives while its list is empty, and before the second move is woken. It looks like a no-op.
func TestNoOpDoesNotRunInsideAChainOfMoves(t *testing.T) {
	withWaiters(t, func(t *testing.T, g *group, m *member, _ []slot) {
		var last slot
		for _, line := range []string{"1 MOVE a b", "2 MOVE b c", "3 POP c"} {
			last = m.submitAs(line)[0]
			time.Sleep(time.Second)
		}

		fill, filled := m.request(replication.Change, "FILL", "a", "1")
		pause, paused := m.request(replication.Change, "PUSH", "other", "v")
		resume := make(chan struct{})
		fill.Pipeline, pause.To = 4, pausedReply{paused, resume}
		m.Submit([]*replication.Request{fill, pause})
		filled.want(t, "+OK\r\n")
		paused.want(t, ":1\r\n")

		g.tamper(func(_, _ uint64, body []byte) int {
			if body[0] == messageReadIndex {
				return 0
			}
			return 1
		})
		drop := m.submitAs("5 DROP c")[0]
		synctest.Wait()
		close(resume)

		drop.want(t, ":0\r\n")
		last.want(t, "$1\r\n1\r\n")
	})
}

func TestContinuousFeedsDoNotStarveAHeldRequest(t *testing.T) {
	withWaiters(t, func(t *testing.T, _ *group, m *member, _ []slot) {
		first, second := m.submitAs("1 HINT l")[0], m.submitAs("2 HINT l")[0]
		first.want(t, "+OK\r\n")
		drop := m.submitAs("0 HINT l", "3 DROP l")[1]
		for i := 0; len(drop.reply) == 0; i++ {
			if i == 100 {
				t.Fatal("the request is still held")
			}
			first, second = second, m.submitAs(fmt.Sprint(1+i%2, " HINT l"))[0]
			first.want(t, "+OK\r\n")
		}
		second.want(t, "+OK\r\n")
	})
}

func TestHeldRequestsTimeOut(t *testing.T) {
	withWaiters(t, func(t *testing.T, g *group, m *member, _ []slot) {
		g.isolate(m, true)
		replies := m.submitAs("1 SPILL l 3", "1 DROP l", "1 PUSH other a")
		time.Sleep(25 * time.Second)
		synctest.Wait()
		for i, want := range []string{"-UNCERTAIN", "-CLUSTERDOWN", "-CLUSTERDOWN"} {
			if len(replies[i].reply) == 0 {
				t.Fatalf("request %d has no reply", i)
			}
			if got := <-replies[i].reply; !strings.HasPrefix(got, want) {
				t.Errorf("request %d: got %q, want %s", i, got, want)
			}
		}
		if m.Backlog() != 0 {
			t.Errorf("%d bytes of backlog remain", m.Backlog())
		}
		g.isolate(m, false)
		time.Sleep(20 * time.Second)
	})
}
