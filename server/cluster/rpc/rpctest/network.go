package rpctest

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// ErrUnreachable is the error of a call that Drop has dropped, or that is for an unknown node.
var ErrUnreachable = errors.New("node unreachable")

// Network connects nodes. It delivers a call or a message on the sender's goroutine. The zero value is an empty network.
type Network struct {
	nodes sync.Map // *endpoint by node ID

	// Drop, if set, reports whether a call or a message is lost. Set it before the network is used.
	Drop func(from, to uint64) bool
}

// endpoint implements rpc.Transport for one node.
type endpoint struct {
	network  *Network
	self     mesh.Identity
	calls    [256]func(context.Context, mesh.Identity, []byte) ([]byte, error)
	messages [256]func(mesh.Identity, []byte)
}

// Add adds a node that has reached rpc.Serving. It replaces an earlier node with that ID.
func (n *Network) Add(node uint64) *rpc.Peers {
	e := &endpoint{network: n, self: mesh.Identity{Node: node, Boot: 1, Cluster: "test"}}
	p := rpc.New(e.self, e)
	p.SetStage(rpc.Serving)
	n.nodes.Store(node, e)
	return p
}

func (e *endpoint) reach(to uint64) (*endpoint, bool) {
	value, _ := e.network.nodes.Load(to)
	peer, known := value.(*endpoint)
	return peer, known && (e.network.Drop == nil || !e.network.Drop(e.self.Node, to))
}

func (e *endpoint) Call(ctx context.Context, to uint64, kind mesh.Kind, body []byte) ([]byte, error) {
	peer, up := e.reach(to)
	if !up {
		return nil, ErrUnreachable
	}
	response, err := peer.calls[kind](ctx, e.self, body)
	if err != nil {
		return nil, &mesh.RemoteError{Text: err.Error()}
	}
	return response, ctx.Err()
}

func (e *endpoint) CallAddr(context.Context, string, mesh.Kind, []byte) (mesh.Identity, []byte, error) {
	return mesh.Identity{}, nil, ErrUnreachable
}

func (e *endpoint) Send(to uint64, kind mesh.Kind, body ...[]byte) bool {
	peer, up := e.reach(to)
	if up && peer.messages[kind] != nil {
		peer.messages[kind](e.self, bytes.Join(body, nil))
	}
	return up
}

func (e *endpoint) HandleCall(kind mesh.Kind, h func(context.Context, mesh.Identity, []byte) ([]byte, error)) {
	e.calls[kind] = h
}

func (e *endpoint) Handle(kind mesh.Kind, h func(mesh.Identity, []byte)) { e.messages[kind] = h }
