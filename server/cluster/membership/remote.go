package membership

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// controlWithin is how long another node may take to act on one of its clients.
const controlWithin = 5 * time.Second

// The RPCs with which operators inspect and control another node.
var (
	getOverview   = rpc.Method[rpc.None, overview.Node]{Name: "membership.Overview", Stage: rpc.Serving}
	restartNode   = rpc.Method[rpc.None, rpc.None]{Name: "membership.Restart"}
	listClients   = rpc.Method[rpc.None, overview.Clients]{Name: "membership.Clients", Timeout: OverviewWithin, Stage: rpc.Serving}
	unblockClient = rpc.Method[unblockRequest, bool]{Name: "membership.UnblockClient", Timeout: controlWithin}
	killClient    = rpc.Method[uint64, bool]{Name: "membership.KillClient", Timeout: controlWithin}
	// getImport returns the status of the Redis import that reports its progress to the called node, or nil.
	getImport = rpc.Method[rpc.None, *overview.Import]{Name: "membership.ImportStatus", Timeout: OverviewWithin, Stage: rpc.Serving}
	// controlImport forwards an operator's action to the Redis import that reports to the called node. The response is empty, or the
	// reason why the action was rejected.
	controlImport = rpc.Method[importRequest, []byte]{Name: "membership.ControlImport", Timeout: controlWithin, Stage: rpc.Serving}
)

type unblockRequest struct {
	Client    uint64
	WithError bool
}

type importRequest struct {
	Action overview.Action
	ID     string
}

// Remote reaches the clients and Redis imports of other nodes, and gives other nodes access to those of this one.
type Remote struct{ m *Membership }

// handle registers the handlers.
func (r Remote) handle() {
	node, front, peers := r.m.o.Node, r.m.front, r.m.Cluster.RPC
	getOverview.Handle(peers, returning(node.Overview))
	listClients.Handle(peers, returning(node.Clients))
	getImport.Handle(peers, returning(node.Import))
	restartNode.Handle(peers, func(context.Context, mesh.Identity, rpc.None) (rpc.None, error) { return rpc.None{}, node.Restart() })
	killClient.Handle(peers, func(_ context.Context, _ mesh.Identity, client uint64) (bool, error) { return front.Kill(client), nil })
	unblockClient.Handle(peers, r.handleUnblock)
	controlImport.Handle(peers, r.handleControlImport)
	rpc.PublishMessage.Handle(peers, r.receivePublished)
}

// returning adapts a function that can't fail to a handler.
func returning[T any](f func() T) func(context.Context, mesh.Identity, rpc.None) (T, error) {
	return func(context.Context, mesh.Identity, rpc.None) (T, error) { return f(), nil }
}

// Clients returns the clients of each other node.
func (r Remote) Clients() []overview.Clients {
	t := r.m.Observer.Topology()
	others := slices.DeleteFunc(slices.Clone(t.Nodes), func(n commands.ClusterNode) bool { return n.ID == t.Self || n.State == commands.NodeRemoved })
	return syncx.Map(others, func(n commands.ClusterNode) (c overview.Clients) {
		if mayAnswer(&n) {
			var err error
			c, err = listClients.Call(r.m.runCtx, r.m.Cluster.RPC, uint64(n.ID), rpc.None{})
			c.Known = err == nil
		}
		c.Node, c.Addr = n.ID.String(), n.Client.String()
		return c
	})
}

// Kill closes the connection of another node's client. It returns false if there is no such client.
func (r Remote) Kill(client uint64) (bool, error) {
	node, remote := r.m.Cluster.NodeOfClient(client)
	if !remote {
		return false, nil
	}
	killed, err := killClient.Call(r.m.runCtx, r.m.Cluster.RPC, node, client)
	if err != nil {
		return false, errors.New("ERR the node that the client is connected to is not responding")
	}
	return killed, nil
}

// Unblock unblocks another node's client in the background. If that node does not respond, done gets false.
func (r Remote) Unblock(client uint64, withError bool, done func(unblocked bool)) {
	r.m.running.Go(func() {
		node, unblocked := r.m.Cluster.NodeOfClient(client)
		if unblocked {
			unblocked, _ = unblockClient.Call(r.m.runCtx, r.m.Cluster.RPC, node, unblockRequest{client, withError})
		}
		done(unblocked)
	})
}

func (r Remote) handleUnblock(ctx context.Context, _ mesh.Identity, q unblockRequest) (bool, error) {
	done := make(chan bool, 1)
	r.m.front.Unblock(q.Client, q.WithError, func(unblocked bool) { done <- unblocked })
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case unblocked := <-done:
		return unblocked, nil
	}
}

// Imports returns the status of the Redis imports that report their progress to other nodes.
func (r Remote) Imports() (all []*overview.Import) {
	for _, result := range getImport.All(r.m.runCtx, r.m.Cluster.RPC, r.m.Observer.Others(), rpc.None{}) {
		if result.Err == nil && result.Value != nil {
			all = append(all, result.Value)
		}
	}
	return all
}

// ControlImport forwards an operator's action to a Redis import that reports its progress to another node.
func (r Remote) ControlImport(action overview.Action, to *overview.Import) error {
	node, _ := commands.ParseNodeID(to.Node) // an invalid ID parses as 0, for which the call fails
	rejection, err := controlImport.Call(r.m.runCtx, r.m.Cluster.RPC, uint64(node), importRequest{action, to.ID})
	switch {
	case err != nil:
		return errors.New("ERR the node that the import reports to is not responding: it may or may not have received the request")
	case len(rejection) > 0:
		return errors.New(string(rejection))
	}
	return nil
}

func (r Remote) handleControlImport(_ context.Context, _ mesh.Identity, q importRequest) ([]byte, error) {
	if err := r.m.o.Node.ControlImport(q.Action, q.ID); err != nil {
		return []byte(err.Error()), nil
	}
	return nil, nil
}

// Publish sends a pub/sub message to all other nodes, which receive it at most once. It never blocks: if a node's queue is full, the
// message is dropped and counted.
//
//	message = kind (1) channel-length (uvarint) channel payload
func (r Remote) Publish(k pubsub.Kind, channel, payload []byte) {
	r.m.Cluster.Broadcast(rpc.PublishMessage, binary.AppendUvarint([]byte{byte(k)}, uint64(len(channel))), channel, payload)
}

func (r Remote) receivePublished(_ mesh.Identity, body []byte) {
	d := decode.Reader{Rest: body}
	if k, channel := pubsub.Kind(d.Byte()), d.Bytes(); !d.Failed && (k == pubsub.Channel || k == pubsub.Shard) {
		r.m.front.PubSub().Publish(k, channel, d.Rest, nil)
		r.m.front.Flush()
	}
}
