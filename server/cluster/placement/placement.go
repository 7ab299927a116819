package placement

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// DownFor is how long a node may be down before others get its replicas.
	DownFor = 15 * time.Minute
	// MaxReplicas is the number of replicas per node at which automatic splits stop. Each replica uses a little CPU, even when idle.
	MaxReplicas = 32

	// Thresholds, as fractions of a node's memory or disk.
	tooFull    = 0.8
	fullEnough = 0.75 // no replica is moved to a node whose usage would then exceed this, except to restore redundancy
	uneven     = 0.1
	tooLarge   = 1.0 / 16
)

// Size is bytes of memory and of disk.
type Size struct{ Memory, Disk int64 }

// Node is a node of the cluster.
type Node struct {
	ID      uint64
	Zone    string // if empty, the node is its own zone
	Up      bool
	Down    time.Duration // how long it has been down
	Leaving bool
	Room    Size // its capacity; 0 if unknown
	Other   Size // usage apart from its replicas
}

// Partition is a partition of the cluster.
type Partition struct {
	Number uint32
	Slots  int
	Nodes  []uint64 // the assigned nodes; nil means all
	Coming []uint64 // assigned nodes that are not voters yet
	Going  bool     // an unassigned node still has a replica
	Pinned bool     // an operator has chosen its nodes
	Size   Size
	Busy   bool // it has used half a core for a long time
	Whole  bool // it cannot be split at present
}

// Cluster is the input of the rules.
type Cluster struct {
	Nodes      []Node
	Partitions []Partition // sorted by number
	Replicas   int         // the replication factor; 0 means all nodes
	Splits     bool        // automatic splits are enabled
	Waits      bool        // only rule 1 applies, because slots are migrating, nodes have just come up, or a link is unreliable
}

// Kind is the type of an operation.
type Kind uint8

// The kinds of operation. Empty moves all slots of partition 0 to a new partition.
const (
	Place Kind = iota
	Split
	Empty
)

// Operation is an operation on a partition.
type Operation struct {
	Kind      Kind
	Partition uint32
	Nodes     []uint64 // for Place; nil means all
	Why       string
}

// Next returns the next operations: none, one, or, for rule 1, several.
func Next(c *Cluster) []Operation {
	v := newView(c)
	if ops := v.replaceLost(); len(ops) > 0 {
		return ops
	}
	if c.Waits || v.moving || slices.ContainsFunc(c.Nodes, func(n Node) bool { return !n.Up && !n.lost() }) {
		return nil
	}
	for _, rule := range []func() *Operation{v.count, v.zones, v.offload, v.split, v.evenLoads, v.evenCounts} {
		if o := rule(); o != nil {
			return []Operation{*o}
		}
	}
	return nil
}

// First returns the operations that place all partitions of a new cluster at once, except partition 0.
func First(c *Cluster) (ops []Operation) {
	v := newView(c)
	for i := range v.Partitions {
		p := &v.Partitions[i]
		if !v.spreads || p.Number == 0 || p.Nodes != nil || p.Pinned {
			continue
		}
		nodes := v.choose(p)
		if len(nodes) < v.Replicas {
			return nil
		}
		for _, id := range nodes {
			v.byID[id].add(p)
		}
		ops = append(ops, Operation{Place, p.Number, nodes, v.byFactor()})
	}
	return ops
}

// EmptyZero is the operation that moves the slots of partition 0 to a partition that can be placed.
var EmptyZero = Operation{Kind: Empty, Why: "partition 0 stays on all nodes"}

func (v *view) byFactor() string { return fmt.Sprintf("the replication factor is %d", v.Replicas) }

func (n *Node) lost() bool { return n.Leaving || n.Down >= DownFor }

func (v *view) replaceLost() (ops []Operation) {
	for i := range v.Partitions {
		p := &v.Partitions[i]
		at := slices.IndexFunc(p.Nodes, func(id uint64) bool { return v.byID[id] == nil || v.byID[id].lost() })
		if at < 0 {
			continue
		}
		from, why := v.byID[p.Nodes[at]], fmt.Sprintf("node %016x is leaving", p.Nodes[at])
		if from != nil && !from.Leaving {
			why = fmt.Sprintf("node %016x has been down for %.0f minutes", from.ID, DownFor.Minutes())
		}
		stay := slices.Delete(slices.Clone(p.Nodes), at, at+1)
		switch to := v.target(p, stay); {
		case to == nil && len(stay) > 0 && (from == nil || from.Leaving):
			ops = append(ops, Operation{Place, p.Number, stay, why})
		case to == nil:
		default:
			to = v.best(p, stay, func(n *node) bool { return !n.receives && v.zoneCount(stay, n) == v.zoneCount(stay, to) })
			if to != nil {
				to.receives = true
				to.add(p)
				ops = append(ops, Operation{Place, p.Number, append(stay, to.ID), why})
			}
		}
	}
	return ops
}

// count returns an operation that brings a partition to the replication factor, or nil if none is needed.
func (v *view) count() *Operation {
	for i := range v.Partitions {
		p := &v.Partitions[i]
		switch {
		case p.Pinned:
		case !v.spreads && p.Nodes != nil && v.members == len(v.usable):
			return &Operation{Place, p.Number, nil, "partitions are replicated to all nodes"}
		case !v.spreads:
		case p.Number == 0:
			if p.Slots > 0 && len(v.Partitions) > 1 {
				return new(EmptyZero)
			}
		case len(p.Nodes) != v.Replicas:
			if nodes := v.choose(p); len(nodes) == v.Replicas {
				return &Operation{Place, p.Number, nodes, v.byFactor()}
			}
		}
	}
	return nil
}

