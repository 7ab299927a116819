package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Vital is a cell of the overview about something that can stop everything. The four cells always stand in the same places.
type Vital struct {
	Name, Is string
	Harm     bool
	Share    string // how much is used; "": that is not known
	More     string
	Nodes    bool // the page of the nodes says more
}

// Vitals returns the cells: writes, nodes, disk and memory.
func (r *Report) Vitals() []Vital {
	return []Vital{r.writes(), r.up(), r.disk(), r.memory()}
}

func (r *Report) writes() Vital {
	told, slowest := 0, 0.0
	for _, n := range r.Nodes {
		if n.Writes.State != writesNotTold {
			told++
		}
		slowest = max(slowest, n.Synced)
	}
	stopped := slices.IndexFunc(r.Look, func(i Item) bool { return i.Kind == Leaderless || i.Kind == Refuses })
	switch {
	case stopped >= 0:
		i := r.Look[stopped]
		is := "refused by some"
		if i.About == noClient {
			is = "refused"
		}
		return Vital{Name: "Writes", Is: is, Harm: i.Bad, More: i.About + " " + i.Says}
	case r.Archive().Follows() || r.Archive().Role == "demotes":
		return Vital{Name: "Writes", Is: "refused", More: r.Archive().Brief(), Nodes: true}
	case !r.Alone && r.stopped() != "":
		return Vital{Name: "Writes", Is: "wait", Harm: true, More: r.stopped()}
	case told == 0:
		return Vital{Name: "Writes", Is: "not known", More: "no node has told it yet"}
	case r.MayLose() != "":
		return Vital{Name: "Writes", Is: "taken", More: r.MayLose()}
	case slowest > 0:
		return Vital{Name: "Writes", Is: "taken", More: both("on disk after "+Short(slowest)+", 99 of 100", r.Archive().Brief())}
	}
	return Vital{Name: "Writes", Is: "taken", More: r.Archive().Brief()}
}

func (r *Report) up() Vital {
	if r.Alone {
		return Vital{Name: "Nodes", Is: "1 up", More: "no other stands in", Nodes: true}
	}
	_, up, _ := r.spared()
	return Vital{Name: "Nodes", Is: fmt.Sprintf("%d of %d up", up, len(r.Nodes)), Harm: up < len(r.Nodes), More: r.Spare(), Nodes: true}
}

func (r *Report) memory() Vital {
	n := r.scarcest(func(n *Node) int64 {
		if n.MaxMemory > 0 {
			return n.MaxMemory - n.Memory
		}
		return 1<<62 - n.Memory // more than any node with a limit has left
	})
	switch {
	case n == nil:
		return Vital{Name: "Memory", Is: "not known"}
	case n.MaxMemory == 0:
		return Vital{Name: "Memory", Is: Bytes(n.Memory) + " used", More: both(r.on(n), "maxmemory sets no limit")}
	}
	return Vital{
		Name: "Memory", Is: Bytes(max(n.MaxMemory-n.Memory, 0)) + " free", Harm: n.MemoryLow,
		Share: Share(n.Memory, n.MaxMemory), More: both(r.on(n), "of "+Bytes(n.MaxMemory)),
	}
}

// scarcest returns the node that has the least left, of those that have told it, or nil.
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

func (r *Report) on(n *Node) string {
	if r.Alone {
		return ""
	}
	return "on " + n.Addr
}

// both joins two texts, of which the first may be empty.
func both(a, b string) string { return strings.Trim(a+", "+b, ", ") }
