package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/cluster/fitness"
)

// Without describes the impact of stopping or removing a node.
type Without struct {
	// Restart is why writes would stop while the node is down. Remove is why the node cannot be removed from the cluster now. Each is
	// empty if the operation is safe.
	Restart string `json:"writes_stop"`
	Remove  string `json:"removal_refused"`
	// Stopped is true if writes have already stopped. Restart then gives the reason, unless the node
	// has a stalled disk.
	Stopped bool `json:"writes_stopped"`
}

// Without returns the impact of stopping or removing the node with the given ID. Another node counts toward the remaining quorum if it
// is up, can write to its log, is nearly caught up, and has stable links to enough of the others.
func (r *Report) Without(id string) (w Without) {
	if r.Standalone {
		return Without{Restart: "a standalone node has no failover", Remove: "it is a standalone node"}
	}
	down := r.stateOf(id) == "down" && !r.HasBrokenLink(id)
	w.Restart = r.writeObstacle()
	w.Stopped = w.Restart != ""
	if w.Stopped && r.quorumLoss() == "" {
		w.Restart += "; free up disk space first"
	}
	for _, g := range r.quorums() {
		voters := r.voters(g)
		if !slices.Contains(voters, id) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return v == id })
		if ok, problems := r.hasQuorum(g, voters, others); w.Restart == "" && !ok {
			w.Restart = reason(problems, len(voters))
		}
		stay := slices.DeleteFunc(others, func(v string) bool { return r.stateOf(v) == "leaving" })
		if ok, problems := r.hasQuorum(g, stay, stay); w.Remove == "" && !down && !ok {
			w.Remove = "without " + r.Addr(id) + " there is no quorum: " + reason(problems, len(voters))
			if len(stay) == 0 {
				w.Remove = r.lastVoter(g, id)
			}
		}
	}
	if n := r.node(id); n != nil && n.stalled() {
		w.Restart = "" // no quorum includes it now, and a restart may be the remedy
	}
	return w
}

// lastVoter returns why the only voter of a group cannot be removed.
func (r *Report) lastVoter(g *Leader, id string) string {
	othersStay := slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.ID != id && n.State != "leaving" })
	if g.Everywhere || g == &r.Meta || !othersStay {
		return "it is the last node of the cluster"
	}
	if g.Moves != nil {
		return fmt.Sprintf("it has the only complete replica of partition %d; retry when that has moved", g.Partition)
	}
	return fmt.Sprintf("it has the only replica of partition %d; move that with millrace cluster place, and retry when it has moved", g.Partition)
}

// hasQuorum reports whether a group with these voters could commit reliably with only the remaining
// ones. It also returns their problems.
func (r *Report) hasQuorum(g *Leader, voters, remaining []string) (ok bool, problems []problem) {
	var usable []string
	for _, id := range remaining {
		if p := r.problemOf(g, id); p.why != "" && p.why != unreachable {
			problems = append(problems, p)
		} else {
			usable = append(usable, id)
		}
	}
	ok, links := r.commits(voters, usable, fitness.Broken, fitness.Flapping)
	if !ok {
		return false, append(problems, links...) // known faults explain more than failed tests
	}
	var tested []string
	for _, id := range usable {
		if r.node(id).doubted {
			problems = append(problems, problem{r.Addr(id), "has not completed a test write", "wait for it"})
		} else {
			tested = append(tested, id)
		}
	}
	ok, links = r.commits(voters, tested, fitness.Broken, fitness.Flapping, unresponsive)
	return ok, append(problems, links...)
}

// Refusal returns a sentence, with a trailing space, that reports that clients cannot write. It returns "" if they can.
func (r *Report) Refusal() string {
	i := slices.IndexFunc(r.Findings, func(i Finding) bool { return i.Bad && (i.Kind == Leaderless || i.Kind == Refuses) })
	if i < 0 {
		return ""
	}
	return r.Findings[i].About + " " + r.Findings[i].Says + ". "
}