// choose returns the best nodes for a partition, keeping as many of its current nodes as possible.
func (v *view) choose(p *Partition) (nodes []uint64) {
	if len(p.Nodes) < v.Replicas {
		nodes = slices.Clone(p.Nodes)
	}
	for len(nodes) < v.Replicas {
		to := v.best(p, nodes, func(n *node) bool { return len(p.Nodes) < v.Replicas || slices.Contains(p.Nodes, n.ID) })
		if to == nil {
			break
		}
		nodes = append(nodes, to.ID)
	}
	return nodes
}

func (v *view) zones() *Operation {
	for _, from := range v.usable {
		for _, p := range from.has {
			if stay := without(p.Nodes, from.ID); !p.Pinned && v.zoneCount(stay, from) > 0 {
				to := v.best(p, stay, func(n *node) bool { return n.fits(p) && v.zoneCount(stay, n) < v.zoneCount(stay, from) })
				if to != nil {
					return move(p, from, to, fmt.Sprintf("zone %.100q has more than one of its replicas", from.Zone))
				}
			}
		}
	}
	return nil
}

func (v *view) offload() *Operation {
	for _, from := range v.usable {
		used := from.used(Size{})
		if used <= tooFull {
			continue
		}
		// Prefer the smallest replica that frees enough, or else the largest.
		enough := func(p *Partition) bool { return from.used(p.Size.times(-1)) <= tooFull }
		list := slices.SortedStableFunc(slices.Values(from.has), func(a, b *Partition) int {
			return cmp.Compare(from.rank(a, enough(a)), from.rank(b, enough(b)))
		})
		for _, p := range list {
			if from.used(p.Size.times(-1)) > used-0.01 {
				continue // moving this replica would free less than 1 % of the node
			}
			if to := v.instead(p, from, func(*node) bool { return true }); to != nil {
				return move(p, from, to, fmt.Sprintf("node %016x is %.0f%% full", from.ID, 100*used))
			}
		}
	}
	return nil
}

// rank returns a sort key: replicas that free enough come first, smallest first; then the others, largest first.
func (n *node) rank(p *Partition, enough bool) float64 {
	if enough {
		return -1 / (n.part(p.Size) + 1)
	}
	return 1 / (n.part(p.Size) + 1)
}

func (v *view) split() *Operation {
	if !v.Splits || !v.spreads {
		return nil
	}
	for i := range v.Partitions {
		p, large := &v.Partitions[i], false
		splittable := p.Slots > 1 && !p.Whole
		for _, n := range v.usable {
			if p.Nodes == nil || slices.Contains(p.Nodes, n.ID) {
				large, splittable = large || n.part(p.Size) >= tooLarge, splittable && len(n.has) < MaxReplicas
			}
		}
		switch {
		case splittable && large:
			return &Operation{Kind: Split, Partition: p.Number, Why: "it uses at least 1/16 of a node's memory or disk"}
		case splittable && p.Busy:
			return &Operation{Kind: Split, Partition: p.Number, Why: "it uses at least half a CPU core"}
		}
	}
	return nil
}

func (v *view) evenLoads() *Operation {
	least, _ := v.loads(nil, nil, nil)
	for _, from := range v.sorted(func(n *node) float64 { return -n.load(Size{}) }) {
		if from.load(Size{})-least <= uneven {
			break
		}
		for _, p := range from.has {
			to := v.instead(p, from, func(n *node) bool { return from.load(Size{})-n.load(Size{}) > uneven && gain(p, from, n) > 0 })
			if to != nil && from.part(p.Size) > uneven/10 {
				return move(p, from, to, fmt.Sprintf("node %016x stores more data than other nodes", from.ID))
			}
		}
	}
	return nil
}

// evenCounts returns a replica move that balances the nodes' replica counts, or nil. It makes no move that evenLoads would undo: even
// loads stay even, and uneven loads get no worse.
func (v *view) evenCounts() *Operation {
	even := func(p *Partition, from, to *node) bool {
		least, highest := v.loads(p, from, to)
		return highest-least <= uneven
	}
	byCount, wasEven := v.sorted(func(n *node) float64 { return -float64(len(n.has)) }), even(nil, nil, nil)
	for _, from := range byCount {
		if len(from.has)-len(byCount[len(byCount)-1].has) < 2 {
			break
		}
		for _, p := range from.has {
			to := v.instead(p, from, func(n *node) bool { return len(from.has)-len(n.has) >= 2 && (wasEven || gain(p, from, n) >= 0) })
			if to != nil && (!wasEven || even(p, from, to)) {
				return move(p, from, to, fmt.Sprintf("node %016x has more replicas than other nodes", from.ID))
			}
		}
	}
	return nil
}

func move(p *Partition, from, to *node, why string) *Operation {
	return &Operation{Place, p.Number, append(without(p.Nodes, from.ID), to.ID), why}
}

func without(nodes []uint64, id uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(nodes), func(other uint64) bool { return other == id })
}
