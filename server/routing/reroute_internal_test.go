package routing

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
)

// noting is a partition that only keeps what it is given.
type noting struct {
	nowhere
	got []*replication.Request
}

func (n *noting) Submit(reqs []*replication.Request) { n.got = append(n.got, reqs...) }

// The first request finds its slot gone, and the second comes before the router knows where it is. The router learns that it has all
// requests back by the outcome of one of its own. A guest's may be returned, too.
func TestRequestsKeepTheirOrderWhenSlotsMove(t *testing.T) {
	source, target := new(noting), new(noting)
	routes := []Route{{ID: 0, Assignment: hashslot.Assignment{Range: hashslot.All}, To: source}}
	r := newSlotRouter(Options{Routes: func() []Route { return slices.Clone(routes) }, Flush: func() {}})
	r.reroute()
	set(t, r, "k", "first")
	r.Returned(source.got[0])
	set(t, r, "k", "second")
	routes = []Route{{ID: 1, Assignment: hashslot.Assignment{Range: hashslot.All, Version: 1}, To: target}}
	r.reroute()
	if len(target.got) > 0 || len(source.got) != 2 {
		t.Fatalf("before the source is drained it has got %d requests, and the target %d", len(source.got), len(target.got))
	}
	r.Returned(source.got[1])
	r.reroute()
	if got := target.values(); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("the target has got %q", got)
	}
}

func TestOnlySlotsInTransitWaitForTheTarget(t *testing.T) {
	const stays, moves = "b", "a" // in slots 3300 and 15495
	low, high := hashslot.InitialRange(0, 2), hashslot.InitialRange(1, 2)
	source, target := new(noting), new(noting)
	routes := []Route{{ID: 0, Assignment: hashslot.Assignment{Range: hashslot.All}, To: source}}
	r := newSlotRouter(Options{
		Routes: func() []Route { return slices.Clone(routes) },
		Moving: func() []hashslot.Range { return []hashslot.Range{high} },
		Flush:  func() {},
	})
	r.reroute()
	set(t, r, moves, "returned")
	routes[0].Assignment = hashslot.Assignment{Range: low, Version: 1}
	r.reroute()
	set(t, r, moves, "held")
	set(t, r, stays, "held")
	for _, q := range source.got {
		r.Returned(q)
	}
	source.got = nil
	r.reroute()
	set(t, r, moves, "later")
	set(t, r, stays, "later")
	r.reroute()
	if got := source.values(); !slices.Equal(got, []string{"held", "later"}) || r.table.Load().stable() {
		t.Errorf("before the import, the source received %q, and the table is stable: %t", got, r.table.Load().stable())
	}
	waited := r.InTransit()
	routes = append(routes, Route{ID: 1, Assignment: hashslot.Assignment{Range: high, Version: 1}, To: target})
	r.reroute()
	if waited == 0 || r.InTransit() != 0 {
		t.Errorf("in transit for %s before the import, and %s after it", waited, r.InTransit())
	}
	if got := target.values(); !slices.Equal(got, []string{"returned", "held", "later"}) || !r.table.Load().stable() {
		t.Errorf("after the import, the target received %q, and the table is stable: %t", got, r.table.Load().stable())
	}
}

// A replica that was removed from its Raft group does not drain until its requests time out.
func TestRouterReportsARouteThatDoesNotDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		removed, remote := new(noting), new(noting)
		routes := []Route{{ID: 0, Assignment: hashslot.Assignment{Range: hashslot.All}, To: removed}}
		r := newSlotRouter(Options{Routes: func() []Route { return slices.Clone(routes) }, Flush: func() {}})
		r.reroute()
		set(t, r, "k", "unanswered")
		time.Sleep(time.Minute)
		routes[0].To = remote
		r.reroute()
		set(t, r, "k", "held")
		time.Sleep(6 * time.Second)
		if r.Rerouting() != 6*time.Second || r.InTransit() != 0 {
			t.Errorf("rerouting for %s, in transit for %s", r.Rerouting(), r.InTransit())
		}
		removed.got[1].To.Fill(replication.Uncertain, nil)
		r.reroute()
		time.Sleep(time.Second)
		if r.Rerouting() != 0 || len(remote.got) != 1 {
			t.Errorf("after the drain: rerouting for %s, %d requests submitted", r.Rerouting(), len(remote.got))
		}
	})
}

// A partition may be placed on other nodes before a joining node is a member. That node's replica never has a leader.
func TestUnusedRouteChangesWithoutItsPartition(t *testing.T) {
	leaderless, remote := new(noting), new(noting)
	routes := []Route{{ID: 0, Assignment: hashslot.Assignment{Range: hashslot.All}, To: leaderless}}
	r := newSlotRouter(Options{Routes: func() []Route { return slices.Clone(routes) }, Flush: func() {}})
	r.reroute()
	routes[0].To = remote
	r.reroute()
	set(t, r, "k", "first")
	if got := remote.values(); !slices.Equal(got, []string{"first"}) {
		t.Errorf("the new route has received %q", got)
	}
}

// A partition rejects writes during a flush or a swap, so a blocked command must not arrive there anew.
func TestBlockedRequestIsReroutedAfterAPause(t *testing.T) {
	source, target := new(noting), new(noting)
	routes := []Route{{ID: 0, Assignment: hashslot.Assignment{Range: hashslot.All}, To: source}}
	r := newSlotRouter(Options{Routes: func() []Route { return slices.Clone(routes) }, Flush: func() {}})
	r.reroute()
	submit(t, r, "BLPOP", "k", "0")
	blocked := source.got[0]
	r.Pause()
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	r.Drain(expired)
	source.got = nil

	r.Returned(blocked)
	routes = []Route{{ID: 1, Assignment: hashslot.Assignment{Range: hashslot.All, Version: 1}, To: target}}
	r.reroute()
	r.Returned(source.got[0])
	r.reroute()
	if got := target.values(); len(got) > 0 {
		t.Fatalf("during the pause, the target received %q", got)
	}
	r.Resume()
	if got := target.values(); !slices.Equal(got, []string{"0"}) {
		t.Errorf("after the pause, the target received %q", got)
	}
}

func set(t *testing.T, r *slotRouter, key, value string) {
	t.Helper()
	submit(t, r, "SET", key, value)
}

func submit(t *testing.T, r *slotRouter, name, key, value string) {
	t.Helper()
	q := &replication.Request{Args: [][]byte{[]byte(name), []byte(key), []byte(value)}, Keys: new(commands.Keys)}
	q.Op = commandstest.Table().Lookup(q.Args[0])
	if err := r.Route(q); err != nil {
		t.Fatal(err)
	}
	r.Submit([]*replication.Request{q})
}

// values returns the values of the SETs that the partition has received.
func (n *noting) values() (all []string) {
	for _, q := range n.got {
		all = append(all, string(q.Args[2]))
	}
	return all
}
