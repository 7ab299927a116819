package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Recruit is a node without a data directory that waits to be added to a cluster. It accepts any caller that knows the secret.
type Recruit struct {
	Mesh mesh.Options // set Self (with an empty cluster ID), Secret, TLS, Listener, Dial and Logger
}

// Wait blocks until a cluster member asks this node to join, and returns that member's cluster. It closes the listener.
func (r *Recruit) Wait(ctx context.Context) (*Peers, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	told := make(chan *Peers, 1)
	o := r.Mesh
	o.Resolve = func(uint64) (string, bool) { return "", false }
	m := mesh.New(o)
	recruit.Handle(rpc.New(o.Self(), m), func(_ context.Context, from mesh.Identity, cluster peersJSON) (none rpc.None, _ error) {
		p, err := decodePeers(cluster, nil)
		switch {
		case err != nil:
			return none, err
		case p.Cluster != from.Cluster:
			return none, fmt.Errorf("cluster ID mismatch: node %s belongs to %q but sent %q", meta.FormatID(from.Node), from.Cluster, p.Cluster)
		}
		select {
		case told <- p:
			cancel() // this may lose the response, which is harmless: the caller polls until this node has joined
			return none, nil
		default:
			return none, errors.New("the node has already been asked to join a cluster")
		}
	})
	err := m.Run(ctx)
	select {
	case p := <-told:
		return p, nil
	default:
	}
	if err == nil {
		err = ctx.Err()
	}
	return nil, err
}

// errOfAnother is returned when the node to be added already belongs to a cluster.
var errOfAnother = errors.New("only a node that was started with an empty data directory and --join wait can be added")

// Recruit makes the node that waits at an address join this cluster. It returns once the meta group lists the node, which then still
// has to catch up.
func (c *Cluster) Recruit(ctx context.Context, addr string) error {
	s := c.Meta.State()
	if !joinable(s) {
		return errNotYet
	}
	if err := c.joiner.checkAuthentication(); err != nil {
		return err
	}
	peer, _, err := recruit.CallAddr(ctx, c.RPC, addr, c.joiner.describe(s))
	var remote *mesh.RemoteError
	var refused *mesh.RefusedError
	switch {
	case errors.As(err, &refused) && refused.OtherCluster:
		return fmt.Errorf("node at %s: %w: %w", addr, err, errOfAnother)
	case errors.As(err, &remote), peer.Node == 0: // the node has refused, or none has answered
		return fmt.Errorf("node at %s: %w", addr, err)
	}
	if err := syncx.Until(ctx, busyPace, func() bool { return c.Meta.hasNode(peer.Node) }); err != nil {
		return fmt.Errorf("node %s at %s was asked to join, but has not joined yet: %w", meta.FormatID(peer.Node), addr, err)
	}
	return nil
}

// answerRecruit rejects the call, because this node already belongs to a cluster.
func (jn *joiner) answerRecruit(context.Context, mesh.Identity, peersJSON) (rpc.None, error) {
	return rpc.None{}, fmt.Errorf("the node already belongs to cluster %s", jn.c.o.Cluster)
}
