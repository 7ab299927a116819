package tiered

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// An operator may talk to a node that lacks some partitions, so lost entries are listed and deleted on all nodes.

// Scope is what Lost and DropLost cover. The zero value is this node alone.
type Scope struct {
	Self       uint64
	Others     []uint64 // the other nodes of the cluster
	Partitions []uint32
}

func (sc Scope) nodes() []uint64 { return append([]uint64{sc.Self}, sc.Others...) }

// nodeStep is a method of a Packer that other nodes can call too.
type nodeStep[Request, Response any] struct {
	method rpc.Method[Request, Response]
	run    func(*Packer, context.Context, Request) (Response, error)
}

var (
	listStep    = nodeStep[listRequest, []groupLosses]{listLost, (*Packer).listOwn}
	dropStep    = nodeStep[dropRequest, rpc.None]{dropLost, (*Packer).dropOwn}
	salvageStep = nodeStep[rpc.None, rpc.None]{salvageLost, (*Packer).awaitSalvage}
)

func (st nodeStep[Request, Response]) handle(s *Store) {
	st.method.Handle(s.peers, func(ctx context.Context, _ mesh.Identity, q Request) (Response, error) {
		return st.run(s.packer.Load(), ctx, q)
	})
}

func (st nodeStep[Request, Response]) call(ctx context.Context, p *Packer, sc Scope, node uint64, q Request) (Response, error) {
	if node == sc.Self {
		return st.run(p, ctx, q)
	}
	return st.method.Call(ctx, p.store.peers, node, q)
}

// nodeLosses is a node's list of the lost entries of one partition.
type nodeLosses struct {
	node uint64
	stats.LostList
}

// gathered has one list for each Raft group that a node has reported.
type gathered map[uint32]nodeLosses

// gather asks all nodes, and ignores those that fail. Of a partition's lists it keeps the shortest
// that is not empty: a longer one has entries that another replica can read.
func (p *Packer) gather(ctx context.Context, sc Scope, q listRequest) (gathered, error) {
	nodes := sc.nodes()
	slices.Sort(nodes) // so that every node chooses the same lists
	replies := syncx.Map(nodes, func(node uint64) []groupLosses {
		groups, err := listStep.call(ctx, p, sc, node, q)
		if err != nil {
			p.o.Logger.Info("cannot list the lost entries of a node", "err", err)
		}
		return groups
	})
	all := gathered{}
	for i, groups := range replies {
		for _, g := range groups {
			kept := all[g.Group].Entries
			if kept == 0 || (g.Lost.Entries > 0 && g.Lost.Entries < kept) {
				all[g.Group] = nodeLosses{nodes[i], g.Lost}
			}
		}
	}
	return all, ctx.Err()
}

func (all gathered) list(sc Scope) stats.LostList {
	var ranges []stats.LostRange
	for _, group := range slices.Sorted(maps.Keys(all)) {
		ranges = append(ranges, all[group].Ranges...)
	}
	list := stats.NewLostList(ranges)
	for _, partition := range sc.Partitions {
		if _, checked := all[uint32(raftstore.GroupOf(partition))]; !checked {
			list.Unchecked = append(list.Unchecked, partition)
		}
	}
	return list
}

// Lost lists the entries that are known to be lost. With verify, each node first reads all its pack
// files. The only error is that of ctx.
func (p *Packer) Lost(ctx context.Context, sc Scope, verify bool) (stats.LostList, error) {
	all, err := p.gather(ctx, sc, listRequest{verify})
	return all.list(sc), err
}

// DropLost deletes the entries that Lost has listed under a digest, and returns their number. It
// succeeds only once no stream on any node uses a lost pack.
func (p *Packer) DropLost(ctx context.Context, sc Scope, digest string) (entries uint64, err error) {
	all, err := p.gather(ctx, sc, listRequest{})
	list := all.list(sc)
	if err == nil && list.Digest != digest {
		return 0, errLossesChanged
	}
	err = cmp.Or(err, list.Incomplete())
	if err == nil {
		err = p.dropOnNodes(ctx, sc, all, dropRequest{DryRun: true})
	}
	if err != nil {
		return 0, fmt.Errorf("nothing was deleted: %w", err)
	}
	if err := p.dropOnNodes(ctx, sc, all, dropRequest{}); err != nil {
		return 0, err
	}
	return list.Entries, cmp.Or(syncx.Map(sc.nodes(), func(node uint64) error {
		_, err := salvageStep.call(ctx, p, sc, node, rpc.None{})
		return err
	})...)
}

// dropOnNodes completes a request for each node that has listed lost entries, and sends it.
func (p *Packer) dropOnNodes(ctx context.Context, sc Scope, all gathered, q dropRequest) error {
	for _, node := range sc.nodes() {
		q.Digests = map[uint32]string{}
		for group, lost := range all {
			if lost.node == node && lost.Entries > 0 {
				q.Digests[group] = lost.Digest
			}
		}
		if len(q.Digests) == 0 {
			continue
		}
		q.Others = slices.DeleteFunc(sc.nodes(), func(other uint64) bool { return other == node })
		if _, err := dropStep.call(ctx, p, sc, node, q); err != nil {
			return err
		}
	}
	return nil
}
