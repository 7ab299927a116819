package replication_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// logged keeps the log lines of a node.
type logged struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logged) count(words string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), words)
}

func (l *logged) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

var errFull = errors.New("MISCONF no room")

// fill makes a node's log full, or frees space again.
func (m *member) fill(full bool) { m.isFull.Store(full) }

// A follower that is out of space withholds entries from Raft, and logs that once. It catches up when space is available again. No
// replica starts an election meanwhile.
func TestFollowerWithoutSpace(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		_, term, _ := l.Leader()
		full := g.others(l)[0]
		g.converged("l")
		full.fill(true)
		held := full.LastIndex()
		for n := range 20 {
			l.submit(replication.Change, "PUSH", "l", "v").want(t, fmt.Sprintf(":%d\r\n", n+1))
			time.Sleep(time.Second)
		}
		if last := full.LastIndex(); last != held {
			t.Errorf("the log without room went from %d to %d", held, last)
		}
		full.submit(replication.Change, "PUSH", "l", "v").want(t, "-MISCONF no room\r\n")
		full.submit(replication.Read, "LEN", "l").want(t, "-MISCONF no room\r\n") // this replica can't get the entries that the read must see
		full.fill(false)
		if got := g.converged("l"); len(got) != 20 {
			t.Errorf("%d values, want 20", len(got))
		}
		if _, now, _ := l.Leader(); now != term || !l.Leads() {
			t.Errorf("there was an election: term %d, then %d", term, now)
		}
		time.Sleep(time.Second)
		for _, line := range []string{"rejecting log entries from the leader", "accepting log entries from the leader again"} {
			if n := full.log.count(line); n != 1 {
				t.Errorf("%q was logged %d times", line, n)
			}
		}
	})
}

// A leader that is out of space transfers leadership to a node with space. The other nodes' clients notice only a delay.
func TestLeaderWithoutSpaceTransfersLeadership(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		w := g.write(rest...)
		time.Sleep(time.Second)
		l.fill(true)
		time.Sleep(5 * time.Second)
		if g.leader() == l {
			t.Error("a node without room still leads")
		}
		l.submit(replication.Change, "PUSH", "l", "never").want(t, "-MISCONF no room\r\n")
		time.Sleep(20 * time.Second)
		l.fill(false)
		w.end()
		if w.unknown+w.refused > 0 {
			t.Errorf("%d uncertain, %d refused", w.unknown, w.refused)
		}
		if n := l.log.count("transferring leadership because this node has no free space"); n != 1 {
			t.Errorf("handed over %d times", n)
		}
		w.check(t, g.converged("l"))
	})
}

// Leadership is transferred to a reachable node with free space.
func TestLeadershipMovesToANodeWithSpace(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 5)
		l := g.leader()
		rest := g.others(l)
		g.isolate(rest[0], true)
		rest[1].fill(true)
		time.Sleep(time.Second)
		l.fill(true)
		time.Sleep(time.Second)
		rest[0].end() // so it can't come back with a higher term
		g.mu.Lock()
		g.nodes = append([]*member{l}, rest[1:]...)
		g.mu.Unlock()
		// Three of five nodes would need free space, but only two have it.
		rest[2].submit(replication.Change, "PUSH", "l", "v").want(t, "-MISCONF Millrace cannot write to the log on a majority of nodes because their disks are full; data is safe but writes are rejected\r\n")
		rest[1].fill(false)
		time.Sleep(30 * time.Second)
		if now := g.leader(); now == l {
			t.Error("the node without room still leads")
		}
		rest[2].submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		l.fill(false)
		g.converged("l")
	})
}

// When most voters are out of space, the clients of all nodes get an error. Rejected writes are not executed, and reads continue.
func TestNoQuorumHasSpace(t *testing.T) {
	for _, leaderToo := range []bool{true, false} {
		inBubble(t, func(t *testing.T) {
			g := newGroup(t, 3)
			l := g.leader()
			rest := g.others(l)
			l.submit(replication.Change, "PUSH", "l", "first").want(t, ":1\r\n")
			g.converged("l")
			for _, m := range g.nodes {
				m.fill(m != l || leaderToo)
			}
			time.Sleep(time.Second)
			for _, m := range g.nodes {
				for range 20 {
					reply := <-m.submit(replication.Change, "PUSH", "l", "never").reply
					if !strings.HasPrefix(reply, "-MISCONF ") {
						t.Fatalf("PUSH on node %d: %q", m.node, reply)
					}
				}
				m.submit(replication.Read, "LEN", "l").want(t, ":1\r\n")
			}
			for _, m := range rest {
				m.fill(false)
			}
			time.Sleep(20 * time.Second) // longer than any request waits
			rest[0].submit(replication.Change, "PUSH", "l", "again").want(t, ":2\r\n")
			l.fill(false)
			if got := g.converged("l"); fmt.Sprint(got) != "[first again]" {
				t.Errorf("there is %q", got)
			}
		})
	}
}

