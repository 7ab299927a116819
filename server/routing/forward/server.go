package forward

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Replica is a local replica, as a server uses it. replication.Partition documents the methods that have no comment here.
type Replica interface {
	Submit([]*replication.Request)
	Cancel(*replication.Request)
	Unblock(r *replication.Request, withError bool, done func(bool))
	Leader() (node, term uint64, known bool)
	Obstacles() replication.Obstacles
	Follows() bool

	// These methods keep sessions and their replies in the replicated state, which prevents duplicate execution.
	Begin(node, session uint64, to replication.Replier)
	Current(node uint64) uint64
	MissedReplies(node, heard uint64) (kept []replication.Kept, upto uint64, all bool)
	Answered() uint64

	// Slots returns the slots that the partition owns.
	Slots() hashslot.Assignment
	// Serving reports whether the replica serves this node's clients, and Accepts whether a session may begin.
	Serving() bool
	Accepts() bool
	// Prepare returns the error reply for a request that must not run. It sets the request's Load function if data must first be read
	// from disk, or memory be freed. Load does not wait for memory beyond the deadline.
	Prepare(r *replication.Request, deadline time.Time) error
}

// Server is the forwarding server of a local replica. It executes requests that other nodes forward.
type Server struct {
	forwarder *Forwarder
	id        replication.PartitionID
	Partition Replica
	Send      func(to uint64, body ...[]byte) bool

	running sync.WaitGroup
	all     atomic.Pointer[[]*session] // the newest session of each client node; nil if there are none

	mu     sync.Mutex // guards the fields below, and writes to all
	byNode map[uint64]*session
	closed bool
}

// NewServer returns the server for a replica. It receives no message before Open.
func (f *Forwarder) NewServer(id replication.PartitionID, r Replica) *Server {
	return &Server{forwarder: f, id: id, Partition: r, Send: rpc.ForwardMessage.Numbered(f.o.RPC, uint32(id)), byNode: map[uint64]*session{}}
}

// Open makes the server reachable for other nodes, until Close.
func (s *Server) Open() { s.forwarder.servers.Store(s.id, s) }

// NotifiedRemotely reports whether another node's server, not this replica, sends the partition's notifications to local subscribers.
func (s *Server) NotifiedRemotely() bool {
	session := s.Partition.Current(s.forwarder.o.RPC.Self())
	return !s.Partition.Follows() && session%2 == 1 && session>>32 == s.forwarder.o.Boot
}

// Receive handles a message from a client. It does not retain the message.
func (s *Server) Receive(node uint64, message []byte) {
	d := &decode.Reader{Rest: message[1:]}
	number, count := d.Uvarint(), d.Uvarint()
	s.mu.Lock()
	v := s.byNode[node]
	if count == 0 && !s.closed && s.Partition.Accepts() && (v == nil || v.number < number) {
		if v != nil {
			v.end()
		}
		v = newServerSession(s, node, number)
		s.byNode[node] = v
		s.publishLocked()
		s.running.Go(v.read)
		s.running.Go(v.write)
	}
	s.mu.Unlock()
	if v == nil || v.number != number {
		s.Send(node, refusal(message))
	} else {
		v.enqueue(count, bytes.Clone(d.Rest))
	}
}

// refusal returns the reply to a client's message for a session that this node does not serve.
func refusal(message []byte) []byte {
	d := &decode.Reader{Rest: message[1:]}
	return appendEvent(appendNumbers([]byte{toClient}, d.Uvarint(), 0, 0, 0, 0, 0, 0), eventBye)
}

func (s *Server) publishLocked() {
	if len(s.byNode) == 0 {
		s.all.Store(nil)
	} else {
		s.all.Store(new(slices.Collect(maps.Values(s.byNode))))
	}
}

func (s *Server) forget(v *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byNode[v.node] == v {
		delete(s.byNode, v.node)
		s.publishLocked()
	}
}

func (s *Server) sessions() []*session {
	if s == nil {
		return nil
	}
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// SessionCount returns the number of nodes that have a session. It returns 0 for a nil Server.
func (s *Server) SessionCount() int { return len(s.sessions()) }

// Unlinked ends the session of a node whose link is down.
func (s *Server) Unlinked(node uint64) {
	for _, v := range s.sessions() {
		if v.node == node {
			v.end()
		}
	}
}

// Close ends all sessions, and rejects new ones.
func (s *Server) Close() {
	s.forwarder.servers.CompareAndDelete(s.id, s)
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, v := range s.sessions() {
		v.end()
	}
	s.running.Wait()
}

// Flush triggers the sending of all pending events. It does not block.
func (s *Server) Flush() {
	for _, v := range s.sessions() {
		if v.unflushed.Swap(false) {
			v.due.Notify()
		}
	}
}

// Moved notifies the clients that the partition's slots have changed. It does not block.
func (s *Server) Moved() {
	for _, v := range s.sessions() {
		v.due.Notify()
	}
}

// Tracks reports whether a connection on any client node uses client-side caching.
func (s *Server) Tracks() bool {
	return slices.ContainsFunc(s.sessions(), func(v *session) bool { return v.tracks.Load() })
}

// Changed sends the clients invalidations for the keys that r has changed. r may be nil. Without keys, all keys are invalidated.
func (s *Server) Changed(r *replication.Request, keys []string) {
	var to any
	if r != nil {
		to = r.Client
	}
	for _, v := range s.sessions() {
		if v.tracks.Load() {
			v.add(func(b []byte) []byte { return appendList(appendEvent(b, eventChanged, v.numberOf(to)), keys...) })
		}
	}
}

// Emit sends the clients the notifications for subscribers that the request with this Replier has caused.
func (s *Server) Emit(to replication.Replier, effects []commands.Effect) {
	for _, v := range s.sessions() {
		if s.Partition.Current(v.node) != v.number {
			continue // another replica notifies that node
		}
		v.add(func(b []byte) []byte {
			for _, e := range effects {
				if e.Kind == commands.KeyEvent || e.Kind == commands.Published || e.Kind == commands.PublishedShard {
					b = appendBytes(appendBytes(appendEvent(b, eventEffect, v.numberOf(to), uint64(e.Kind), uint64(e.DB)), e.Event), e.Key)
				}
			}
			return b
		})
	}
}

// Read reports to the forwarding client the keys that its request has read and may cache. It returns false if the request was not
// forwarded.
func Read(r *replication.Request, keys [][]byte) bool {
	c, ok := r.Client.(*serverCall)
	if ok {
		c.session.add(func(b []byte) []byte { return appendList(appendEvent(b, eventRead, c.forwarded.Number), keys...) })
	}
	return ok
}
