package forward

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Router is the router of this node.
type Router interface {
	// Forwards reports whether a partition exists and is served by another node.
	Forwards(id replication.PartitionID) bool
	// Uses reports whether requests may still be routed to a client.
	Uses(*Client) bool
	// Returned reroutes a request whose slots have moved.
	Returned(*replication.Request)
	// Refresh is called when the slots of a partition have changed. It must not block.
	Refresh()
}

// Cluster finds the replicas of a partition.
type Cluster interface {
	// ReplicaNodes returns the other reachable nodes with a replica, the leader first if it is known.
	// It omits faulty followers unless there are no other nodes.
	ReplicaNodes(id replication.PartitionID) []uint64
}

// Options has the parts of the node that a Forwarder uses.
type Options struct {
	RPC     *rpc.Peers
	Boot    uint64 // the number of this start of the node
	Table   *commands.Table
	Front   Frontend
	Router  Router
	Cluster Cluster
	Rounds  *replication.Rounds
}

// Forwarder holds a node's forwarding clients, one for each partition that other nodes serve, and its forwarding servers, one for each
// local replica. A nil Forwarder, as on a standalone node, has no clients.
type Forwarder struct {
	o        Options
	sessions atomic.Uint64 // counter from which newSession derives session numbers
	// clients is copy-on-write. Connect and Reconcile replace it, and must not be called concurrently.
	clients atomic.Pointer[map[replication.PartitionID]*Client]
	servers sync.Map // *Server by replication.PartitionID
}

// New returns a Forwarder that receives the forwarding messages of other nodes.
func New(o Options) *Forwarder {
	f := &Forwarder{o: o}
	f.clients.Store(&map[replication.PartitionID]*Client{})
	rpc.ForwardMessage.HandleNumbered(o.RPC, f.receive)
	return f
}

// Clients returns the clients by partition. The caller must not change the map.
func (f *Forwarder) Clients() map[replication.PartitionID]*Client {
	if f == nil {
		return nil
	}
	return *f.clients.Load()
}

// Leader reports whether a partition has a client, and returns the leader that the client knows, or 0.
func (f *Forwarder) Leader(id replication.PartitionID) (leader uint64, forwarded bool) {
	if c := f.Clients()[id]; c != nil {
		return c.Leader(), true
	}
	return 0, false
}

// Connect starts a client for a partition, unless it has one. The client runs in wg, until ctx ends or Reconcile stops it.
func (f *Forwarder) Connect(ctx context.Context, wg *sync.WaitGroup, id replication.PartitionID) {
	if f.Clients()[id] != nil {
		return
	}
	c := newClient(f, id)
	ctx, c.stop = context.WithCancel(ctx)
	all := maps.Clone(f.Clients())
	all[id] = c
	f.clients.Store(&all)
	wg.Go(func() { c.Run(ctx) })
}

// newSession returns an even session number, higher than that of any earlier session of this node. A session with the local replica
// uses it as is; a session with another node adds 1. While the latest session in the log is odd, the remote server notifies this
// node's subscribers, and the local replica does not. The log thus determines which replica notifies for each log entry, and no
// notification arrives twice.
func (f *Forwarder) newSession() uint64 { return f.o.Boot<<32 + f.sessions.Add(2) }

// Reconcile stops the clients that are no longer needed. It returns false if it must be called again.
func (f *Forwarder) Reconcile() (done bool) {
	done = true
	unused := func(c *Client) bool { return c == nil || !f.o.Router.Uses(c) && c.Idle() }
	takingOver := map[replication.PartitionID]bool{}
	for _, value := range f.servers.Range {
		if s := value.(*Server); s.Partition.Serving() && s.NotifiedRemotely() {
			takingOver[s.id], done = true, false
			if unused(f.Clients()[s.id]) && !s.Partition.Obstacles().NoLeader {
				s.Partition.Begin(f.o.RPC.Self(), f.newSession(), make(outcome, 1))
			}
		}
	}
	for id, c := range f.Clients() {
		if f.o.Router.Forwards(id) {
			continue
		}
		done = false // check again later: even a client that is stopped now may have just begun a session
		if unused(c) && !takingOver[id] {
			left := maps.Clone(f.Clients())
			delete(left, id)
			f.clients.Store(&left)
			c.stop()
		}
	}
	return done
}

// receive passes a message to the server or the client of a partition.
func (f *Forwarder) receive(from mesh.Identity, partition uint32, message []byte) {
	server, _ := f.servers.Load(replication.PartitionID(partition))
	switch client := f.Clients()[replication.PartitionID(partition)]; {
	case forServer(message) && server != nil:
		server.(*Server).Receive(from.Node, message)
	case forServer(message):
		rpc.ForwardMessage.Numbered(f.o.RPC, partition)(from.Node, refusal(message))
	case client != nil && len(message) > 0:
		client.Receive(from.Node, message)
	}
}

// Unlinked ends the sessions with a node whose link is down.
func (f *Forwarder) Unlinked(node uint64) {
	for _, server := range f.servers.Range {
		server.(*Server).Unlinked(node)
	}
	for _, c := range f.Clients() {
		c.Unlinked(node)
	}
}