// Requests may be in flight when space runs out. They get an uncertain outcome, later writes are rejected, and reads continue.
func TestSpaceRunsOutUnderLoad(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		for _, m := range rest {
			m.fill(true)
		}
		var slots []slot
		for range 10 { // before any node knows that space has run out
			slots = append(slots, l.submit(replication.Change, "PUSH", "l", "v"))
			time.Sleep(time.Millisecond)
		}
		uncertain, refused := 0, 0
		for _, s := range slots {
			switch reply := <-s.reply; {
			case strings.HasPrefix(reply, "-UNCERTAIN"):
				uncertain++
			case strings.HasPrefix(reply, "-MISCONF"):
				refused++
			default:
				t.Errorf("%q", reply)
			}
		}
		l.submit(replication.Read, "LEN", "l").want(t, ":0\r\n")
		for _, m := range rest {
			m.fill(false)
		}
		time.Sleep(20 * time.Second) // Raft's backoff is up to 10 s
		if got := g.converged("l"); len(got) != uncertain {
			t.Errorf("%d values, %d commands were uncertain, %d refused", len(got), uncertain, refused)
		}
		if refused == 0 || uncertain == 0 {
			t.Errorf("%d refused, %d uncertain", refused, uncertain)
		}
	})
}

// While most voters are out of space, a newly elected leader cannot begin its term. The replicas still report the cause.
func TestElectionWithoutSpace(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		for _, m := range g.others(l) {
			m.fill(true)
		}
		<-l.submit(replication.Change, "PUSH", "l", "v").reply
		g.isolate(l, true)
		time.Sleep(10 * time.Second)
		g.isolate(l, false)
		time.Sleep(10 * time.Second)
		for _, m := range g.nodes {
			if o := m.Obstacles(); !o.NoSpace || o.NoLeader {
				t.Errorf("node %d: %+v", m.node, o)
			}
		}
	})
}

// After a barrier's reply, the router sends later writes through another replica.
func TestRejectedBarrierWaitsForEarlierWrites(t *testing.T) {
	for name, recovers := range map[string]bool{"the write commits": true, "the write times out": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newGroup(t, 3)
				m := g.others(g.leader())[0]
				g.dropKinds("P")
				write := m.submit(replication.Change, "PUSH", "l", "v")
				time.Sleep(100 * time.Millisecond)
				m.fill(true)
				barrier := slot{make(chan string, 1)}
				m.Submit([]*replication.Request{replication.Barrier(replication.Change, barrier)})
				if recovers {
					defer time.AfterFunc(time.Second, func() {
						m.fill(false)
						g.dropKinds("")
					}).Stop()
				}
				if reply := <-barrier.reply; len(write.reply) == 0 {
					t.Fatalf("the barrier got %q while the write was in flight", reply)
				}
				if reply := <-write.reply; (reply == ":1\r\n") != recovers {
					t.Errorf("the write got %q", reply)
				}
			})
		})
	}
}

// The winner cannot commit the first entry of its term, so the partition stays without a leader.
func TestFullDisksAreReportedAfterAnElection(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		g.isolate(l, true)
		g.isolate(g.find(3), true)
		l.submit(replication.Change, "PUSH", "l", "v") // with the longer log, it wins again
		time.Sleep(30 * time.Second)
		g.find(2).fill(true)
		g.isolate(l, false)
		g.isolate(g.find(3), true)
		time.Sleep(30 * time.Second)
		if o := l.Obstacles(); !o.NoSpace || !o.NoLeader {
			t.Errorf("obstacles: %+v", o)
		}
		if reply := <-l.submit(replication.Change, "PUSH", "l", "v").reply; !strings.HasPrefix(reply, "-MISCONF") {
			t.Errorf("a write got %q", reply)
		}
		l.submit(replication.Read, "LEN", "l").want(t, string(replication.ReplyTimedOut(false)))
		g.find(2).fill(false)
		g.isolate(g.find(3), false)
		g.wantServing()
	})
}
