package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// Vital is a tile on the overview page that shows one resource: writes, nodes, disk or memory. The four tiles always appear in that
// order.
type Vital struct {
	Name, Is string
	Harm     bool
	Share    string // percentage used; empty if unknown
	More     string
	Nodes    bool // the nodes page has details
}

// Vitals returns the tiles for writes, nodes, disk and memory.
func (r *Report) Vitals() []Vital {
	return []Vital{r.writes(), r.up(), r.disk(), r.memory()}
}

func (r *Report) writes() Vital {
	reported, slowest := 0, 0.0
	for _, n := range r.Nodes {
		if n.Writes.State != writesUnknown {
			reported++
		}
		slowest = max(slowest, n.Synced)
	}
	stopped := slices.IndexFunc(r.Findings, func(i Finding) bool { return i.Kind == Leaderless || i.Kind == Refuses })
	switch {
	case stopped >= 0:
		i := r.Findings[stopped]
		is := "degraded"
		if i.About == noClient {
			is = "unavailable"
		}
		return Vital{Name: "Writes", Is: is, Harm: i.Bad, More: i.About + " " + i.Says}
	case r.Archive().Follows() || r.Archive().Role == "demotes":
		return Vital{Name: "Writes", Is: "read-only", More: r.ArchiveBrief(), Nodes: true}
	case !r.Standalone && r.quorumLoss() != "":
		return Vital{Name: "Writes", Is: "no quorum", Harm: true, More: r.quorumLoss()}
	case !r.Standalone && r.writeObstacle() != "":
		return Vital{Name: "Writes", Is: "unavailable", Harm: true, More: r.writeObstacle()}
	case reported == 0:
		return Vital{Name: "Writes", Is: "unknown", More: "no node has reported yet"}
	case r.MayLose() != "":
		return Vital{Name: "Writes", Is: "available", More: r.MayLose()}
	case slowest > 0:
		return Vital{Name: "Writes", Is: "available", More: both("p99 write latency "+display.Short(slowest), r.ArchiveBrief())}
	}
	return Vital{Name: "Writes", Is: "available", More: r.ArchiveBrief()}
}

func (r *Report) up() Vital {
	if r.Standalone {
		return Vital{Name: "Nodes", Is: "1 up", More: "standalone, no failover", Nodes: true}
	}
	_, up, _ := r.spareNodes()
	return Vital{Name: "Nodes", Is: fmt.Sprintf("%d of %d up", up, len(r.Nodes)), Harm: up < len(r.Nodes), More: r.Spare(), Nodes: true}
}

func (r *Report) memory() Vital {
	n := r.scarcest(func(n *Node) int64 {
		if n.MaxMemory > 0 {
			return n.MaxMemory - n.Memory
		}
		return 1<<62 - n.Memory // more than the free memory of any node with a limit
	})
	switch {
	case n == nil:
		return Vital{Name: "Memory", Is: "unknown"}
	case n.MaxMemory == 0:
		return Vital{Name: "Memory", Is: display.Bytes(n.Memory) + " used", More: r.on(n, "no maxmemory limit")}
	}
	return Vital{
		Name: "Memory", Is: display.Bytes(max(n.MaxMemory-n.Memory, 0)) + " free", Harm: n.MemoryLow,
		Share: display.Percent(n.Memory, n.MaxMemory), More: r.on(n, display.Bytes(n.Memory)+" of "+display.Bytes(n.MaxMemory)+" used"),
	}
}

// scarcest returns the node with the smallest value of left among the nodes that have reported metrics, or nil.
func (r *Report) scarcest(left func(*Node) int64) *Node {
	var known []*Node
	for i := range r.Nodes {
		if r.Nodes[i].Known {
			known = append(known, &r.Nodes[i])
		}
	}
	if len(known) == 0 {
		return nil
	}
	return slices.MinFunc(known, func(a, b *Node) int { return cmp.Compare(left(a), left(b)) })
}

// on appends the node's address to text, unless the node is standalone.
func (r *Report) on(n *Node, text string) string {
	if r.Standalone {
		return text
	}
	return strings.TrimSpace(text + " on " + n.Addr)
}

// both joins two texts with a comma. The first may be empty.
func both(a, b string) string { return strings.Trim(a+", "+b, ", ") }
