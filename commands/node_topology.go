package commands

import (
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// NodeID identifies a node. It is chosen at random when the node's data directory is created, and is never reused. 0 means no node.
type NodeID uint64

// String returns the ID as operators see it: 16 hex digits.
func (id NodeID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// RedisID returns the ID in the form of Redis Cluster, 40 hex digits: the 16 digits of
// String, then digits of a hash.
func (id NodeID) RedisID() string {
	sum := sha1.Sum([]byte("node " + id.String()))
	return (id.String() + hex.EncodeToString(sum[:]))[:2*sha1.Size]
}

// ShardID returns the reply of CLUSTER MYSHARDID.
func (id NodeID) ShardID() string {
	sum := sha1.Sum([]byte("shard " + id.String()))
	return hex.EncodeToString(sum[:])
}

// ParseNodeID parses an ID in the format of String or RedisID.
func ParseNodeID(text string) (NodeID, bool) {
	const own = 16
	if len(text) != own && len(text) != 2*sha1.Size {
		return 0, false
	}
	n, err := strconv.ParseUint(text[:own], 16, 64)
	id := NodeID(n)
	if err != nil || len(text) > own && id.RedisID() != strings.ToLower(text) {
		return 0, false
	}
	return id, true
}

// Endpoint is an address at which a node listens. Port 0 means that it is unknown.
type Endpoint struct {
	Host string
	Port int
}

// String returns host:port as Redis writes it, without brackets around an IPv6 address.
func (e Endpoint) String() string { return e.Host + ":" + strconv.Itoa(e.Port) }

// ParseEndpoint parses host:port.
func ParseEndpoint(addr string) (Endpoint, error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return Endpoint{}, errors.New("must be host:port")
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return Endpoint{}, errors.New("must end in a port between 0 and 65535")
	}
	return Endpoint{Host: host, Port: int(port)}, nil
}

// NodeState is the state of a node, as this node sees it.
type NodeState uint8

// A joining node is still catching up, and is a non-voter in at least one partition. A leaving node accepts no clients, but votes
// until the other nodes no longer need it. A removed node is no longer a member.
const (
	NodeUp NodeState = iota
	NodeDown
	NodeJoining
	NodeRemoved
	NodeLeaving
)

// String returns the word that MILLRACE NODES shows.
func (s NodeState) String() string {
	return [...]string{"up", "down", "joining", "removed", "leaving"}[s]
}

// ClusterNode is a node of the cluster.
type ClusterNode struct {
	ID     NodeID
	Client Endpoint // where clients connect
	TLS    Endpoint // where clients connect with TLS
	Bus    Endpoint // where other nodes connect
	State  NodeState
	Joins  bool      // the node is still a non-voter in some Raft group, possibly the metadata group
	Heard  time.Time // when the local node last heard from this one; zero if never, or for the local node itself
	// Stalled is set if the node responds, but its disk does not. Clients are shown a failed node.
	Stalled bool
	Leaves  bool   // its removal has begun, whether it is up or down
	Zone    string // as last reported

	Version string // Millrace version when the node was last up
	Knows   uint32 // highest feature level that this version supports
	Level   uint32 // lowest feature level among the node's logs; 0 if the node does not respond
}

// Serves reports whether clients may be sent to the node.
func (n *ClusterNode) Serves() bool { return n.State == NodeUp && !n.Stalled }

// SlotRange is a range of hash slots, both ends included.
type SlotRange struct{ First, Last uint16 }

// String returns the range in the form of CLUSTER NODES.
func (r SlotRange) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}

// ClusterReplica is a node's replica of a partition.
type ClusterReplica struct {
	Node    NodeID
	Voter   bool
	Applied uint64 // last log index that the replica applied, as far as this node knows
	Lag     int64  // number of log entries behind the leader; negative if unknown
}

// ClusterPartition describes a partition: its slots, its leader, and all of its replicas, including the leader's.
type ClusterPartition struct {
	Number   int
	Slots    []SlotRange // in order
	Leader   NodeID      // 0 if unknown
	Term     uint64
	Replicas []ClusterReplica
	Bytes    int64
	Gives    *stats.SlotMigration // outgoing slot migration, or nil
	Nodes    []NodeID             // nodes that should hold a replica; nil means all nodes
	Learners []NodeID             // nodes that should hold a replica without a vote
	Pinned   bool                 // an operator chose Nodes
	Moves    *stats.ReplicaMove   // replica rebalancing in progress, or nil
	Unsplit  string               // why an automatic split that is due has not started
}

// Topology is an immutable snapshot of a node's view of the cluster. It is safe for concurrent use.
type Topology struct {
	Self       NodeID
	Epoch      uint64             // increases with every change to nodes or partitions
	Nodes      []ClusterNode      // sorted by ID
	Partitions []ClusterPartition // sorted by number

	owners func() *[keyspace.Slots]int16 // calls indexSlots once; most topologies are replaced before a client needs it
	tls    *Topology                     // what ForTLS returns
}

