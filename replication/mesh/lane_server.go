package mesh

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// maxQueuedRequests bounds the requests of one group that wait for Raft on one lane.
const maxQueuedRequests = 16

var (
	errGroupBusy    = errors.New("too many requests are waiting for the Raft group")
	errGroupTimeout = errors.New("timed out waiting for the Raft group")
)

// laneServer is the accepting side of a lane. Its reader never waits for a group, so a group that is stuck delays no other.
type laneServer struct {
	*frames
	mesh    *Mesh
	sender  []byte        // the peer's Raft address
	closed  chan struct{} // closed when the connection has ended
	workers sync.WaitGroup

	mu     sync.Mutex                  // guards queues
	queues map[queueKey][]*laneRequest // a key is present while a worker runs for it
}

// queueKey identifies a queue of requests that are handled in order. Heartbeats have their own, so that they do not wait for the disk.
type queueKey struct {
	group     uint32
	heartbeat bool
}

type laneRequest struct {
	id      uint64
	command any
	timeout *time.Timer   // sends an error response, unless it is stopped first
	expired chan struct{} // closed when the timeout has fired
}

// serveLane handles the requests on a lane until the connection ends.
func (m *Mesh) serveLane(c *connection) {
	s := &laneServer{
		frames: newFrames(c.conn, laneQueue), mesh: m, sender: []byte(nodeAddr(c.peer.Node).String()),
		closed: make(chan struct{}), queues: map[queueKey][]*laneRequest{},
	}
	err := s.serve(s.receive)
	m.logger.Debug("Raft connection from node closed", "node", fmt.Sprintf("%016x", c.peer.Node), "err", err)
	close(s.closed)
	s.workers.Wait()
}

func (s *laneServer) receive(frame []byte) error {
	id, group, command := decodeRequest(frame, s.sender)
	if command == nil {
		return errUnexpected
	}
	key := queueKey{group, isHeartbeat(command)}

	s.mu.Lock()
	defer s.mu.Unlock()
	queue, running := s.queues[key]
	if len(queue) >= maxQueuedRequests {
		s.respond(id, raft.RPCResponse{Error: errGroupBusy})
		return nil
	}
	r := &laneRequest{id: id, command: command, expired: make(chan struct{})}
	r.timeout = time.AfterFunc(raftTime, func() {
		s.respond(id, raft.RPCResponse{Error: errGroupTimeout})
		close(r.expired)
	})
	s.queues[key] = append(queue, r)
	if !running {
		s.workers.Go(func() { s.work(key) })
	}
	return nil
}

// isHeartbeat reports whether a request may bypass Raft's main loop, by the same rule as raft.NetworkTransport.
func isHeartbeat(command any) bool {
	a, ok := command.(*raft.AppendEntriesRequest)
	return ok && a.Term != 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// work handles the requests of one queue until it is empty.
func (s *laneServer) work(key queueKey) {
	for r := s.next(key); r != nil; r = s.next(key) {
		response := s.handle(key, r)
		if r.timeout.Stop() {
			s.respond(r.id, response)
		}
	}
}

// next dequeues a request. If there is none, it removes the queue and returns nil.
func (s *laneServer) next(key queueKey) *laneRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.queues[key]
	if len(queue) == 0 {
		delete(s.queues, key)
		return nil
	}
	r := queue[0]
	queue[0], s.queues[key] = nil, queue[1:]
	return r
}

// handle passes a request to its group, and waits for the response.
func (s *laneServer) handle(key queueKey, r *laneRequest) raft.RPCResponse {
	t := s.mesh.openTransport(key.group)
	if t == nil {
		return raft.RPCResponse{Error: fmt.Errorf("raft group %d is not open on node %016x", key.group, s.mesh.options.Self().Node)}
	}
	responses := make(chan raft.RPCResponse, 1)
	rpc, consumer := raft.RPC{Command: r.command, RespChan: responses}, t.consumer
	if fastPath := t.heartbeatHandler.Load(); key.heartbeat && fastPath != nil && *fastPath != nil {
		(*fastPath)(rpc)
		consumer = nil
	}
	for {
		select {
		case consumer <- rpc:
			consumer = nil
		case response := <-responses:
			return response
		case <-r.expired:
			return raft.RPCResponse{Error: errGroupTimeout}
		case <-t.layer.closed:
			return raft.RPCResponse{Error: raft.ErrTransportShutdown}
		case <-s.closed:
			return raft.RPCResponse{Error: errClosed}
		}
	}
}

func (s *laneServer) respond(id uint64, response raft.RPCResponse) {
	if !s.send(encodeResponse(id, response).buf) {
		_ = s.conn.Close() // the peer would otherwise wait for this response forever
	}
}
