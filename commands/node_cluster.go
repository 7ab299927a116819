package commands

import "time"

// Cluster is the cluster's interface to commands. It is safe for concurrent use. Methods with a done callback are asynchronous: done
// is called once, from any goroutine, when the operation completes, and its error is sent to the client.
type Cluster interface {
	// Topology returns the node's view of the cluster. It must be cheap, because sessions call it for every command in redirect mode.
	Topology() *Topology
	// Redirects reports whether the node redirects clients to the leaders instead of forwarding their commands.
	Redirects() bool
	// Links returns the connections to other nodes, and Traffic counts the messages on
	// them.
	Links() []ClusterLink
	Traffic() ClusterTraffic
	// CountKeysInSlot returns the number of keys in a slot, and KeysInSlot returns up to max of their names. Both read database 0 of
	// the local replica, which may lag.
	CountKeysInSlot(slot uint16) int
	KeysInSlot(slot uint16, max int) []string

	// Add adds a node to this cluster. The node must be empty and standalone, and must listen for peers at addr. The operation
	// completes when the node is a member. The node catches up afterwards.
	Add(addr string, done func(error))
	// Remove removes a node from the cluster. The node may be up or down, and may be this node. The operation completes when no
	// partition needs the node any more.
	Remove(node NodeID, done func(error))
	// Keep cancels the removal of a node that has not left yet.
	Keep(node NodeID, done func(error))
	// Transfer transfers the leadership of a partition, or of AllPartitions, to a node. If to is 0, the cluster chooses the node.
	Transfer(partition int, to NodeID, done func(error))
	// Snapshot takes a local snapshot of a partition, or of AllPartitions. The operation completes when the snapshot is durable.
	Snapshot(partition int, done func(error))

	// CheckSplit returns warnings about the recent commands that a split would break. It blocks while it asks the other nodes.
	CheckSplit(partition, slot int) ([]string, error)
	// Split migrates a partition's slots, starting at slot, to a new partition. Merge migrates all of its slots to its neighbor.
	// Cancel stops a split or merge, and leaves migrated slots where they are. done is called as soon as the cluster has accepted the
	// operation.
	Split(partition, slot int, done func(error))
	Merge(partition int, done func(error))
	Cancel(done func(error))
	// Place pins the replicas of a partition to the given nodes. An empty list restores automatic placement.
	Place(partition int, nodes []NodeID, done func(error))

	// Level returns the feature level of the cluster's logs. Upgrade raises it to the highest level that all nodes support, and
	// completes when all live nodes use that level.
	Level() ClusterLevel
	Upgrade(done func(error))
}

// ClusterLevel is the feature level of a cluster's logs, which determines what they may contain.
type ClusterLevel struct {
	Now   uint32
	Known uint32        // the highest feature level that all members support
	Least NodeID        // a member that supports no level above Known
	In    time.Duration // time until the logs are raised to Known; 0 if unknown or already raised
}

// AllPartitions is a partition number that selects all partitions.
const AllPartitions = -1

// Halves is a slot number that makes Split divide a partition into two halves of equal size in bytes.
const Halves = -1

// ClusterLink is a connection with another node.
type ClusterLink struct {
	Node     NodeID
	Outgoing bool // this node dialed the connection
	Created  time.Time
	// Buffered is the number of bytes waiting to be sent, and Buffer is the size of the send buffer.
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
