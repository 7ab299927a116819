package replication_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// Time is virtual. Each survivor in turn lacks the leader's last entry, and so cannot be elected.
func TestDeadLeaderIsSucceededAfterOneElectionTimeout(t *testing.T) {
	const timeout = 500 * time.Millisecond
	for _, nodes := range []int{3, 5} {
		for behind := range nodes - 1 {
			t.Run(fmt.Sprintf("nodes=%d/behind=%d", nodes, behind), func(t *testing.T) {
				inBubble(t, func(t *testing.T) {
					g := newGroup(t, nodes)
					time.Sleep(10 * timeout)
					leader := g.leader()
					left := g.others(leader)
					leader.submit(replication.Change, "PUSH", "l", "1").want(t, ":1\r\n")
					time.Sleep(time.Millisecond)
					leader.transport.Disconnect(left[behind].transport.LocalAddr())
					leader.submit(replication.Change, "PUSH", "l", "2").want(t, ":2\r\n")
					died := time.Now()
					g.isolate(leader, true)
					for !slices.ContainsFunc(left, (*member).Leads) && time.Since(died) < 10*timeout {
						time.Sleep(time.Millisecond)
					}
					// A leader's lease lasts for half a timeout.
					if took := time.Since(died); took < timeout*9/10 || took > timeout*8/5 {
						t.Errorf("another node leads after %v", took)
					}
					left[behind].submit(replication.Change, "PUSH", "l", "3").want(t, ":3\r\n")
				})
			})
		}
	}
}

// Time is virtual. Each survivor in turn yields to the other, because they campaign in a fixed order.
func TestYieldingReplicaWinsOnlyIfNoOtherCan(t *testing.T) {
	const timeout = 500 * time.Millisecond
	for _, row := range []struct {
		name          string
		behind        bool // the other survivor lacks the leader's last entry
		toLeader      bool // the replica yields only to the leader that dies
		yieldingWins  bool
		withinTimeout float64
	}{
		{name: "beside a healthy candidate", withinTimeout: 1.6},
		{name: "the other lacks an entry", behind: true, yieldingWins: true, withinTimeout: 3.2},
		{name: "no preferred node is left", behind: true, toLeader: true, yieldingWins: true, withinTimeout: 1.6},
	} {
		for i := range 2 {
			t.Run(fmt.Sprintf("%s/%d", row.name, i), func(t *testing.T) {
				inBubble(t, func(t *testing.T) {
					g := newGroup(t, 3)
					time.Sleep(10 * timeout)
					leader := g.leader()
					left := g.others(leader)
					yielding, other := left[i], left[1-i]
					preferred := []uint64{leader.node, other.node}
					if row.toLeader {
						preferred = preferred[:1]
					}
					yielding.YieldTo(preferred)
					if row.behind {
						leader.transport.Disconnect(other.transport.LocalAddr())
					}
					leader.submit(replication.Change, "PUSH", "l", "1").want(t, ":1\r\n")
					time.Sleep(time.Millisecond)
					g.isolate(leader, true)
					time.Sleep(time.Duration(row.withinTimeout * float64(timeout)))
					if yielding.Leads() != row.yieldingWins || other.Leads() == row.yieldingWins {
						t.Errorf("the yielding replica leads: %v, the other: %v", yielding.Leads(), other.Leads())
					}
				})
			})
		}
	}
}
