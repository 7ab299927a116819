package offline

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

// Recover creates the data directory to, for the first node of a new cluster, from the surviving data directories of an old cluster.
// Each partition is replayed to the end of its most up-to-date log. The old directories are not modified. On error or cancellation no
// new directory is created.
func Recover(ctx context.Context, o RecoverOptions, from []string, to string) (_ *Recovery, err error) {
	r := &recoverer{RecoverOptions: o}
	defer func() { err = errors.Join(err, r.close()) }()
	for _, dir := range from {
		if err := r.add(dir, to); err != nil {
			return nil, err
		}
	}
	if err := r.checkLost(ctx); err != nil {
		return nil, err
	}
	for {
		made, err := r.create(ctx, from, to)
		var halt *streams.PackError
		if !errors.As(err, &halt) || r.blocking.has(halt.Number) {
			return made, err
		}
		r.blocking = append(r.blocking, halt.Number)
		r.batches = fsm.BatchStore{}
	}
}

// create makes one attempt to create the new directory.
func (r *recoverer) create(ctx context.Context, from []string, to string) (*Recovery, error) {
	made := &Recovery{Dir: to, From: from, Databases: r.databaseCount()}
	partitions, fill := r.from[0].Node().Partitions, r.copyPartitions
	if slices.ContainsFunc(r.from, func(f *oldDir) bool { return f.replicas.Arranged }) {
		partitions, fill = r.countSlotOwners(ctx), r.redistribute
	}
	err := createDir(r.FS, to, partitions, func(f *newDir) error {
		made.Cluster = f.Node().ClusterID
		if err := fill(ctx, f, made); err != nil {
			return err
		}
		return cluster.SaveSettings(f.FS(), f.Dir(), r.settings(ctx))
	})
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	return made, nil
}

// RecoverOptions configure Recover.
type RecoverOptions struct {
	FS     vfs.FS // file system of the directories
	Table  *commands.Table
	Logger *slog.Logger
	// Dial connects to nodes that may still be running, and TLS returns the configuration for those connections.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	TLS  func() (*tls.Config, error)
	// Databases is the number of databases to use if no directory records it.
	Databases int
}

type recoverer struct {
	RecoverOptions
	from     []*oldDir
	batches  fsm.BatchStore
	blocking blockingPacks
	packing  sync.Mutex  // held while a partition writes packs to the new directory
	meta     *meta.State // the result of metaState, once it has succeeded
}

// add opens an old directory. All directories must belong to the same cluster.
func (r *recoverer) add(dir, to string) error {
	if inside, err := filepath.Rel(dir, to); err == nil && filepath.IsLocal(inside) {
		return fmt.Errorf("%s is inside %s, which must not be modified: choose another location for the new directory", to, dir)
	}
	f, err := openOldDir(r.FS, dir, r.Logger)
	if err != nil {
		return err
	}
	r.from = append(r.from, f)
	first, node := r.from[0].Node(), f.Node()
	if node.ClusterID != first.ClusterID || node.Partitions != first.Partitions {
		return fmt.Errorf("%s belongs to cluster %s with %d partitions, but %s belongs to cluster %s with %d: all directories must be from the same cluster",
			r.from[0].Dir(), first.ClusterID, first.Partitions, dir, node.ClusterID, node.Partitions)
	}
	return nil
}

func (r *recoverer) close() error {
	var errs []error
	for _, f := range r.from {
		errs = append(errs, f.close())
	}
	return errors.Join(errs...)
}

// copyPartitions fills the new directory for a cluster whose slots still have their initial assignment.
func (r *recoverer) copyPartitions(ctx context.Context, to *newDir, made *Recovery) error {
	for id := range to.Node().Partitions {
		p, err := r.newPartitionReplay(to, replication.PartitionID(id))
		if err != nil {
			return err
		}
		found, err := p.run(ctx)
		if err != nil {
			return err
		}
		state, err := to.seed(id, found.Index(), func(w replication.SectionWriter) error {
			made.add(p, found)
			err := found.Write(w)
			p, found = nil, nil // free the state before seed reads the snapshot back
			return err
		})
		if err == nil {
			err = to.packs.Adopt(state)
		}
		if err != nil {
			return err
		}
		made.count(state)
	}
	return nil
}

// partitionReplay rebuilds a partition's state from its most up-to-date log.
type partitionReplay struct {
	*recoverer
	salvageMachine
	best *replica
}

