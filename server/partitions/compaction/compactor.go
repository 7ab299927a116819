package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/partitions"
)

const (
	// phaseWithin allows for rewriting a whole disk. A lost link is noticed sooner.
	phaseWithin = 24 * time.Hour
	// catchUpWithin limits the wait for a Raft group's committed entries.
	catchUpWithin = 30 * time.Second
	// maxRounds and roundPause limit the wait for a partition's next leader.
	maxRounds  = 10
	roundPause = time.Second
)

// The calls that run a phase on a node. Each returns the partitions that it has covered.
var (
	rewrite = rpc.Method[rpc.None, []uint32]{Name: "compaction.Rewrite", Timeout: phaseWithin, Stage: rpc.Serving}
	purge   = rpc.Method[rpc.None, []uint32]{Name: "compaction.PurgeWithLog", Timeout: phaseWithin, Stage: rpc.Serving}
)

var errChanging = errors.New("nodes, partitions or leaders are changing: check millrace cluster status")

// Cluster is the node's view of its cluster.
type Cluster interface {
	// Current returns the metadata, with all that was committed before the call.
	Current(context.Context) (*meta.State, error)
	UpNodes() []uint64
}

// Compactor runs compactions. It is safe for concurrent use.
type Compactor struct {
	set     *partitions.Set
	cluster Cluster // nil on a standalone node
	peers   *rpc.Peers
	running syncx.Mutex // held during a phase
}

// New returns the Compactor of a node.
func New(set *partitions.Set) *Compactor { return &Compactor{set: set, running: syncx.NewMutex()} }

// Join extends compactions to a cluster, and registers their calls. It must precede Run.
func (c *Compactor) Join(peers *rpc.Peers, cluster Cluster) {
	c.peers, c.cluster = peers, cluster
	rewrite.Handle(peers, func(ctx context.Context, _ mesh.Identity, _ rpc.None) ([]uint32, error) { return c.rewrite(ctx) })
	purge.Handle(peers, func(ctx context.Context, _ mesh.Identity, _ rpc.None) ([]uint32, error) { return c.purge(ctx) })
}

// Run erases the entries that were deleted before the call. It purges even after a failed rewrite,
// which frees space for the next run.
func (c *Compactor) Run(ctx context.Context) error {
	if c.cluster != nil {
		return c.runInCluster(ctx)
	}
	rewritten, rewriteErr := c.rewrite(ctx)
	purged, purgeErr := c.purge(ctx)
	if rewriteErr == nil && purgeErr == nil && !slices.Equal(rewritten, purged) {
		return errChanging
	}
	return cmp.Or(rewriteErr, purgeErr)
}

func (c *Compactor) runInCluster(ctx context.Context) error {
	before, err := c.placement(ctx)
	if err != nil {
		return err
	}
	for _, node := range before.nodes {
		if !slices.Contains(c.cluster.UpNodes(), node) {
			return fmt.Errorf("node %s is down: start it, or remove it from the cluster", commands.NodeID(node))
		}
	}
	rewritten := before.rewriteAll(ctx, func() []result { return rewrite.All(ctx, c.peers, before.nodes, rpc.None{}) })
	purged := purge.All(ctx, c.peers, before.nodes, rpc.None{})
	for _, r := range slices.Concat(rewritten, purged) {
		if r.Err != nil {
			return fmt.Errorf("node %s: %w", commands.NodeID(r.Node), r.Err)
		}
	}
	after, err := c.placement(ctx)
	if err == nil && (!reflect.DeepEqual(before, after) || !after.coveredBy(rewritten, purged)) {
		return errChanging
	}
	return err
}

// placement determines which nodes store which data.
type placement struct {
	nodes      []uint64
	partitions []meta.Partition
}

func (c *Compactor) placement(ctx context.Context) (p placement, err error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpWithin)
	defer cancel()
	state, err := c.cluster.Current(ctx)
	if err != nil {
		return p, fmt.Errorf("read the cluster's metadata: %w", err)
	}
	if len(state.Migrations()) > 0 {
		return p, errChanging
	}
	for _, n := range state.Nodes() {
		p.nodes = append(p.nodes, n.ID)
	}
	p.partitions = state.Layout()
	return p, nil
}

type result = rpc.Result[[]uint32]

// rewriteAll repeats the first phase until it has failed or covered every partition. Leaders move
// without any failure, for example after a node has joined.
func (p placement) rewriteAll(ctx context.Context, round func() []result) (all []result) {
	for range maxRounds {
		all = append(all, round()...)
		failed := slices.ContainsFunc(all, func(r result) bool { return r.Err != nil })
		if failed || p.coveredBy(all, nil) || !syncx.Sleep(ctx, roundPause) {
			break
		}
	}
	return all
}

// coveredBy reports whether each partition was rewritten on some node, and purged on all of its nodes.
func (p placement) coveredBy(rewritten, purged []result) bool {
	for _, pt := range p.partitions {
		covers := func(r result) bool { return slices.Contains(r.Value, pt.Number) }
		lacks := func(r result) bool { return pt.On(r.Node) && !covers(r) }
		if !slices.ContainsFunc(rewritten, covers) || slices.ContainsFunc(purged, lacks) {
			return false
		}
	}
	return true
}
