package overview_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// member is a node of a random cluster: its state, whether its disk is full, and how far it is
// behind.
type member struct {
	id, state string
	full      bool
	behind    uint64
}

func (m member) fit() bool {
	return (m.state == "up" || m.state == "leaving") && !m.full && m.behind <= 10_000
}

// clusterOf returns a report in which all the nodes are voters of one partition and of the meta group.
func clusterOf(members ...member) *overview.Report {
	l := overview.Leader{Behind: map[string]uint64{}}
	r := &overview.Report{At: noon, InAll: 1}
	for _, m := range members {
		r.Nodes = append(r.Nodes, overview.Node{ID: m.id, Addr: m.id + ":1", State: m.state, DiskStatus: stats.DiskStatus{Refuses: m.full}})
		if m.state != "joining" {
			l.Voters = append(l.Voters, m.id)
		}
		if m.state != "down" {
			l.Behind[m.id] = m.behind
		}
	}
	r.Leaders, r.Meta = []overview.Leader{l}, l
	return r
}

func up(ids string) (all []member) {
	for _, id := range strings.Fields(ids) {
		all = append(all, member{id: id, state: "up"})
	}
	return all
}

func TestWithout(t *testing.T) {
	down, joining := member{id: "c", state: "down"}, member{id: "c", state: "joining"}
	full, late := member{id: "c", state: "up", full: true}, member{id: "c", state: "up", behind: 20_000}
	for _, row := range []struct {
		name            string
		members         []member
		without         string
		restart, remove string // substrings of the reasons; empty if the operation is safe
	}{
		{"all are up", up("a b c"), "a", "", ""},
		{"one is down", append(up("a b"), down), "b", "c:1 is down; start or remove it first", "without b:1 there is no quorum: c:1 is down"},
		{"the node that is down", append(up("a b"), down), "c", "", ""},
		{"one has a full disk", append(up("a b"), full), "a", "c:1 has no disk space for its log; free up disk space first", "c:1 has no disk space"},
		{"two have a full disk", append(up("a"), full, member{id: "b", state: "up", full: true}), "a", "their log; free up disk space first", "no disk space"},
		{"the node with a full disk", append(up("a b"), full), "c", "", ""},
		{"one is far behind", append(up("a b"), late), "a", "c:1 is 20,000 log entries behind", "log entries behind"},
		{"one joins", append(up("a b"), joining), "a", "there are only 2", ""},
		{"two nodes", up("a b"), "a", "failover needs 3 voters, and there are only 2", ""},
		{"one node", up("a"), "a", "there is only 1", "it is the last node of the cluster"},
		{"one of five is down", append(up("a b d e"), down), "a", "", ""},
		{"two of five are down", append(up("a d e"), down, member{id: "b", state: "down"}), "a", "start or remove them first", "b:1 and c:1 are down"},
		{"two are down", append(up("a"), down, member{id: "b", state: "down"}), "a", "b:1 and c:1 are down", "b:1 and c:1 are down"},
		{"the others leave", append(up("a b"), member{id: "c", state: "leaving"}), "b", "", ""},
		{"all others leave", []member{{id: "a", state: "up"}, {id: "b", state: "leaving"}}, "a", "there are only 2", "it is the last node"},
	} {
		got := clusterOf(row.members...).Without(row.without)
		if !strings.Contains(got.Restart, row.restart) || (got.Restart == "") != (row.restart == "") {
			t.Errorf("%s: the restart of %s: %q, want %q", row.name, row.without, got.Restart, row.restart)
		}
		if stopped := row.name == "two are down" || row.name == "two have a full disk"; got.Stopped != stopped {
			t.Errorf("%s: writes have stopped: %v", row.name, got.Stopped)
		}
		if !strings.Contains(got.Remove, row.remove) || (got.Remove == "") != (row.remove == "") {
			t.Errorf("%s: the removal of %s: %q, want %q", row.name, row.without, got.Remove, row.remove)
		}
	}
}

