package overview

import (
	"fmt"
	"slices"
	"strings"
)

// Without says what happens when a node is stopped or removed.
type Without struct {
	// Restart says why writes stop until the node is back, Remove why the node can't leave the cluster now. "": there
	// is no objection.
	Restart string `json:"writes_stop"`
	Remove  string `json:"removal_refused"`
	// Stopped says that writes have stopped already: Restart says why.
	Stopped bool `json:"writes_stopped"`
}

// Without returns what happens when the node with an id is stopped or removed. Another node can replace it if it is up,
// has room in its log and lacks few entries.
func (r *Report) Without(id string) (w Without) {
	if r.Alone {
		return Without{Restart: "no other node stands in", Remove: "it is in no cluster"}
	}
	down := r.stateOf(id) == "down"
	w.Restart = r.stopped()
	w.Stopped = w.Restart != ""
	for _, g := range r.quorums() {
		voters := r.voters(g)
		if !slices.Contains(voters, id) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return v == id })
		if fit, lacking := r.fit(g, others); w.Restart == "" && fit <= len(voters)/2 {
			w.Restart = reason(lacking, len(voters))
		}
		stay := slices.DeleteFunc(others, func(v string) bool { return r.stateOf(v) == "leaving" })
		if fit, lacking := r.fit(g, stay); w.Remove == "" && !down && fit <= len(stay)/2 {
			w.Remove = "without " + r.Addr(id) + " there is no majority: " + reason(lacking, len(voters))
			if len(stay) == 0 {
				w.Remove = "it is the last node of the cluster"
			}
		}
	}
	return w
}

// Refusal says that clients can't write, in a sentence with a space behind it; "": they can.
func (r *Report) Refusal() string {
	i := slices.IndexFunc(r.Look, func(i Item) bool { return i.Bad && (i.Kind == Leaderless || i.Kind == Refuses) })
	if i < 0 {
		return ""
	}
	return r.Look[i].About + " " + r.Look[i].Says + ". "
}

// NoneWrites reports whether clients can write on no node.
func (r *Report) NoneWrites() bool {
	return slices.ContainsFunc(r.of(Refuses), func(i Item) bool { return i.Bad && i.About == noClient })
}

// Restart says which nodes can be restarted now, and why others can't. That clients can't write comes first.
func (r *Report) Restart() string {
	says, leaderless := r.Refusal(), len(r.of(Leaderless)) > 0
	if r.Alone {
		return says + "No other node stands in: while this one restarts, clients wait."
	}
	can, up, why := r.spared()
	switch stopped := r.stopped(); {
	case stopped != "":
		return says + "Restart no node that is up: " + stopped + "."
	case leaderless:
		return says + "Restart no node until it has one."
	case len(can) == up:
		return says + "Any node can be restarted now, one at a time."
	case len(can) == 0:
		return says + "Writes stop when a node is restarted now: " + why + "."
	case len(can) == 1:
		return says + "Only " + can[0] + " can be restarted now: " + why + "."
	}
	return says + "Only " + and(can) + " can be restarted now, one at a time: " + why + "."
}

// Spare says which nodes of a cluster may fail without an end to writes.
func (r *Report) Spare() string {
	can, up, _ := r.spared()
	switch {
	case r.stopped() != "":
		return "too few to write"
	case len(can) == up:
		return "any one may fail"
	case len(can) == 0:
		return "none may fail"
	}
	return "only " + and(can) + " may fail"
}

// spared returns the addresses of the nodes without which writes go on, of how many that are up, and why they do not go on
// without the others.
func (r *Report) spared() (can []string, up int, why string) {
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if n.State == "down" {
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

// stopped says why too few nodes are left for writes; "": there are enough.
func (r *Report) stopped() string {
	for _, g := range r.quorums() {
		voters := r.voters(g)
		if gone := r.gone(voters); len(voters) > 0 && len(voters)-len(gone) <= len(voters)/2 {
			return facts(gone)
		}
	}
	return ""
}

// reason says what the other voters lack, and how to fix the first of these problems. When they lack nothing, there are
// too few of them.
func reason(lacking []lack, voters int) string {
	if len(lacking) == 0 {
		return fmt.Sprintf("with %s no other node stands in; it takes three", Count(voters, "node", "nodes"))
	}
	return facts(lacking) + "; " + lacking[0].first + " first"
}

// facts says what nodes lack: "b is down", "b and c are down".
func facts(lacking []lack) string {
	var all []string
	for i, l := range lacking {
		same := func(o lack) bool { return o.why == l.why }
		if slices.IndexFunc(lacking, same) < i {
			continue // it stands with the first one
		}
		var nodes []string
		for _, o := range lacking {
			if same(o) {
				nodes = append(nodes, o.addr)
			}
		}
		slices.Sort(nodes)
		why := l.why
		if len(nodes) > 1 {
			why = strings.NewReplacer("is ", "are ", "has ", "have ", "its ", "their ", "lacks ", "lack ").Replace(why)
		}
		all = append(all, and(nodes)+" "+why)
	}
	return strings.Join(all, ", ")
}

// lack is what prevents a node from storing changes at once, and what to do about it.
type lack struct{ addr, why, first string }

// quorums returns the groups of nodes that commit together: one for each partition, and the meta group.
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

// voters returns the nodes that count for a majority. Version 0.2.0 does not report them: then they are all nodes that
// have joined.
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

// fit counts the nodes that can store changes of a group at once, and returns what the others lack.
func (r *Report) fit(g *Leader, ids []string) (n int, lacking []lack) {
	for _, id := range ids {
		if l := r.lacks(g, id); l.why != "" {
			lacking = append(lacking, l)
		} else {
			n++
		}
	}
	return n, lacking
}

// gone returns the nodes that store nothing.
func (r *Report) gone(ids []string) (gone []lack) {
	for _, id := range ids {
		if n := r.node(id); n == nil || n.State == "down" || n.Refuses {
			gone = append(gone, r.lacks(&Leader{}, id))
		}
	}
	return gone
}

// Lacks says why a node can't store changes of a group at once, or lead it; "": it can.
func (r *Report) Lacks(g *Leader, id string) string { return r.lacks(g, id).why }

func (r *Report) lacks(g *Leader, id string) lack {
	n := r.node(id)
	if n == nil {
		return lack{id, "is not in the cluster", "look at the nodes"}
	}
	behind, known := g.Behind[id]
	switch {
	case n.State == "down":
		return lack{n.Addr, "is down", "start or remove it"}
	case n.State == "joining":
		return lack{n.Addr, "is still joining", "wait for it"}
	case n.Refuses:
		return lack{n.Addr, "has no room for its log", "free space on its disk"}
	case !known:
		return lack{n.Addr, "is not known to keep up", "wait for it"}
	case behind > maxLack:
		return lack{n.Addr, "still lacks " + Number(int64(behind)) + " log entries", "wait for it"}
	}
	return lack{}
}

// maxLack is how many log entries a replica may lack and still replace another at once.
const maxLack = 10_000

// node returns the node with an id, nil for none.
func (r *Report) node(id string) *Node {
	at := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.ID == id })
	if at < 0 {
		return nil
	}
	return &r.Nodes[at]
}

// Addr returns the address of a node, or its id if the report does not have the node.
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
