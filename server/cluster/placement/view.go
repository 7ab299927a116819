package placement

import (
	"cmp"
	"math"
	"slices"
)

// view is a Cluster with derived data.
type view struct {
	*Cluster
	byID    map[uint64]*node
	usable  []*node // the nodes that are up and not leaving
	members int     // the number of nodes that are not leaving
	spreads bool    // there are more members than the replication factor
	moving  bool
}

type node struct {
	*Node
	has      []*Partition // its partitions, except those that are on all nodes
	size     Size         // the total size of its replicas
	receives bool         // a replica is moving to it
}

func newView(c *Cluster) *view {
	v := &view{Cluster: c, byID: make(map[uint64]*node, len(c.Nodes))}
	var everywhere Size
	for i := range c.Partitions {
		if p := &c.Partitions[i]; p.Nodes == nil {
			everywhere = everywhere.plus(p.Size)
		}
	}
	for i := range c.Nodes {
		n := &node{Node: &c.Nodes[i], size: everywhere}
		v.byID[n.ID] = n
		if n.Up && !n.Leaving {
			v.usable = append(v.usable, n)
		}
		if !n.Leaving {
			v.members++
		}
	}
	v.spreads = c.Replicas > 0 && v.members > c.Replicas
	for i := range c.Partitions {
		p := &c.Partitions[i]
		v.moving = v.moving || p.Going || len(p.Coming) > 0
		for _, id := range p.Nodes {
			if n := v.byID[id]; n != nil {
				n.add(p)
				n.receives = n.receives || slices.Contains(p.Coming, id)
			}
		}
	}
	return v
}

func (s Size) plus(o Size) Size   { return Size{s.Memory + o.Memory, s.Disk + o.Disk} }
func (s Size) times(n int64) Size { return Size{n * s.Memory, n * s.Disk} }

func (n *node) add(p *Partition) { n.has, n.size = append(n.has, p), n.size.plus(p.Size) }

// part returns a size as a fraction of the node's memory or disk, whichever is higher.
func (n *node) part(s Size) (part float64) {
	if n.Room.Memory > 0 {
		part = float64(s.Memory) / float64(n.Room.Memory)
	}
	if n.Room.Disk > 0 {
		part = max(part, float64(s.Disk)/float64(n.Room.Disk))
	}
	return part
}

// load returns the fraction of the node's capacity that its replicas would use if they grew by more. The method used also counts
// Node.Other.
func (n *node) load(more Size) float64 { return n.part(n.size.plus(more)) }
func (n *node) used(more Size) float64 { return n.load(n.Other.plus(more)) }

func (n *node) fits(p *Partition) bool { return n.used(p.Size) <= fullEnough }

// gain returns by how much a move lowers the sum of the squared loads. A sequence of moves with positive gain must end.
func gain(p *Partition, from, to *node) float64 {
	square := func(n *node, more Size) float64 { return n.load(more) * n.load(more) }
	return square(from, Size{}) - square(from, p.Size.times(-1)) - (square(to, p.Size) - square(to, Size{}))
}

// loads returns the lowest and the highest load, after moving p unless p is nil.
func (v *view) loads(p *Partition, from, to *node) (least, highest float64) {
	least = math.Inf(1)
	for _, n := range v.usable {
		load := n.load(Size{})
		switch n {
		case from:
			load = n.load(p.Size.times(-1))
		case to:
			load = n.load(p.Size)
		}
		least, highest = min(least, load), max(highest, load)
	}
	return least, highest
}

func (v *view) sorted(by func(*node) float64) []*node {
	return slices.SortedStableFunc(slices.Values(v.usable), func(a, b *node) int { return cmp.Compare(by(a), by(b)) })
}

// zoneCount returns how many of the given nodes share a zone with the node named by the last argument.
func (v *view) zoneCount(nodes []uint64, of *node) (count int) {
	for _, id := range nodes {
		if n := v.byID[id]; of.Zone != "" && n != nil && n.Zone == of.Zone {
			count++
		}
	}
	return count
}

// best returns the best node for a replica of p among those that may accepts, or nil. It prefers the zone with the fewest of the nodes
// in beside, then nodes with free space, then the lowest load in whole percent, then fewer replicas.
func (v *view) best(p *Partition, beside []uint64, may func(*node) bool) (best *node) {
	var least [4]int
	for _, n := range v.usable {
		if slices.Contains(beside, n.ID) || !may(n) {
			continue
		}
		rank := [4]int{v.zoneCount(beside, n), 1, int(100 * n.load(Size{})), len(n.has)}
		if n.fits(p) {
			rank[1] = 0
		}
		if best == nil || slices.Compare(rank[:], least[:]) < 0 {
			best, least = n, rank
		}
	}
	return best
}

// target is like best, among the nodes that have no replica of p.
func (v *view) target(p *Partition, beside []uint64) *node {
	return v.best(p, beside, func(n *node) bool { return !slices.Contains(p.Nodes, n.ID) })
}

// instead returns the best node to which from's replica of p can move, or nil. That node has enough space, and its zone has no more of
// p's other replicas than from's zone has.
func (v *view) instead(p *Partition, from *node, may func(*node) bool) *node {
	if p.Pinned {
		return nil
	}
	stay := without(p.Nodes, from.ID)
	shared := v.zoneCount(stay, from)
	return v.best(p, stay, func(n *node) bool { return n != from && may(n) && n.fits(p) && v.zoneCount(stay, n) <= shared })
}
