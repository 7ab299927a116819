package fitness

import (
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
)

// cost counts the reasons against a node as a leader, the most serious first.
type cost [7]uint64

const (
	brokenLinks = iota
	slowDisk
	tieBreak // if no node reaches all others, the leaders must agree on whom they serve
	lowDisk
	flappingLinks
	slowLinks
	probations
)

func (a *Assessment) addCosts(now time.Time) {
	for p, l := range a.Links {
		if l.responsive && a.Nodes[p.A].Disk != Stalled && a.Nodes[p.B].Disk != Stalled {
			a.update(p.A, func(n *Node) { n.servable = true })
			a.update(p.B, func(n *Node) { n.servable = true })
		}
		if l.Condition != Healthy && l.Condition != Down {
			a.update(p.A, func(n *Node) { n.faultyLinks++ })
			a.update(p.B, func(n *Node) { n.faultyLinks++ })
		}
	}
	for p, l := range a.Links {
		unjudged := l.Condition == Recovering && !l.responsive && a.Nodes[p.A].servable && a.Nodes[p.B].servable
		if unjudged {
			a.update(p.A, func(n *Node) { n.unjudged = true })
			a.update(p.B, func(n *Node) { n.unjudged = true })
		}
		if unjudged || now.Before(l.blamesBoth) {
			a.update(p.A, func(n *Node) { n.cost[probations]++ })
			a.update(p.B, func(n *Node) { n.cost[probations]++ })
		}
		if now.Sub(l.degraded) < attributeAfter {
			l.Condition = Recovering
		}
		if l.Condition != Healthy {
			a.update(p.A, func(n *Node) { n.addLink(l.Condition, a.Nodes[p.B]) })
			a.update(p.B, func(n *Node) { n.addLink(l.Condition, a.Nodes[p.A]) })
		}
	}
	for id, n := range a.Nodes {
		switch n.Disk {
		case Slow:
			n.cost[slowDisk]++
		case Recovering:
			n.cost[probations]++
		}
		if n.Low {
			n.cost[lowDisk]++
		}
		if n.cost[brokenLinks] > 0 {
			n.cost[tieBreak] = id
		}
		if broken.Is(broken.NoProbation) {
			n.cost[probations], n.cost[flappingLinks] = 0, 0
		}
		a.Nodes[id] = n
	}
}

func (a *Assessment) update(id uint64, change func(*Node)) {
	n := a.Nodes[id]
	change(&n)
	a.Nodes[id] = n
}

// addLink counts a faulty link. Unless it is broken, the fault is attributed to the end that has more.
func (n *Node) addLink(c Condition, peer Node) {
	switch {
	case !peer.servable:
	case c == Broken || c == Down:
		n.cost[brokenLinks]++
	case n.faultyLinks < peer.faultyLinks:
	case c == Flapping:
		n.cost[flappingLinks]++
	case c == Slow:
		n.cost[slowLinks]++
	default:
		n.cost[probations]++
	}
}

func (n Node) writes() bool { return n.Disk != Stalled && !n.Full }

// hasQuorum reports whether a node reaches a majority of the voters that count, itself included.
func (a Assessment) hasQuorum(id uint64, voters []uint64, counts func(uint64) bool) bool {
	n := 0
	for _, v := range voters {
		if counts(v) && (v == id || a.Links[PairOf(id, v)].Up()) {
			n++
		}
	}
	return counts(id) && n > len(voters)/2
}

// CommitsWithout reports whether a group with these voters could commit while some nodes are down.
func (a Assessment) CommitsWithout(voters []uint64, down ...uint64) bool {
	counts := func(v uint64) bool { return a.Nodes[v].writes() && !slices.Contains(down, v) }
	return slices.ContainsFunc(voters, func(v uint64) bool { return a.hasQuorum(v, voters, counts) })
}

