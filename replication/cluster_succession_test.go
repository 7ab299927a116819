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
