package commands

import "time"

// Cluster is the cluster of a node, as commands see it. Any goroutine may call its methods.
// A method with done starts its work and returns. done is called once, from any goroutine,
// at the end of the work. The client gets the text of its error.
type Cluster interface {
	// Topology returns the node's view of the cluster. It must be cheap, as sessions call it for each command when the routing is
	// redirect.
	Topology() *Topology
	// Redirects reports whether the node redirects clients to the leaders, instead of
	// serving them through any node.
	Redirects() bool
	// Links returns the connections to other nodes, and Traffic counts the messages on
	// them.
	Links() []ClusterLink
	Traffic() ClusterTraffic
	// CountKeysInSlot and KeysInSlot look at database 0 of this node's replica, which may
	// lag: how many keys a slot has, and the names of at most max of them.
	CountKeysInSlot(slot uint16) int
	KeysInSlot(slot uint16, max int) []string

	// Add makes another node join this cluster. That node must be empty, on its own, and
	// listen for other nodes at addr. The work ends when it is a member. It catches up
	// afterwards.
	Add(addr string, done func(error))
	// Remove takes a node out of the cluster: any node, up or down, also this one. The work
	// ends when no partition needs it any more.
	Remove(node NodeID, done func(error))
	// Keep cancels the removal of a node that has not left yet.
	Keep(node NodeID, done func(error))
	// Transfer makes a node the leader of a partition, or of all with AllPartitions. With 0
	// the cluster chooses the node.
	Transfer(partition int, to NodeID, done func(error))
	// Snapshot takes a snapshot of a partition, or of all, on this node. The work ends when
	// it is durable.
	Snapshot(partition int, done func(error))

	// Split orders a partition to give its slots from one on to a new partition, and Merge to give all to its neighbour. Cancel has
	// that end with the slots that have moved so far. The work ends when the cluster has the order.
	Split(partition, slot int, done func(error))
	Merge(partition int, done func(error))
	Cancel(done func(error))
	// Place orders which nodes are to have the replicas of a partition. Without any, the cluster decides that again.
	Place(partition int, nodes []NodeID, done func(error))

	// Level returns the level of the cluster's logs. Upgrade raises it to the highest that
	// all nodes know. Its work ends when all nodes that are up use it.
	Level() ClusterLevel
	Upgrade(done func(error))
}

// ClusterLevel is the level of a cluster's logs, which says what they may hold.
type ClusterLevel struct {
	Now   uint32
	Known uint32        // the highest level that all members know
	Least NodeID        // a member that knows no higher level
	In    time.Duration // until the logs get the level Known; 0: unknown, or they have it
}

// AllPartitions stands for the number of a partition.
const AllPartitions = -1

// Halves stands for the slot at which a split halves the bytes of a partition.
const Halves = -1

// ClusterLink is a connection with another node.
type ClusterLink struct {
	Node     NodeID
	Outgoing bool // this node has dialled
	Created  time.Time
	// Buffered is how many bytes wait to be sent, and Buffer is the room for them.
	Buffered, Buffer int
}

// ClusterTraffic counts messages between nodes since the start.
type ClusterTraffic struct {
	Sent, Received uint64
	Dropped        uint64 // because a queue was full
}

// Redirects reports whether the node is in a cluster and redirects clients to the leaders.
func Redirects(n Node) bool {
	c := n.Cluster()
	return c != nil && c.Redirects()
}
