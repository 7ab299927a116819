package rpc

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/millrace-io/millrace/replication/mesh"
)

// Transport carries calls and messages. *mesh.Mesh implements it, and package rpctest does so in memory.
type Transport interface {
	Call(ctx context.Context, to uint64, kind mesh.Kind, body []byte) ([]byte, error)
	CallAddr(ctx context.Context, addr string, kind mesh.Kind, body []byte) (mesh.Identity, []byte, error)
	HandleCall(kind mesh.Kind, handler func(ctx context.Context, from mesh.Identity, body []byte) ([]byte, error))
	Send(to uint64, kind mesh.Kind, body ...[]byte) bool
	Handle(kind mesh.Kind, handler func(from mesh.Identity, body []byte))
}

// Stage is how far a node has got in its startup.
type Stage uint32

// The stages, in order.
const (
	Starting Stage = iota // the node may still be replaying its log
	Joined                // it has the current state of the meta group
	Serving               // it serves clients
)

// Peers is a node's endpoint for calls and messages. It is safe for concurrent use once all handlers are registered.
type Peers struct {
	self      mesh.Identity
	transport Transport
	handlers  map[string]handler // by method name
	stage     atomic.Uint32

	sent, received, dropped atomic.Uint64
}

// handler is the registered handler of a method.
type handler struct {
	stage   Stage
	public  bool
	typed   any // for calls from this node
	encoded func(ctx context.Context, from mesh.Identity, body []byte) ([]byte, error)
}

// New returns the endpoint of a node. It takes over all calls that arrive on the transport.
func New(self mesh.Identity, t Transport) *Peers {
	p := &Peers{self: self, transport: t, handlers: map[string]handler{}}
	for kind := callHello; kind <= callNamed; kind++ {
		t.HandleCall(kind, func(ctx context.Context, from mesh.Identity, body []byte) ([]byte, error) {
			name, request := methodOf(kind, body)
			h, err := p.admit(name, from)
			if err != nil {
				return nil, err
			}
			return h.encoded(ctx, from, request)
		})
	}
	return p
}

// Self returns the ID of this node.
func (p *Peers) Self() uint64 { return p.self.Node }

// SetStage records this node's startup stage. A node that is shutting down returns to Joined.
func (p *Peers) SetStage(s Stage) { p.stage.Store(uint32(s)) }

// admit returns the handler of a method, or an error if the caller may not use it now.
func (p *Peers) admit(name string, from mesh.Identity) (handler, error) {
	h, known := p.handlers[name]
	switch {
	case !known:
		return h, fmt.Errorf("%w %.60q", ErrUnknownMethod, name)
	case !h.public && from.Cluster != p.self.Cluster:
		return h, errors.New("the caller belongs to another cluster")
	case Stage(p.stage.Load()) < h.stage:
		return h, ErrNotReady
	}
	return h, nil
}