// In random writable clusters, no allowed restart or removal loses the quorum.
func TestNoAllowedChangeCostsTheMajority(t *testing.T) {
	majority := func(members []member) bool {
		votes, fit := 0, 0
		for _, m := range members {
			if m.state != "joining" {
				votes++
				if m.fit() {
					fit++
				}
			}
		}
		return fit > votes/2
	}
	rng := rand.New(rand.NewPCG(1, 0))
	allowed, refused := 0, 0
	for range 20_000 {
		var all []member
		for i := range 1 + rng.IntN(7) {
			m := member{id: string(rune('a' + i)), state: []string{"up", "up", "up", "down", "joining"}[rng.IntN(5)], full: rng.IntN(6) == 0, behind: uint64(rng.IntN(5)) * 4000}
			all = append(all, m)
		}
		if !majority(all) {
			continue
		}
		for i, m := range all {
			if m.state == "joining" {
				continue
			}
			w := clusterOf(all...).Without(m.id)
			gone := slices.Clone(all)
			gone[i].state = "down"
			if goesOn := majority(gone); goesOn != (w.Restart == "") {
				t.Fatalf("the restart of %s: %q, but writes go on: %v, in %+v", m.id, w.Restart, goesOn, all)
			}
			if w.Remove != "" {
				refused++
				continue
			}
			allowed++
			if !majority(slices.Delete(gone, i, i+1)) {
				t.Fatalf("the removal of %s is allowed in %+v", m.id, all)
			}
		}
	}
	if allowed == 0 || refused == 0 {
		t.Errorf("%d removals allowed, %d refused", allowed, refused)
	}
}

func TestRestart(t *testing.T) {
	type shop = *overview.Report
	noLeader := func(r shop) { r.Leaders[0].Node, r.Leaders[1].Node = "", "" }
	for _, row := range []struct {
		name  string
		state func(shop)
		says  string
	}{
		{"alone", func(r shop) { r.Standalone, r.Nodes = true, r.Nodes[:1] }, "A standalone node has no failover: it is unavailable while it restarts."},
		{"alone, with a full disk", func(r shop) { r.Standalone, r.Nodes = true, r.Nodes[:1]; refuse(r, overview.Facts{DiskFull: true}, 0) }, "No client can write: the disk is full. A standalone node has no failover: it is unavailable while it restarts."},
		{"all are up", func(shop) {}, "Any node can be restarted now, one at a time."},
		{"one is down", func(r shop) { down(r, 1) }, "Restarting any node now would stop writes: b:1 is down; start or remove it first."},
		{"two are down", func(r shop) { down(r, 1); down(r, 2); noLeader(r) }, "No client can write: no partition has a leader. Do not restart any running node: b:1 and c:1 are down."},
		{"two are down, and the third has not noticed yet", func(r shop) { down(r, 1); down(r, 2) }, "Do not restart any running node: b:1 and c:1 are down."},
		{"an election", noLeader, "No client can write: no partition has a leader. Do not restart any node until a leader is elected."},
		{"one has a full disk", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 2) }, "Clients cannot write on c:1: the disk is full. Only c:1 can be restarted now: c:1 has no disk space for its log; free up disk space first."},
		{"two have a full disk", func(r shop) {
			refuse(r, overview.Facts{DiskFull: true}, 1, 2)
			refuse(r, overview.Facts{FewDisks: []int{0}}, 0)
		}, "No client can write: the disk is full on b:1 and c:1. Do not restart any running node: b:1 and c:1 have no disk space for their log."},
		{"unknown voters", func(r shop) { r.Meta.Voters, r.Leaders[0].Voters, r.Leaders[1].Voters = nil, nil, nil }, "Any node can be restarted now, one at a time."},
	} {
		if got := newShop(row.state).Restart(); got != row.says {
			t.Errorf("%s: %q, want %q", row.name, got, row.says)
		}
	}
}
