package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Disconnected nodes are dialed every seekEvery at first, and every seekLater once the disconnection has lasted for seekAtFirst.
const (
	seekEvery   = time.Second
	seekAtFirst = time.Minute
	seekLater   = 10 * time.Second
)

// seek tries to reach disconnected nodes until ctx ends. All nodes may have new addresses, so this node dials the addresses in
// Options.Join, and both sides learn each other's address. A node that was removed while it was down has no links either, and learns
// of its removal by asking the others.
func (jn *joiner) seek(ctx context.Context) {
	began := time.Now()
	pace := seekEvery
	timer := time.NewTimer(pace)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		away, alone := jn.unlinked()
		switch {
		case len(away) == 0:
			began = time.Now()
		case time.Since(began) > seekAtFirst:
			pace = seekLater
		default:
			pace = seekEvery
		}
		if len(away) > 0 {
			// Ignore a rejection once this node serves clients: an unrelated node may have one of the join addresses by now. The mesh
			// logs the rejection.
			if err := jn.introduce(ctx); errors.Is(err, ErrRemoved) || err != nil && !jn.c.ready.Load() {
				jn.c.o.Fatal(err)
			}
		}
		if alone {
			jn.checkRemoved(ctx, away)
		}
		timer.Reset(pace)
	}
}

// unlinked returns the members to which this node has no link. alone is true if it has no link at all.
func (jn *joiner) unlinked() (away []uint64, alone bool) {
	known := jn.c.Meta.State().Nodes()
	if len(known) == 0 && jn.c.peers != nil {
		known = jn.c.peers.Nodes
	}
	others := 0
	for _, n := range known {
		if n.ID == jn.c.o.Node {
			continue
		}
		others++
		if !jn.c.Links.get(n.ID).up {
			away = append(away, n.ID)
		}
	}
	return away, others == len(away)
}

// introduce dials the addresses in Options.Join, so that the nodes there learn this node's address.
// It returns the first refusal, or ErrRemoved if any node reports a removal.
func (jn *joiner) introduce(ctx context.Context) (refused error) {
	for _, addr := range jn.c.o.Join {
		try, cancel := context.WithTimeout(ctx, askWithin)
		peer, _, err := hello.CallAddr(try, jn.c.RPC, addr, rpc.None{})
		cancel()
		if isPermanent(err) {
			err = jn.refusal(fmt.Errorf("node at %s: %w", addr, err))
			if refused == nil || errors.Is(err, ErrRemoved) {
				refused = err
			}
			continue
		}
		if peer.Node != 0 && peer.Node != jn.c.o.Node {
			jn.c.Links.recordAddr(peer)
		}
	}
	return refused
}

// askOthers detects a node that once bootstrapped its own single-node cluster and is now configured to join another. Its operator
// would wrongly believe it to be a member there. Startup fails if a node of the other cluster responds, and continues otherwise.
func (jn *joiner) askOthers(ctx context.Context) error {
	if err := jn.introduce(ctx); err != nil {
		return fmt.Errorf("%w; the data directory belongs to a separate single-node cluster: to join, start with an empty data directory; "+
			"to keep the separate cluster, start without --join", err)
	}
	return ctx.Err()
}

// recordAddr records the address that a node advertises.
func (ls *Links) recordAddr(peer mesh.Identity) {
	if peer.Addr == "" || peer.Cluster != ls.c.o.Cluster {
		return
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.linkLocked(peer.Node).addr = peer.Addr
}

// checkRemoved stops this node if another node reports that it was removed.
func (jn *joiner) checkRemoved(ctx context.Context, nodes []uint64) {
	for _, node := range nodes {
		try, cancel := context.WithTimeout(ctx, askWithin)
		_, err := hello.Call(try, jn.c.RPC, node, rpc.None{})
		cancel()
		err = jn.refusal(err)
		if errors.Is(err, ErrRemoved) {
			jn.c.o.Fatal(err)
			return
		}
	}
}
