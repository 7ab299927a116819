//go:build linux

package resp

import (
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// batches is a router that records the number of requests in each Submit.
type batches struct {
	Router
	busy bool
	got  []int
}

func (b *batches) Busy() bool                         { return b.busy }
func (b *batches) Submit(reqs []*replication.Request) { b.got = append(b.got, len(reqs)) }
func (b *batches) Queue(reqs []*replication.Request)  { b.Submit(reqs) }
func (b *batches) Help() bool                         { return false }

func (b *batches) expect(t *testing.T, when string, want ...int) {
	t.Helper()
	if len(b.got) != len(want) {
		t.Fatalf("%s: submitted in batches of %v, want %v", when, b.got, want)
	}
	for i := range want {
		if b.got[i] != want[i] {
			t.Fatalf("%s: submitted in batches of %v, want %v", when, b.got, want)
		}
	}
}

func requests(n int) []*replication.Request { return slices.Repeat([]*replication.Request{{}}, n) }

func TestRequestsAreHandedOverTogether(t *testing.T) {
	r := &batches{}
	l := &loop{server: &Server{router: r}}
	l.gather(requests(1))
	l.gather(requests(2))
	r.expect(t, "in the round")
	l.endRound()
	r.expect(t, "at its end", 3)
	l.endRound()
	r.expect(t, "after a round of nothing", 3)
	l.gather(requests(maxGathered))
	r.expect(t, "in a deep pipeline", 3, maxGathered)
}

// Requests delayed by a log entry in flight wait for only one flush, even if more log entries follow.
func TestGatheredRequestsWaitForOneFlush(t *testing.T) {
	r := &batches{busy: true}
	l := &loop{server: &Server{router: r}}
	l.flush()
	l.gather(requests(1))
	l.endRound()
	l.gather(requests(1))
	l.endRound()
	r.expect(t, "while an entry is on its way")
	if l.hasWork() {
		t.Error("a loop that waits for the entry finds work")
	}
	l.flush()
	if !l.hasWork() {
		t.Error("the flush is missed by a loop that was going to sleep")
	}
	l.endRound()
	r.expect(t, "after the flush, though the next entry is on its way", 2)
	l.gather(requests(1))
	l.endRound()
	r.expect(t, "behind that", 2)
	r.busy = false
	l.endRound()
	r.expect(t, "when nothing is on its way", 2, 1)
}

// A flush that arrives while the requests are being submitted must not keep the loop awake.
func TestLateFlushIsForgotten(t *testing.T) {
	l := &loop{server: &Server{router: &batches{}}}
	l.due.Store(true)
	l.endRound()
	if l.hasWork() {
		t.Error("the loop never sleeps again")
	}
}

// When a pause begins, all earlier requests are submitted, including those that a loop has delayed.
func TestPauseHandsOver(t *testing.T) {
	r := &batches{busy: true}
	srv := &Server{router: r}
	l := &loop{server: srv}
	srv.frontends = []frontend{&epollFrontend{server: srv, loops: []*loop{l}}}
	l.gather(requests(2))
	l.endRound()
	r.expect(t, "before the pause")
	srv.Pause(time.Now().Add(time.Hour), true)
	defer srv.Unpause()
	r.expect(t, "when the pause has begun", 2)
}
