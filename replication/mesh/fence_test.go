package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
)

// copied returns the options for a second process of a node, at its own address. Its boot number differs from the first process's by
// later. The channel receives the error that terminates the process.
func (c *cluster) copied(id uint64, later int) (mesh.Options, <-chan *mesh.RefusedError) {
	c.t.Helper()
	boot := c.nodes[id].boot + uint64(later)
	o := c.options(10 + id)
	o.Self = changed(o.Self, func(i *mesh.Identity) { i.Node, i.Boot = id, boot })
	return o, ends(&o)
}

func ends(o *mesh.Options) <-chan *mesh.RefusedError {
	ended := make(chan *mesh.RefusedError, 1000)
	o.Copied = func(reason *mesh.RefusedError) { ended <- reason }
	return ended
}

func ended(t *testing.T, why <-chan *mesh.RefusedError) string {
	t.Helper()
	select {
	case r := <-why:
		return r.Reason
	case <-time.After(patience):
		t.Fatal("a second process of a node runs on")
	}
	return ""
}

// Two processes run as one node. The known one stays, and the other is told to exit. The rejected process and the rejecting node each
// log one line with both addresses.
func TestCopyOfARunningNodeIsTurnedAway(t *testing.T) {
	for name, later := range map[string]int{"copied while it ran": 1, "copied while it was down": 0, "an old copy": -1} {
		t.Run(name, func(t *testing.T) {
			both(t, func(t *testing.T, c *cluster) {
				c.linked(3, nil)
				original := c.nodes[1]
				o, why := c.copied(1, later)
				second := c.start(o, nil)
				second.SetPeers([]uint64{2, 3})
				reason := ended(t, why)
				for _, want := range []string{"process", "node 0000000000000001", original.addr, second.addr, "copy"} {
					if !strings.Contains(reason, want) {
						t.Errorf("no %q in the reason: %s", want, reason)
					}
				}
				waittest.Until(t, "both log it", func() bool {
					line := fmt.Sprintf("%q", "connection between nodes rejected")
					return strings.Contains(second.log.String(), line) && strings.Contains(c.nodes[2].log.String()+c.nodes[3].log.String(), reason)
				})
				for id := uint64(2); id <= 3; id++ {
					if !original.Linked(id) || !c.nodes[id].Linked(1) {
						t.Errorf("the original has lost its link with node %d:\n%s", id, c.nodes[id].log)
					}
					if second.Linked(id) {
						t.Errorf("the copy is linked with node %d", id)
					}
				}
				if n := strings.Count(c.nodes[2].log.String(), reason); n > 1 {
					t.Errorf("said %d times", n)
				}
			})
		})
	}
}

// A machine has died without closing its connections, and its node starts on another machine. The old process's
// links keep the new one out only until they go down.
func TestRestartElsewhereWaitsForDeadLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		network.Cut("node1", "node2")
		c.nodes[1].stop()
		o, why := c.copied(1, 1)
		began := time.Now()
		moved := c.start(o, nil)
		moved.SetPeers([]uint64{2})
		if e := moved.next(t); !e.up {
			t.Fatal("link went down")
		}
		if d := time.Since(began); d > 5*time.Second {
			t.Errorf("let in after %v", d)
		}
		if len(why) > 0 {
			t.Errorf("a restart is taken for a copy: %v", <-why)
		}
	})
}

// A restart at the same address is admitted at once: its response there proves that the previous process is gone.
func TestRestartInPlaceWaitsForNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		network.Cut("node1", "node2")
		c.nodes[1].stop()
		network.Heal("node1", "node2")
		o := c.options(1)
		why := ends(&o)
		began := time.Now()
		again := c.start(o, nil)
		again.SetPeers([]uint64{2})
		if e := again.next(t); !e.up {
			t.Fatal("link went down")
		}
		if d := time.Since(began); d > 100*time.Millisecond {
			t.Errorf("let in after %v", d)
		}
		if len(why) > 0 {
			t.Errorf("a restart is taken for a copy: %v", <-why)
		}
	})
}

