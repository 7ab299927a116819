package replication_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// Requests that a follower could not forward are proposed later, even if no further request wakes its proposer. A paused route
// submits none, and stays paused until its last request is answered.
func TestDelayedRequestsNeedNoFurtherRequest(t *testing.T) {
	obstacles := map[string]func(g *group, follower, leader *member){
		"the leader is unknown": func(g *group, follower, _ *member) {
			time.Sleep(3 * time.Second) // of virtual time
			if _, _, known := follower.Leader(); known {
				g.t.Fatal("the follower still knows its leader")
			}
		},
		"a resend fails": func(g *group, follower, leader *member) {
			g.failSends(follower, leader, true)
			follower.Linked(leader.node, true)
		},
	}
	for name, obstruct := range obstacles {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newGroup(t, 3)
				g.converged("l")
				leader := g.leader()
				follower := g.others(leader)[0]
				submit := func(words ...string) slot {
					defer synctest.Wait()
					return follower.submit(replication.Change, words...)
				}
				leader.transport.Disconnect(follower.transport.LocalAddr())
				inFlight := submit("PUSH", "l", "v")
				obstruct(g, follower, leader)
				noOp := submit("TIMED", "empty") // dequeued, and later answered without a batch
				last := submit("PUSH", "l", "v") // still in the queue
				g.failSends(follower, leader, false)
				g.connect()
				inFlight.want(t, ":1\r\n")
				noOp.want(t, "*-1\r\n")
				last.want(t, ":2\r\n")
			})
		})
	}
}

// failSends makes Options.Send fail in one direction, without notifying either node.
func (g *group) failSends(from, to *member, fail bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cut[[2]uint64{from.node, to.node}] = fail
}