// NewTopology returns a topology that takes ownership of the slices. If two partitions claim the same slot, the later one wins. A
// partition without a number gets the previous partition's number plus one.
func NewTopology(self NodeID, epoch uint64, nodes []ClusterNode, partitions []ClusterPartition) *Topology {
	t := &Topology{Self: self, Epoch: epoch, Nodes: nodes, Partitions: partitions}
	t.owners = sync.OnceValue(t.indexSlots)
	slices.SortFunc(t.Nodes, func(a, b ClusterNode) int {
		switch {
		case a.ID < b.ID:
			return -1
		case a.ID > b.ID:
			return 1
		}
		return 0
	})
	for i := range partitions {
		if i > 0 && partitions[i].Number == 0 {
			partitions[i].Number = partitions[i-1].Number + 1
		}
	}
	secure := *t
	secure.Nodes = slices.Clone(t.Nodes)
	for i := range secure.Nodes {
		secure.Nodes[i].Client = secure.Nodes[i].TLS
	}
	t.tls = &secure
	return t
}

// indexSlots returns the index of each slot's partition, or -1 for none.
func (t *Topology) indexSlots() *[keyspace.Slots]int16 {
	owners := new([keyspace.Slots]int16)
	for slot := range owners {
		owners[slot] = -1
	}
	for i := range t.Partitions {
		for _, r := range t.Partitions[i].Slots {
			for slot := int(r.First); slot <= int(r.Last) && slot < keyspace.Slots; slot++ {
				owners[slot] = int16(i)
			}
		}
	}
	return owners
}

// ForTLS returns the topology for TLS clients, in which each node's client address is its TLS address.
func (t *Topology) ForTLS() *Topology { return t.tls }

// Owner returns the partition of a slot, or nil.
func (t *Topology) Owner(slot uint16) *ClusterPartition {
	if i := t.owners()[slot]; i >= 0 {
		return &t.Partitions[i]
	}
	return nil
}

// Partition returns the partition with a number, or nil. A nil Topology has none.
func (t *Topology) Partition(number int) *ClusterPartition {
	if t == nil {
		return nil
	}
	if i, found := slices.BinarySearchFunc(t.Partitions, number, func(p ClusterPartition, n int) int { return p.Number - n }); found {
		return &t.Partitions[i]
	}
	return nil
}

// Node returns the node with that ID, or nil.
func (t *Topology) Node(id NodeID) *ClusterNode {
	i, found := slices.BinarySearchFunc(t.Nodes, id, func(n ClusterNode, id NodeID) int {
		switch {
		case n.ID < id:
			return -1
		case n.ID > id:
			return 1
		}
		return 0
	})
	if !found {
		return nil
	}
	return &t.Nodes[i]
}

// LeaderOf returns the leader of a partition. It returns nil when the leader or its address for clients is unknown.
func (t *Topology) LeaderOf(p *ClusterPartition) *ClusterNode {
	n := t.Node(p.Leader)
	if n == nil || n.State == NodeRemoved || n.Client.Port == 0 {
		return nil
	}
	return n
}

// Replica returns the node's replica of the partition, or nil.
func (p *ClusterPartition) Replica(id NodeID) *ClusterReplica {
	i := slices.IndexFunc(p.Replicas, func(r ClusterReplica) bool { return r.Node == id })
	if i < 0 {
		return nil
	}
	return &p.Replicas[i]
}

// Leads returns the numbers of the partitions that a node leads.
func (t *Topology) Leads(id NodeID) (numbers []int) {
	for i := range t.Partitions {
		if id != 0 && t.Partitions[i].Leader == id {
			numbers = append(numbers, t.Partitions[i].Number)
		}
	}
	return numbers
}

// MasterOf returns the node to report, in Redis terms, as the master of a node that leads no partition: the leader of the first
// partition that the node replicates. It returns nil if the node leads a partition, or if no leader is known.
func (t *Topology) MasterOf(id NodeID) *ClusterNode {
	if len(t.Leads(id)) > 0 {
		return nil
	}
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Replica(id) != nil {
			if n := t.LeaderOf(p); n != nil {
				return n
			}
		}
	}
	return nil
}

// Copies returns how many nodes besides the leader are guaranteed to have an acknowledged write. It is the minimum over all
// partitions.
func (t *Topology) Copies() int {
	fewest := math.MaxInt
	for i := range t.Partitions {
		voters := 0
		for _, r := range t.Partitions[i].Replicas {
			if r.Voter {
				voters++
			}
		}
		fewest = min(fewest, voters/2)
	}
	if fewest == math.MaxInt {
		return 0
	}
	return fewest
}

// Peers returns the other members that are up and accept clients, with the number of log
// entries that each has applied, as far as this node knows.
func (t *Topology) Peers() (peers []stats.Peer) {
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if n.ID == t.Self || !n.Serves() || n.Client.Port == 0 {
			continue
		}
		p := stats.Peer{Host: n.Client.Host, Port: n.Client.Port}
		for j := range t.Partitions {
			if r := t.Partitions[j].Replica(n.ID); r != nil {
				p.Applied += r.Applied
			}
		}
		peers = append(peers, p)
	}
	return peers
}

// SlotCounts returns how many slots belong to a partition, and how many of these have a
// leader.
func (t *Topology) SlotCounts() (assigned, served int) {
	for _, i := range t.owners() {
		if i < 0 {
			continue
		}
		assigned++
		if t.LeaderOf(&t.Partitions[i]) != nil {
			served++
		}
	}
	return assigned, served
}