// Sidelined reports whether a node cannot commit in a group, while other voters can without it.
func (a Assessment) Sidelined(id uint64, voters []uint64) bool {
	if a.hasQuorum(id, voters, func(v uint64) bool { return a.Nodes[v].Disk != Stalled }) {
		return false
	}
	unusable := []uint64{id}
	for _, v := range voters {
		n, other := a.Nodes[id], a.Nodes[v]
		if n.Disk == Stalled && (other.resuming || slowFactor*max(other.Latency, other.Pending) > n.Pending) {
			unusable = append(unusable, v) // its disk is no better
		}
	}
	return a.CommitsWithout(voters, unusable...)
}

// Best returns the candidates that are most fit to lead, in their order.
func (a Assessment) Best(candidates []uint64) (best []uint64) {
	var lowest cost
	for _, id := range candidates {
		n := a.Nodes[id]
		switch order := slices.Compare(n.cost[:], lowest[:]); {
		case !n.writes():
		case best == nil || order < 0:
			best, lowest = []uint64{id}, n.cost
		case order == 0:
			best = append(best, id)
		}
	}
	return best
}

// Successors returns the candidates to which a leader should transfer its leadership, if any.
func (a Assessment) Successors(leader uint64, candidates []uint64) []uint64 {
	own := a.Nodes[leader]
	return slices.DeleteFunc(a.Best(candidates), func(id uint64) bool {
		switch n := a.Nodes[id]; {
		case slices.Compare(n.cost[:probations], own.cost[:probations]) >= 0:
			return true
		case n.cost[brokenLinks] < own.cost[brokenLinks], n.cost[tieBreak] < own.cost[tieBreak]:
			return n.unjudged
		case n.cost[slowDisk] < own.cost[slowDisk]:
			return 2*n.Latency > own.Latency
		default: // a leader's own traffic may slow its links, so leadership must not circle
			return n.cost != cost{}
		}
	})
}

// Sound reports whether a node has had no fault for a while. Only such a node receives leadership
// that need not move. Slow links are ignored, because they are permanent between regions.
func (a Assessment) Sound(id uint64) bool {
	n := a.Nodes[id]
	n.cost[slowLinks] = 0
	return n.writes() && n.cost == cost{}
}

// PreferredTo returns the voters that should win an election rather than a node that is on probation,
// has a slow disk or has a flapping link. It returns none while only others reach one of the voters:
// the link to a leader that has just failed briefly counts against the first node that notices.
func (a Assessment) PreferredTo(id uint64, voters []uint64) []uint64 {
	c := a.Nodes[id].cost
	lost := func(v uint64) bool { return v != id && a.Nodes[v].servable && !a.Links[PairOf(id, v)].responsive }
	if c[probations]+c[slowDisk]+c[flappingLinks] == 0 || slices.ContainsFunc(voters, lost) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(voters), func(v uint64) bool { return !a.Sound(v) })
}

// Faulty reports whether a node has a fault now, while other nodes could do its work.
func (a Assessment) Faulty(id uint64) bool {
	if a.Sound(id) {
		return false
	}
	all := slices.Collect(maps.Keys(a.Nodes))
	return a.Sidelined(id, all) || len(a.Successors(id, all)) > 0
}

// Obstacle returns the most serious reason against a node as a leader, as in "has a slow disk", or "".
func (a Assessment) Obstacle(id uint64) string {
	n := a.Nodes[id]
	switch {
	case n.Disk == Stalled:
		return "has a stalled disk"
	case n.Full || n.Low:
		return "has a full disk"
	}
	texts := [...]string{
		brokenLinks: "cannot reach every node", slowDisk: "has a slow disk", flappingLinks: "has a flapping link",
		slowLinks: "has a slow link", probations: "has recently had a disk or network fault",
	}
	if i := slices.IndexFunc(n.cost[:], func(count uint64) bool { return count > 0 }); i >= 0 {
		return texts[i]
	}
	return ""
}
