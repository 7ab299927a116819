package rpc

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
)

// Method declares a call between nodes.
type Method[Request, Response any] struct {
	Name string // unique, as in "package.Verb"
	// Timeout limits each call. If neither it nor the context sets a limit, the mesh's default of 10 s applies.
	Timeout time.Duration
	// Stage is the stage that the called node must have reached. Before that the call fails with ErrNotReady.
	Stage Stage
	// Public allows calls from nodes that do not belong to the cluster yet. They must still know its secret.
	Public bool
}

// None is the request or response of a method that has none.
type None struct{}

// Result is the outcome of a call to one node.
type Result[Response any] struct {
	Node  uint64
	Value Response
	Err   error
}

// Handle registers the handler of the method. It must be called before the mesh runs. Handlers run concurrently.
func (m Method[Request, Response]) Handle(p *Peers, h func(ctx context.Context, from mesh.Identity, r Request) (Response, error)) {
	form := formOf(m.Name)
	p.handlers[m.Name] = handler{stage: m.Stage, public: m.Public, typed: h,
		encoded: func(ctx context.Context, from mesh.Identity, body []byte) ([]byte, error) {
			var request Request
			if err := form.request.decode(body, &request); err != nil {
				return nil, fmt.Errorf("malformed request for %s: %w", m.Name, err)
			}
			response, err := h(ctx, from, request)
			if err != nil {
				return nil, err
			}
			return form.response.encode(response)
		},
	}
}

// Call calls a node, which may be this one, and blocks until it responds.
func (m Method[Request, Response]) Call(ctx context.Context, p *Peers, node uint64, r Request) (response Response, err error) {
	if m.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.Timeout)
		defer cancel()
	}
	if node != p.self.Node {
		return m.exchange(r, func(kind mesh.Kind, body []byte) ([]byte, error) { return p.transport.Call(ctx, node, kind, body) })
	}
	h, err := p.admit(m.Name, p.self)
	if err != nil {
		return response, err
	}
	return h.typed.(func(context.Context, mesh.Identity, Request) (Response, error))(ctx, p.self, r)
}

// CallAddr calls the node at an address. It also returns that node's identity, if the handshake has succeeded.
// Only ctx limits the call.
func (m Method[Request, Response]) CallAddr(ctx context.Context, p *Peers, addr string, r Request) (peer mesh.Identity, response Response, err error) {
	response, err = m.exchange(r, func(kind mesh.Kind, body []byte) (b []byte, err error) {
		peer, b, err = p.transport.CallAddr(ctx, addr, kind, body)
		return b, err
	})
	return peer, response, err
}

// exchange encodes a request, passes it to send, and decodes the response.
func (m Method[Request, Response]) exchange(r Request, send func(mesh.Kind, []byte) ([]byte, error)) (response Response, err error) {
	form := formOf(m.Name)
	body, err := form.request.encode(r)
	if err != nil {
		return response, err
	}
	body, err = send(form.kind, append([]byte(form.prefix), body...))
	if err != nil {
		return response, codedError{err}
	}
	err = form.response.decode(body, &response)
	return response, err
}

// All sends the same request to several nodes concurrently. The results are in the order of the nodes.
func (m Method[Request, Response]) All(ctx context.Context, p *Peers, nodes []uint64, r Request) []Result[Response] {
	return m.fanOut(ctx, p, nodes, func(uint64) Request { return r })
}

// Each is like All, with a separate request for each node. The results are sorted by node.
func (m Method[Request, Response]) Each(ctx context.Context, p *Peers, requests map[uint64]Request) []Result[Response] {
	return m.fanOut(ctx, p, slices.Sorted(maps.Keys(requests)), func(node uint64) Request { return requests[node] })
}

func (m Method[Request, Response]) fanOut(ctx context.Context, p *Peers, nodes []uint64, request func(node uint64) Request) []Result[Response] {
	return syncx.Map(nodes, func(node uint64) Result[Response] {
		value, err := m.Call(ctx, p, node, request(node))
		return Result[Response]{node, value, err}
	})
}
