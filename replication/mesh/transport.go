package mesh

import (
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// raftTime is how long Raft waits for a peer that makes no progress. The links detect a dead peer sooner; this timeout is for a
	// peer with a slow disk.
	raftTime = 5 * time.Second
)

// transport is the Raft transport of one group. It sends requests on the lanes that all groups share.
type transport struct {
	consumer         chan raft.RPC
	heartbeatHandler atomic.Pointer[func(raft.RPC)]

	// NetworkTransport sends and receives only snapshots, each over a connection of its own.
	*raft.NetworkTransport
	layer *layer
}

var (
	_ Transport      = (*transport)(nil)
	_ raft.WithClose = (*transport)(nil)
)

// Transport is the Raft transport of one group.
type Transport interface {
	raft.Transport
	raft.WithPreVote
	// Complete reassembles a request that a leader has sent in pieces. It must be called before Raft receives the request.
	Complete(*raft.AppendEntriesRequest) error
}

// Transport returns the Raft transport of a group, and keeps returning the same one until it is closed. Its addresses are node IDs in
// hex.
func (m *Mesh) Transport(group uint32) Transport {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.transports[group]; t != nil {
		return t
	}
	layer := newLayer(m, group)
	t := &transport{
		consumer:         make(chan raft.RPC),
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Logger: raftLogger(m.logger), Stream: layer, Timeout: raftTime}),
		layer:            layer,
	}
	m.transports[group] = t
	go t.relay()
	return t
}

// relay passes the requests that NetworkTransport receives to the consumer, until the transport is closed.
func (t *transport) relay() {
	for {
		select {
		case <-t.layer.closed:
			return
		case rpc := <-t.NetworkTransport.Consumer():
			select {
			case <-t.layer.closed:
				return
			case t.consumer <- rpc:
			}
		}
	}
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.consumer }

// SetHeartbeatHandler implements raft.Transport.
func (t *transport) SetHeartbeatHandler(handler func(raft.RPC)) { t.heartbeatHandler.Store(&handler) }

// openTransport returns the open transport of a group, nil if there is none.
func (m *Mesh) openTransport(group uint32) *transport {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.transports[group]
}

// Close implements raft.WithClose. All connections of the group are closed.
func (t *transport) Close() error {
	m := t.layer.mesh
	m.mu.Lock()
	if m.transports[t.layer.group] == t {
		delete(m.transports, t.layer.group)
	}
	m.mu.Unlock()
	return t.NetworkTransport.Close() // with its layer and the connections, which ends the transport's goroutines
}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	boundEntries(args)
	message, err := t.sendAhead(id, args)
	if err != nil {
		return err
	}
	return t.exchange(target, message, resp)
}

// RequestVote implements raft.Transport.
func (t *transport) RequestVote(_ raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.exchange(target, args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(_ raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.exchange(target, args, resp)
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(_ raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	node, err := t.nodeAt(target)
	if err != nil {
		return nil, err
	}
	if _, err := t.layer.mesh.lane(node, forExpress); err != nil {
		return nil, err
	}
	return newLanePipeline(t.layer.mesh, node, t.layer.group), nil
}

// exchange sends a request on a lane, and waits for the response.
func (t *transport) exchange(target raft.ServerAddress, request, response any) error {
	node, err := t.nodeAt(target)
	if err != nil {
		return err
	}
	return t.layer.mesh.exchange(node, t.layer.group, request, response)
}

// nodeAt returns the node to which a request is addressed. It fails if the transport is closed.
func (t *transport) nodeAt(target raft.ServerAddress) (uint64, error) {
	if t.IsShutdown() {
		return 0, raft.ErrTransportShutdown
	}
	return nodeOf(string(target))
}

// raftLogger forwards the transport's log lines at debug level. Each is either logged by Raft as well, or concerns a closed
// connection.
func raftLogger(logger *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft-net", Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(raftSink{logger})
	return l
}

type raftSink struct{ logger *slog.Logger }

// Accept implements hclog.SinkAdapter.
func (s raftSink) Accept(_ string, _ hclog.Level, msg string, args ...any) {
	s.logger.Debug("raft transport: "+msg, args...)
}
