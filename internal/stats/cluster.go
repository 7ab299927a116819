package stats

// Replication is the node's role in Redis' terms: master or replica.
type Replication struct {
	Follows    bool   // the node presents itself as a replica to redirected clients
	MasterHost string // the master that it follows
	MasterPort int    // 0 while no leader is known
	Peers      []Peer // the other nodes that are up, unless Follows is set
}

// Peer is another node, with its client address.
type Peer struct {
	Host    string
	Port    int
	Applied uint64 // last known number of applied log entries
}

// Cluster is a node's view of its cluster. It is zero for a standalone node.
type Cluster struct {
	SlotsAssigned, SlotsServed int // slots assigned to a partition, and the subset that has a leader
	Members, Leaders           int
	Epoch, OwnEpoch            uint64 // OwnEpoch is the newest term in which this node leads

	Nodes []Member // including this node

	// Messages between nodes since startup. Dropped counts messages discarded because a queue was full.
	Sent, Received, Dropped uint64
}

// Member is a node of the cluster.
type Member struct {
	Node   string // node ID
	Linked bool   // the link to the node is up; always true for the reporting node
}

// ReplicaMove describes replicas that are being rebalanced to other nodes.
type ReplicaMove struct {
	From    []string `json:"from"`
	To      []string `json:"to"`
	Percent int      `json:"percent"`
	Why     string   `json:"why"`
	Waits   string   `json:"waits,omitempty"` // what blocks the creation of a new replica
}

// SlotMigration describes slots that are being migrated to another partition.
type SlotMigration struct {
	To        int    `json:"to"`
	Slots     string `json:"slots"`
	Percent   int    `json:"percent"` // percentage of the slots already migrated
	Why       string `json:"why"`
	Waits     string `json:"waits"` // what blocks the remaining slots; empty if nothing does
	Cancelled bool   `json:"cancelled"`
	Stalled   bool   `json:"stalled,omitempty"` // it has been blocked for several seconds
}
