package replication

import (
	"errors"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// Member is a node with a replica of the partition.
type Member struct {
	Node  uint64
	Voter bool // a non-voter (learner) only receives the log
}

// ErrNotLeader is returned when a leader-only method is called on a follower.
var ErrNotLeader = errors.New("this node is not the leader of the partition")

// group is this replica's view of the partition's Raft group.
type group struct {
	id   PartitionID
	self uint64
	raft *raft.Raft // set by Partition.Open, so concurrent readers must check opened first; nil on a standalone node
	term *term
	send func(to uint64, body ...[]byte) bool // Options.Send

	stopped  chan struct{} // closed when the partition begins to stop
	changing syncx.Mutex   // held during a membership change

	// fromLog holds the members of the last configuration that was applied without Raft.
	fromLog          atomic.Pointer[[]raft.Server]
	peers            atomic.Pointer[[]uint64] // the nodes of the other replicas
	committedMembers atomic.Pointer[[]Member] // the members of the last committed configuration
	links            raftshim.Links
	opened           atomic.Bool // Raft has read the stores
}

// servers returns the servers of Raft's newest configuration.
func (g *group) servers() ([]raft.Server, error) {
	if !g.opened.Load() {
		return g.logged(), nil
	}
	f := g.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, err
	}
	return f.Configuration().Servers, nil
}

func (g *group) logged() []raft.Server {
	if servers := g.fromLog.Load(); servers != nil {
		return *servers
	}
	return nil
}

// members implements Partition.Members.
func (g *group) members() ([]Member, error) {
	servers, err := g.servers()
	return membersOf(servers), err
}

// committed implements Partition.CommittedMembers.
func (g *group) committed() []Member {
	if m := g.committedMembers.Load(); m != nil {
		return *m
	}
	return nil
}

// setCommitted records a committed configuration.
func (g *group) setCommitted(c raft.Configuration) {
	members := membersOf(c.Servers)
	g.committedMembers.Store(&members)
}

// setCommittedFromSnapshot records the configuration of the newest snapshot. Everything in a snapshot is committed.
func (g *group) setCommittedFromSnapshot(snapshots raft.SnapshotStore) {
	if list, err := snapshots.List(); err == nil && len(list) > 0 {
		g.setCommitted(list[0].Configuration)
	}
}

func membersOf(servers []raft.Server) []Member {
	members := make([]Member, 0, len(servers))
	for _, s := range servers {
		if node, ok := raftshim.NodeOf(s.ID); ok {
			members = append(members, Member{node, s.Suffrage == raft.Voter})
		}
	}
	return members
}

// votersOf returns the nodes with a vote.
func votersOf(members []Member) (nodes []uint64) {
	for _, m := range members {
		if m.Voter {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// others returns the nodes of these servers, without this one.
func (g *group) others(servers []raft.Server) (nodes []uint64) {
	for _, s := range servers {
		if node, ok := raftshim.NodeOf(s.ID); ok && node != g.self {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// isVoter reports whether a node has a vote in the newest configuration.
func (g *group) isVoter(node uint64) bool {
	members, err := g.members()
	return err == nil && slices.Contains(members, Member{node, true})
}

// countVoters determines whether this leader is the only voter, and records the result in g.term.
func (g *group) countVoters() error {
	servers, err := g.servers()
	if err != nil {
		return err
	}
	// Raft steps down before the term ends here, and its configuration may then be uncommitted.
	g.term.countVoters(raftshim.OnlyVoter(servers, g.self) && g.raft.State() == raft.Leader)
	return nil
}

// ServerID returns a node's name in Raft's configuration.
func ServerID(node uint64) raft.ServerID { return raftshim.ServerID(node) }

// setPeers records the nodes of the other replicas.
func (g *group) setPeers(servers []raft.Server) {
	peers := g.others(servers)
	g.peers.Store(&peers)
	g.links.Wake() // an append to a removed node need not wait for its link any more
}

// leads reports whether this replica is the leader of node in the given term.
func (g *group) leads(node, term uint64) bool {
	peers := g.peers.Load()
	return peers != nil && slices.Contains(*peers, node) && g.opened.Load() && g.raft.State() == raft.Leader && g.raft.CurrentTerm() == term
}

func (g *group) sidelined() bool { return g.links.Sidelined(g.self) }

// ErrStopped is returned by calls to a partition that has been stopped.
var ErrStopped = errors.New("partition stopped")

// failedAtOnce reports whether Raft has not accepted a call. Its future is then not a pointer.
func failedAtOnce(f raft.Future) bool { return reflect.TypeOf(f).Kind() != reflect.Pointer }

// await blocks until a Raft future has succeeded or failed.
//
// On shutdown, Raft drops the calls that are queued in its channels and never answers them. A future then completes only if its
// ShutdownCh is set, which hashicorp/raft 1.8.0 does only for configuration changes. The field is exported but the future types are
// not, so await sets it by reflection.
func (g *group) await(f raft.Future) error {
	if !failedAtOnce(f) {
		reflect.ValueOf(f).Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(g.stopped))
	}
	err := f.Error()
	if errors.Is(err, raft.ErrRaftShutdown) {
		return ErrStopped
	}
	return err
}