func (r *recoverer) newPartitionReplay(to *newDir, id replication.PartitionID) (*partitionReplay, error) {
	from, err := r.newest(id)
	if err != nil {
		return nil, err
	}
	machine := commands.NewMachine(r.Table, r.databaseCount(), r.Logger)
	machine.SetInitialSlots(hashslot.InitialRange(int(id), r.from[0].Node().Partitions), &r.batches)
	machine.SetGroup(uint32(raftstore.GroupOf(id)))
	if from.of.FromBefore030() {
		machine.UseRulesOf020()
	}
	r.batches.Reached(uint32(id), 0)
	for _, other := range r.from {
		if other != from.of {
			from.of.cold.AddFallback(other.cold)
		}
	}
	return &partitionReplay{r, salvageMachine{
		Machine: fsm.Machine{Table: r.Table, Commands: machine, Batches: &r.batches}, id: id, from: from.of.cold, packing: &r.packing,
		salvager: salvager{to: to.packs}, blocking: r.blocking,
	}, from}, nil
}

func (p *partitionReplay) run(ctx context.Context) (*replication.Recovered, error) {
	defer p.batches.Gone(uint32(p.id))
	found, err := replication.Recover(ctx, &p.salvageMachine, replication.Options{ID: p.id, Knows: p.RecoverOptions.Table.Level(), Logger: p.Logger}, p.best.stores)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.best.of.Dir(), err)
	}
	return found, nil
}

var errNotJoined = errors.New("the node had not joined yet")

// newest returns the most up-to-date replica in the old directories, by Raft's election rule.
func (r *recoverer) newest(id replication.PartitionID) (best *replica, err error) {
	for _, f := range r.from {
		if id != replication.Meta && !slices.Contains(f.replicas.Has, uint32(id)) {
			continue
		}
		has, err := f.replica(id, r.Logger)
		if err != nil {
			return nil, err
		}
		if best == nil || has.newer(best) {
			best = has
		}
	}
	if best.last == 0 {
		return nil, fmt.Errorf("partition %s has no data in %s: %w", id, best.of.Dir(), errNotJoined)
	}
	return best, nil
}

// databaseCount returns the number of databases of the old cluster or standalone node. A directory of version 0.1.0 may not record it.
func (r *recoverer) databaseCount() int {
	if peers := r.peers(); peers != nil && peers.Databases > 0 {
		return peers.Databases
	}
	if n, err := r.from[0].Databases(); err == nil && n > 0 {
		return n
	}
	return r.Databases
}

// settings returns the settings that CONFIG SET has persisted for the cluster or the standalone node. If they can't be read, recovery
// continues without them, and the new node uses its configuration file.
func (r *recoverer) settings(ctx context.Context) map[string]string {
	found, err := cluster.LoadSettings(r.FS, r.from[0].Dir())
	if r.peers() != nil {
		var state *meta.State
		state, err = r.metaState(ctx)
		found = cluster.Settings(state)
	}
	if err != nil {
		r.Logger.Warn("cannot recover the settings persisted by CONFIG SET: set them again", "code", "config-not-recovered", "err", err)
		return nil
	}
	return found
}

// metaState replays the most up-to-date replica of the meta group. The state is never nil, but is incomplete after an error.
func (r *recoverer) metaState(ctx context.Context) (*meta.State, error) {
	if r.meta != nil {
		return r.meta, nil
	}
	from, err := r.newest(replication.Meta)
	if err != nil {
		return new(meta.State), err
	}
	state, err := cluster.RecoverState(ctx, from.stores, r.Table.Level(), r.Logger)
	if err == nil {
		r.meta = state
	}
	return state, err
}

// missingQuorum returns the addresses of the voters whose data directories were not supplied, or nil if those voters form no quorum.
// Only a quorum can have acknowledged writes that are in none of the supplied directories.
func (r *recoverer) missingQuorum(voters []uint64) (addrs []string) {
	for _, node := range voters {
		if !r.has(node) {
			addrs = append(addrs, r.addr(node))
		}
	}
	if majority := len(voters)/2 + 1; len(addrs) < majority {
		return nil
	}
	return addrs
}

func (r *recoverer) has(node uint64) bool {
	for _, f := range r.from {
		if f.node == node {
			return true
		}
	}
	return false
}

// addr returns the last known address of a node, or else its ID.
func (r *recoverer) addr(node uint64) string {
	if peers := r.peers(); peers != nil {
		if addr, ok := peers.Addr(node); ok {
			return addr
		}
	}
	return "node " + string(replication.ServerID(node))
}

// add records a recovered partition.
func (r *Recovery) add(of *partitionReplay, found *replication.Recovered) {
	from := of.best
	p := RecoveredPartition{Partition: int(of.id), From: from.of.Dir(), Last: from.last, Time: found.Time, Voters: len(found.Voters), Lacks: of.missingQuorum(found.Voters)}
	if p.Voters > 1 && from.committed > 0 { // a standalone node's log has no uncommitted entries
		p.Uncertain = from.last - from.committed
	}
	r.Partitions, r.Lost = append(r.Partitions, p), append(r.Lost, of.lost...)
	r.addDoubts(of.Commands.Doubts())
}

// count counts the keys of a state.
func (r *Recovery) count(state *keyspace.State) {
	for i := range state.Databases() {
		r.Keys += state.DB(i).Visible()
	}
}