// A process was unreachable for so long that another one replaced it. It is rejected when it comes back.
func TestProcessThatWasReplacedIsTurnedAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		first := c.options(1)
		why := ends(&first)
		c.start(first, nil).SetPeers([]uint64{2})
		c.start(c.options(2), nil).SetPeers([]uint64{1})
		original := c.nodes[1]
		original.next(t)
		network.Cut("node1", "node2")
		o, _ := c.copied(1, 1)
		second := c.start(o, nil)
		second.SetPeers([]uint64{2})
		if e := second.next(t); !e.up {
			t.Fatal("link went down")
		}
		network.Heal("node1", "node2")
		if reason := ended(t, why); !strings.Contains(reason, "a newer process") {
			t.Errorf("reason: %s", reason)
		}
		if !second.Linked(2) {
			t.Error("the one that is known has lost its link")
		}
	})
}

// The dialling side also rejects a process other than the known one.
func TestDiallingSideRefusesAnOldCopy(t *testing.T) {
	both(t, func(t *testing.T, c *cluster) {
		c.linked(2, nil)
		original := c.nodes[1]
		o, _ := c.copied(1, -1)
		second := c.start(o, nil)
		var refused *mesh.RefusedError
		_, _, err := c.nodes[2].CallAddr(context.Background(), second.addr, kindEcho, nil)
		if !errors.As(err, &refused) || !refused.Copied || refused.ByPeer || !strings.Contains(err.Error(), original.addr) {
			t.Errorf("got %v", err)
		}
	})
}

// A process can't be probed because its address is unreachable, but its link is alive. It remains the known process, and the other
// process waits until the link is down.
func TestProcessWithALinkKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		first := c.options(1)
		first.Self = changed(first.Self, func(i *mesh.Identity) { i.Addr = "nowhere" })
		original := c.start(first, nil)
		original.SetPeers([]uint64{2})
		c.start(c.options(2), nil)
		original.next(t)
		o, why := c.copied(1, 1)
		second := c.start(o, nil)
		second.SetPeers([]uint64{2})
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if second.Linked(2) || !original.Linked(2) || len(why) > 0 {
			t.Errorf("the second is linked: %v, the first: %v; ended: %d", second.Linked(2), original.Linked(2), len(why))
		}
		original.stop()
		if e := second.next(t); !e.up {
			t.Error("link went down")
		}
	})
}

// A node has restarted at its address, but a copy of it connects to another node first. That node probes the address, finds the
// restarted process, and admits it.
func TestCopyOvertakesARestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.start(c.options(1), nil).SetPeers([]uint64{2})
		c.start(c.options(2), nil) // this node dials no peer, so only the probe finds the restart
		c.nodes[1].next(t)
		network.Cut("node1", "node2")
		c.nodes[1].stop()
		network.Heal("node1", "node2")
		nextBoot() // so that a boot number one lower is still higher than the original
		in := c.options(1)
		endsRestart := ends(&in)
		restarted := c.start(in, nil)
		o, why := c.copied(1, -1)
		second := c.start(o, nil)
		second.SetPeers([]uint64{2})
		if reason := ended(t, why); !strings.Contains(reason, "a newer process") {
			t.Errorf("reason: %s", reason)
		}
		restarted.SetPeers([]uint64{2})
		if e := restarted.next(t); !e.up {
			t.Error("link went down")
		}
		if second.Linked(2) || len(endsRestart) > 0 {
			t.Errorf("the copy is linked: %v; the restart was told to end %d times", second.Linked(2), len(endsRestart))
		}
	})
}

// A copy requests admission, and both the copy and the original exit while node 2 is probing. The copy does not become the known
// process, so the original is admitted when it comes back.
func TestCopyThatIsGoneTakesNoPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		original := c.nodes[1]
		network.Delay("node1", "node2", 300*time.Millisecond) // delays the probe
		o, _ := c.copied(1, 1)
		second := c.start(o, nil)
		second.SetPeers([]uint64{2})
		time.Sleep(100 * time.Millisecond)
		second.stop()
		original.crashed = true
		network.Crash("node1")
		original.stop()
		time.Sleep(10 * time.Second)
		network.Delay("node1", "node2", 0)
		in := c.options(1)
		in.Self = changed(in.Self, func(i *mesh.Identity) { i.Boot = second.boot })
		why := ends(&in)
		restarted := c.start(in, nil)
		restarted.SetPeers([]uint64{2})
		select {
		case e := <-restarted.ups:
			if !e.up {
				t.Error("link went down")
			}
		case r := <-why:
			t.Errorf("the original was turned away: %s", r.Reason)
		}
	})
}
