package replication_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication"
)

const clusterDown = "-CLUSTERDOWN The cluster is down\r\n"

// An isolated follower rejects requests in time, although no message reports the loss of its leader. It serves them again when it
// reconnects.
func TestFollowerWithoutALeader(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		m := g.others(g.leader())[0]
		m.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		g.isolate(m, true)
		first := m.submit(replication.Change, "PUSH", "l", "b")
		time.Sleep(time.Second)
		var refused []slot
		for range 3 {
			refused = append(refused, m.submit(replication.Change, "PUSH", "l", "never"))
			time.Sleep(time.Second)
		}
		read := m.submit(replication.Read, "LEN", "l")
		if reply := <-first.reply; !strings.HasPrefix(reply, "-UNCERTAIN") {
			t.Errorf("what was on its way: %q", reply)
		}
		for _, s := range append(refused, read) {
			s.want(t, clusterDown)
		}
		g.isolate(m, false)
		time.Sleep(time.Second) // it rejects requests until its next check for a leader
		m.submit(replication.Change, "PUSH", "l", "c").want(t, ":2\r\n")
		if got := fmt.Sprint(g.converged("l")); got != "[a c]" { // by now the client of b has retried on another node
			t.Errorf("there is %s", got)
		}
	})
}

// A node that was down for a long time receives entries as soon as it returns. If another node then fails, the remaining quorum can
// commit.
func TestNodeThatWasAwayCountsAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		away, next := g.others(l)[0], g.others(l)[1]
		g.isolate(away, true)
		for range 60 {
			l.submit(replication.Change, "PUSH", "l", "v")
			time.Sleep(time.Second)
		}
		g.isolate(away, false)
		g.isolate(next, true)
		began := time.Now()
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":61\r\n")
		if took := time.Since(began); took > 500*time.Millisecond { // of virtual time
			t.Errorf("a change took %v", took)
		}
	})
}

// Raft's messages may reach a follower while other messages do not. Reads are then rejected in time, and nothing hangs.
func TestMessagesDoNotGetThrough(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		m := g.others(l)[0]
		g.mu.Lock()
		g.cut[[2]uint64{m.node, l.node}] = true // only other messages are cut: Raft's links are as they were
		g.mu.Unlock()
		var slots []slot
		for range 30 {
			slots = append(slots, m.submit(replication.Read, "LEN", "l"), m.submit(replication.Change, "PUSH", "l", "v"))
			time.Sleep(time.Second)
		}
		for _, s := range slots {
			if reply := <-s.reply; !strings.HasPrefix(reply, "-UNCERTAIN") && !strings.HasPrefix(reply, "-CLUSTERDOWN overloaded: the partition has a leader") {
				t.Errorf("answered %q", reply)
			}
		}
	})
}

// The leader is found even if its announcement is lost.
func TestAnnouncementsAreLost(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		old := g.leader()
		next, third := g.others(old)[0], g.others(old)[1]
		g.mu.Lock()
		g.cut[[2]uint64{next.node, third.node}] = true // Raft's links stay
		g.mu.Unlock()
		if err := old.TransferTo(next.node); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		g.mu.Lock()
		g.cut[[2]uint64{next.node, third.node}] = false // the link is restored, but no node is notified
		g.mu.Unlock()
		third.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		third.submit(replication.Read, "LEN", "l").want(t, ":1\r\n")
	})
}

// A deposed leader learns of the new leader before its own Raft does, because Raft is waiting for a stalled disk. If a link is
// restored at that time, it must not announce itself as the leader of the new term.
func TestDeposedLeaderAnnouncesNoTermOfAnother(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g, disks := newStallingGroup(t)
		old := g.leader()
		third := g.others(old)[1]
		g.isolate(old, true)
		disks[old.node].stallFor(20 * time.Second)
		old.submit(replication.Change, "PUSH", "l", "lost")
		time.Sleep(5 * time.Second)
		next := g.others(old)[0]
		if !next.Leads() {
			next, third = third, next
		}
		g.link([2]uint64{old.node, next.node}, true) // the new leader announces itself
		time.Sleep(100 * time.Millisecond)
		g.link([2]uint64{old.node, third.node}, true)
		time.Sleep(100 * time.Millisecond)
		if leader, term, _ := third.Leader(); leader != next.node {
			t.Errorf("the third node takes node %d for the leader of term %d, which node %d leads", leader, term, next.node)
		}
		third.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
	})
}
