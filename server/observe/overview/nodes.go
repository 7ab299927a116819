package overview

import (
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// noClient starts the warnings that affect all clients, such as "No client can write".
const noClient = "No client"

func (r *Report) checkLeaders() {
	var without []int
	needed := 0
	for _, l := range r.Leaders {
		if r.isNew(&l) {
			continue
		}
		needed++
		if l.Node == "" {
			without = append(without, l.Partition)
		}
	}
	var wait []*Node
	for i := range r.Nodes {
		if r.Nodes[i].Writes.State == WritesNoLeader {
			wait = append(wait, &r.Nodes[i])
		}
	}
	i := Finding{More: "A quorum (a majority of the nodes) must be up."}
	if voters := r.lostVoters(); voters != "" {
		i.More = voters
	}
	switch {
	case len(without) == 0:
		return
	case len(r.Nodes) > 0 && r.HasBrokenLink(r.Nodes[0].ID) && r.quorumLoss() == "":
		i.About, i.More = r.about(&r.Nodes[0]), "Use another node."
		i.Says = "cannot reach the " + display.Plural(len(without), "leader of partition ", "leaders of partitions ") + display.List(without)
	case len(without) == needed:
		i.About, i.Says = noClient, "can write"+r.since(wait)+": no partition has a leader"
	default:
		i.About = display.Plural(len(without), "Partition", "Partitions") + " " + display.List(without)
		i.Says = display.Plural(len(without), "has", "have") + " no leader: commands on " + display.Plural(len(without), "its", "their") + " keys are blocked" + r.since(wait)
	}
	r.add(i)
}

// lostVoters names the voters that a quorum lacks, unless all nodes are voters. Otherwise it returns "".
func (r *Report) lostVoters() string {
	for _, g := range r.quorums() {
		if usable, gone := r.available(g.Voters, r.cannotStore); len(gone) > 0 && len(gone) >= len(usable) && len(g.Voters) < len(r.Nodes) {
			return fmt.Sprintf("A quorum needs %d of the %d voters, but %s.", len(g.Voters)/2+1, len(g.Voters), describeProblems(gone))
		}
	}
	return ""
}

// checkWrites reports why clients cannot write, and on which nodes. A leaderless partition is reported once, not per node.
func (r *Report) checkWrites() {
	var reasons []Writes // deduplicated
	on := make(map[Writes][]*Node)
	var refuse []*Node
	up, full := 0, false
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if !r.isDead(n) {
			up++
		}
		w := n.Writes
		w.ToFree = 0 // nodes with the same reason share a finding
		if !w.Refused() || w.State == WritesNoLeader || w.State == WritesStandby {
			continue
		}
		refuse = append(refuse, n)
		full = full || w.State == WritesNoDisk
		if at := slices.IndexFunc(reasons, func(o Writes) bool { return o.State == WritesWait && w.State == WritesWait }); at >= 0 {
			w = reasons[at] // the wait times differ slightly between nodes
		}
		if on[w] == nil {
			reasons = append(reasons, w)
		}
		on[w] = append(on[w], n)
	}
	for _, w := range reasons {
		i := Finding{Bad: w.Alarms(), About: "Clients", Says: "cannot write on " + addrs(on[w]) + r.since(on[w]) + ": " + w.Why, More: w.Do + "."}
		switch {
		case w.State == WritesFewDisks && full:
			continue // omit this warning: the full disks that cause it have their own
		case w == WritesOf(&Facts{PeerNoMemory: true}) && on[WritesOf(&Facts{NoMemory: true})] != nil:
			continue // likewise
		case len(on[w]) == up:
			i.About, i.Says = noClient, "can write"+r.since(refuse)+": "+w.Why
		case len(refuse) == up && r.hasWritablePartition(on):
			i.Says = "cannot write to some partitions" + r.since(refuse) + ": " + w.Why + " on " + addrs(on[w])
		case len(refuse) == up:
			i.About, i.Says = noClient, "can write"+r.since(refuse)+": "+w.Why+" on "+addrs(on[w])
		}
		r.add(i)
	}
}

// hasWritablePartition reports whether a partition's replicas refuse only the writes to partitions on other nodes.
func (r *Report) hasWritablePartition(on map[Writes][]*Node) bool {
	return slices.ContainsFunc(r.Leaders, func(l Leader) bool {
		countWith := func(f Facts, ids []string) (count int) {
			for _, n := range on[WritesOf(&f)] {
				if slices.Contains(ids, n.ID) {
					count++
				}
			}
			return count
		}
		replicas := slices.Concat(l.Voters, l.Learners)
		hasDisks := countWith(Facts{FewDisks: []int{0}}, l.Voters) > len(l.Voters)/2 // the status does not name the partition
		hasMemory := countWith(Facts{PeerNoMemory: true}, replicas) == len(replicas)
		return l.Slots != "" && (hasDisks || hasMemory)
	})
}

// since returns the time since which all the nodes have refused writes, such as " since 10:31". It returns "" if any node does not
// report the time.
func (r *Report) since(nodes []*Node) string {
	var last time.Time
	for _, n := range nodes {
		if n.RefusedSince.IsZero() {
			return ""
		}
		if n.RefusedSince.After(last) {
			last = n.RefusedSince
		}
	}
	if last.IsZero() {
		return ""
	}
	return " since " + display.Clock(last, r.At)
}

func (r *Report) about(n *Node) string {
	if r.Standalone {
		return "The node"
	}
	return "Node " + n.Addr
}

// certificateWarning is how long before its expiry a certificate causes a warning.
const certificateWarning = 14 * 24 * time.Hour

// maxPacksBehind is how many seconds cold entries may wait to be written before they cause a warning.
const maxPacksBehind = 10

// runsOtherVersion reports whether a node's version is known, and differs from the queried node's, which
// counts as the newest.
func (r *Report) runsOtherVersion(n Node) bool {
	return n.Version != "" && n.Version != r.Nodes[0].Version
}

func (r *Report) checkDown(n *Node) Finding {
	says, more := "is down", "Start it, or remove it if it is permanently lost."
	if !n.Since.IsZero() {
		says = "has been down since " + display.Clock(n.Since, r.At)
	}
	if n.Leaving {
		says += ", and its removal is not finished"
	}
	if r.isDead(n) && r.writeObstacle() != "" {
		more = "Start it." // removing a node needs a quorum
	}
	return when(r.isDead(n), says, more)
}

// addrs lists the addresses of nodes.
func addrs(nodes []*Node) string {
	words := make([]string, len(nodes))
	for i, n := range nodes {
		words[i] = n.Addr
	}
	return display.And(words)
}
