package cluster

// Client IDs are unique in the cluster: the bits from clientBits up hold the node's number minus one. The first node therefore assigns
// the same IDs as a standalone node. All IDs fit exactly in a double, which is how JavaScript reads them.
const clientBits = 38

// FirstClientID returns the base of this node's client IDs. It is valid once Ready has returned, and never changes.
func (c *Cluster) FirstClientID() uint64 {
	n, _ := c.Meta.State().Node(c.o.Node)
	return uint64(max(n.Order, 1)-1) << clientBits
}

// NodeOfClient returns the other node that a client ID belongs to. It returns false for a client of this node, and for an unknown node.
func (c *Cluster) NodeOfClient(client uint64) (uint64, bool) {
	n, ok := c.Meta.State().ByOrder(uint32(client>>clientBits) + 1)
	return n.ID, ok && n.ID != c.o.Node
}
