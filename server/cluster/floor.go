package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// A node serves only from feature.Floor on, so it raises a cluster that is below that level. This
// would stop every running node that does not support the floor, so the node exits instead if it
// finds one. Members that are down do not count. Once the level has risen, such a node exits at the
// first log entry of that level.

// ErrOldPeer stops a node that cannot raise its cluster to the floor.
var ErrOldPeer = fmt.Errorf("upgrade all nodes to %s first, or stop all nodes before you start this version", feature.VersionOf(feature.Floor))

func (v *Versions) floor() uint32 { return feature.FloorOf(v.c.o.Program.MaxLevel) }

// CheckPeers returns ErrOldPeer if the cluster is below the floor, and a running member does not
// support it. Call it before any Raft group opens, so that the previous binary still finds its data.
func (v *Versions) CheckPeers(ctx context.Context) error {
	level, err := replication.StoredLevel(v.c.o.Stores)
	if v.c.peers == nil || (err == nil && level >= v.floor()) { // Raft reports an unreadable log
		return nil
	}
	return v.findOldPeer(ctx, v.c.peers.Nodes)
}

// peerVersion is what a member has reported. It is zero if the member is down.
type peerVersion struct {
	tooOld error
	level  uint32 // of its meta group
}

func (v *Versions) findOldPeer(ctx context.Context, nodes []meta.Node) error {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	peers := syncx.Map(nodes, func(n meta.Node) peerVersion {
		p := v.askVersion(ctx, n)
		if p.level >= v.floor() {
			cancel() // the other answers do not matter
		}
		return p
	})
	if slices.ContainsFunc(peers, func(p peerVersion) bool { return p.level >= v.floor() }) {
		return nil
	}
	for _, p := range peers {
		if p.tooOld != nil {
			return p.tooOld
		}
	}
	return nil
}

func (v *Versions) askVersion(ctx context.Context, n meta.Node) peerVersion {
	if n.ID == v.c.o.Node {
		return peerVersion{}
	}
	addr, known := v.c.Links.resolve(n.ID)
	if !known {
		addr = n.Addr
	}
	tooOld := func(version string) peerVersion {
		return peerVersion{tooOld: fmt.Errorf("node %s at %s runs version %s: %w", meta.FormatID(n.ID), addr, version, ErrOldPeer)}
	}
	_, list, err := getProgress.CallAddr(ctx, v.c.RPC, addr, rpc.None{})
	if mismatch, ok := errors.AsType[*mesh.VersionError](err); ok && mismatch.IsOlder(n.ID) {
		return tooOld("0.3.0 or earlier")
	}
	own, _ := of(list, metaGroup)
	if own.Program != nil && own.Program.MaxLevel < v.floor() {
		return tooOld(own.Program.Version)
	}
	return peerVersion{level: own.Level}
}

// raiseToFloor blocks until the cluster's level has reached the floor. The leaders of the partitions follow it.
func (v *Versions) raiseToFloor(ctx context.Context) error {
	defer v.raising.Store(false)
	for LevelOf(v.c.Meta.State()) < v.floor() {
		v.raising.Store(true)
		if err := v.findOldPeer(ctx, v.c.Meta.State().Nodes()); err != nil { // it may have started since CheckPeers
			return err
		}
		if v.tryFloor(ctx) != nil && !syncx.Sleep(ctx, idlePace) {
			return ctx.Err()
		}
	}
	return nil
}

func (v *Versions) tryFloor(ctx context.Context) error {
	try, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	s, err := v.c.Meta.Current(try) // another node may have raised the level further
	if err == nil && LevelOf(s) < v.floor() {
		err = v.c.Meta.raise(try, v.floor())
	}
	if err != nil && ctx.Err() == nil {
		v.c.Meta.warnNotRaised(v.floor(), err)
	}
	return err
}

// IsRaisingToFloor reports whether the node's start waits for the cluster's level.
func (v *Versions) IsRaisingToFloor() bool { return v.raising.Load() }