// NoneWrites reports whether all nodes refuse writes.
func (r *Report) NoneWrites() bool {
	return slices.ContainsFunc(r.findingsOf(Refuses), func(i Finding) bool { return i.Bad && i.About == noClient })
}

// Restart describes which nodes can safely be restarted now, and why the others cannot. If writes are refused, the text starts with
// that.
func (r *Report) Restart() string {
	refusal, leaderless := r.Refusal(), len(r.findingsOf(Leaderless)) > 0
	if r.Standalone {
		return refusal + "A standalone node has no failover: it is unavailable while it restarts."
	}
	can, up, why := r.spareNodes()
	switch stopped := r.writeObstacle(); {
	case stopped != "":
		return refusal + "Do not restart any running node: " + stopped + "."
	case leaderless:
		return refusal + "Do not restart any node until a leader is elected."
	case len(can) == up:
		return refusal + "Any node can be restarted now, one at a time."
	case len(can) == 0:
		return refusal + "Restarting any node now would stop writes: " + why + "."
	case len(can) == 1:
		return refusal + "Only " + can[0] + " can be restarted now: " + why + "."
	}
	return refusal + "Only " + display.And(can) + " can be restarted now, one at a time: " + why + "."
}

// Spare describes which nodes of a cluster can fail without stopping writes.
func (r *Report) Spare() string {
	can, up, _ := r.spareNodes()
	switch {
	case r.quorumLoss() != "":
		return "quorum lost"
	case r.writeObstacle() != "":
		return "too few nodes have disk space"
	case len(can) == up:
		return "tolerates the failure of any one node"
	case len(can) == 0:
		return "cannot tolerate a node failure"
	}
	return "tolerates only the failure of " + strings.Join(can, " or ")
}

// spareNodes returns the addresses of the nodes that can fail without stopping writes, the number of nodes that are up, and why the
// other nodes are needed.
func (r *Report) spareNodes() (can []string, up int, why string) {
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if r.isDead(n) {
			continue
		}
		up++
		if w := r.Without(n.ID); w.Restart == "" {
			can = append(can, n.Addr)
		} else if why == "" {
			why = w.Restart
		}
	}
	return can, up, why
}

// quorumLoss describes why too few nodes are left for a quorum. It returns "" if there is one. Nodes
// with full disks count: they vote, and need only free space, never a recovery.
func (r *Report) quorumLoss() string { return r.shortage(r.isLost) }

// writeObstacle describes why too few nodes can store writes. It returns "" if enough can.
func (r *Report) writeObstacle() string { return r.shortage(r.cannotStore) }

func (r *Report) isLost(n *Node) bool { return r.isDead(n) || n.stalled() }

func (r *Report) cannotStore(n *Node) bool { return r.isLost(n) || n.Refuses }

// shortage describes why a Raft group cannot commit without the excluded nodes, or returns "".
func (r *Report) shortage(excluded func(*Node) bool) string {
	for _, g := range r.quorums() {
		voters := r.voters(g)
		usable, gone := r.available(voters, excluded)
		if ok, links := r.commits(voters, usable, fitness.Broken); len(voters) > 0 && !ok {
			return describeProblems(append(gone, links...))
		}
	}
	return ""
}

// reason explains why a node is needed for the quorum: it lists the other voters' problems and how to fix the first. If there are no
// problems, it says that the cluster has too few voters.
func reason(problems []problem, voters int) string {
	if len(problems) == 0 {
		return fmt.Sprintf("failover needs 3 voters, and there %s only %d", display.Plural(voters, "is", "are"), voters)
	}
	remedy := problems[0].remedy
	if slices.ContainsFunc(problems[1:], func(p problem) bool { return p.remedy == remedy }) {
		remedy = strings.Replace(remedy, " it", " them", 1)
	}
	return describeProblems(problems) + "; " + remedy + " first"
}

