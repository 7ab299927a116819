package cluster

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/millrace-io/millrace/replication/mesh"
)

// Client ids are unique in the cluster: the bits from clientBits on are the node's number minus
// one. So the first node gives the same ids as a node on its own. All ids are exact in a double,
// which is how JavaScript reads them.
const clientBits = 38

// FirstClientID returns the id from which this node counts the ids of its clients. It is known once
// Ready has returned, and never changes.
func (c *Cluster) FirstClientID() uint64 {
	n, _ := c.State().Node(c.o.Node)
	return uint64(max(n.Order, 1)-1) << clientBits
}

// errNoAnswer: the node that the client is connected to does not answer.
var errNoAnswer = errors.New("ERR the node that the client is connected to does not answer")

// Unblock ends the wait of a blocked client of another node. unblocked is false when the client was
// not waiting. local says that the id belongs to a client of this node, which Unblock leaves to the
// caller.
func (c *Cluster) Unblock(ctx context.Context, client uint64, withError bool) (unblocked, local bool, err error) {
	n, ok := c.State().ByOrder(uint32(client>>clientBits) + 1)
	switch {
	case !ok:
		return false, false, nil
	case n.ID == c.o.Node:
		return false, true, nil
	}
	body := append(binary.LittleEndian.AppendUint64(nil, client), 0)
	if withError {
		body[8] = 1
	}
	b, err := c.mesh.Call(ctx, n.ID, callUnblock, body)
	if err != nil {
		return false, false, errNoAnswer
	}
	return len(b) == 1 && b[0] == 1, false, nil
}

func (c *Cluster) answerUnblock(ctx context.Context, _ mesh.Identity, body []byte) ([]byte, error) {
	if len(body) != 9 {
		return nil, errors.New("malformed call")
	}
	done := make(chan bool, 1)
	c.o.Unblock(binary.LittleEndian.Uint64(body), body[8] == 1, func(unblocked bool) { done <- unblocked })
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case unblocked := <-done:
		if unblocked {
			return []byte{1}, nil
		}
		return []byte{0}, nil
	}
}

// AskClients asks a node for its clients, in a format of the caller's. A node of 0.2.0 or older can't answer.
func (c *Cluster) AskClients(ctx context.Context, node uint64) ([]byte, error) {
	return c.mesh.Call(ctx, node, callClients, nil)
}

// AskMove asks a node about the import that is its client, in a format of the caller's. A node of 0.2.0 or older can't answer.
func (c *Cluster) AskMove(ctx context.Context, node uint64, question []byte) ([]byte, error) {
	return c.mesh.Call(ctx, node, callMove, question)
}

// End ends the connection of a client of another node. It returns false if there is no such client.
func (c *Cluster) End(ctx context.Context, client uint64) (bool, error) {
	n, ok := c.State().ByOrder(uint32(client>>clientBits) + 1)
	if !ok || n.ID == c.o.Node {
		return false, nil
	}
	b, err := c.mesh.Call(ctx, n.ID, callEnd, binary.LittleEndian.AppendUint64(nil, client))
	if err != nil {
		return false, errNoAnswer
	}
	return len(b) == 1 && b[0] == 1, nil
}

func (c *Cluster) answerEnd(_ context.Context, _ mesh.Identity, body []byte) ([]byte, error) {
	if len(body) != 8 {
		return nil, errors.New("malformed call")
	}
	if c.o.End(binary.LittleEndian.Uint64(body)) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}