// describeProblems lists the nodes' problems, such as "b is down" or "b and c are down".
func describeProblems(problems []problem) string {
	var all []string
	for i, l := range problems {
		same := func(o problem) bool { return o.why == l.why }
		if slices.IndexFunc(problems, same) < i {
			continue // already listed with the first node that has this problem
		}
		var nodes []string
		for _, o := range problems {
			if same(o) {
				nodes = append(nodes, o.addr)
			}
		}
		slices.Sort(nodes)
		why := l.why
		if len(nodes) > 1 {
			why = strings.NewReplacer("is ", "are ", "has ", "have ", "its ", "their ").Replace(why)
		}
		all = append(all, display.And(nodes)+" "+why)
	}
	return strings.Join(all, ", ")
}

// problem is what currently prevents a node from storing writes, and how to fix it.
type problem struct{ addr, why, remedy string }

// quorums returns the Raft groups: one for each partition, and the meta group.
func (r *Report) quorums() (all []*Leader) {
	for i := range r.Leaders {
		if l := &r.Leaders[i]; !r.isNew(l) {
			all = append(all, l)
		}
	}
	if len(r.Meta.Voters) > 0 {
		all = append(all, &r.Meta)
	}
	return all
}

// voters returns the nodes that count toward the quorum. While they are unknown, all joined nodes count.
func (r *Report) voters(g *Leader) (ids []string) {
	if len(g.Voters) > 0 {
		return g.Voters
	}
	for i := range r.Nodes {
		if r.Nodes[i].State != "joining" {
			ids = append(ids, r.Nodes[i].ID)
		}
	}
	return ids
}

// problemsOf returns the problems of the nodes that cannot currently store a Raft group's writes.
func (r *Report) problemsOf(g *Leader, ids []string) (problems []problem) {
	for _, id := range ids {
		if l := r.problemOf(g, id); l.why != "" {
			problems = append(problems, l)
		}
	}
	return problems
}

// available returns the nodes that are not excluded, and the problems of the others.
func (r *Report) available(ids []string, excluded func(*Node) bool) (usable []string, gone []problem) {
	for _, id := range ids {
		if n := r.node(id); n == nil || excluded(n) {
			gone = append(gone, r.problemOf(&Leader{}, id))
		} else {
			usable = append(usable, id)
		}
	}
	return usable, gone
}

// Lacks returns why a node cannot currently store a Raft group's writes or lead the group, or "" if it can.
func (r *Report) Lacks(g *Leader, id string) string { return r.problemOf(g, id).why }

func (r *Report) problemOf(g *Leader, id string) problem {
	n := r.node(id)
	if n == nil {
		return problem{id, "is not in the cluster", "check the cluster's members"}
	}
	behind, known := g.Behind[id]
	switch {
	case r.isDead(n):
		return problem{n.Addr, "is down", "start or remove it"}
	case n.stalled():
		return problem{n.Addr, "has a stalled disk", "repair or remove it"}
	case n.State == "down":
		return problem{n.Addr, unreachable, "repair the network"}
	case n.State == "joining":
		return problem{n.Addr, "is still joining", "wait for it"}
	case n.Refuses:
		return problem{n.Addr, "has no disk space for its log", "free up disk space"}
	case n.Writes.State == WritesNoDisk: // also reported by versions that take no part in the assessment
		return problem{n.Addr, "cannot write to its log", "check the disk"}
	case !known:
		return problem{n.Addr, "has an unknown replication lag", "wait for it"}
	case behind > maxLag:
		return problem{n.Addr, "is " + display.Number(int64(behind)) + " log entries behind", "wait for it"}
	}
	return problem{}
}

// unreachable is the problem of a node that may still form a quorum with nodes other than the queried one.
const unreachable = "is unreachable from this node"

// maxLag is how many log entries a replica may lag and still count as caught up.
const maxLag = 10_000

// node returns the node with the given ID, or nil.
func (r *Report) node(id string) *Node {
	at := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.ID == id })
	if at < 0 {
		return nil
	}
	return &r.Nodes[at]
}

// Addr returns a node's address, or its ID if the node is not in the report.
func (r *Report) Addr(id string) string {
	if n := r.node(id); n != nil {
		return n.Addr
	}
	return id
}

func (r *Report) stateOf(id string) string {
	if n := r.node(id); n != nil {
		return n.State
	}
	return ""
}
