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

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/cluster"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/fsm"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Recover makes the data folder to of a new node, which begins a new cluster, from the folders of nodes that are left of
// an old one. Each partition goes to the end of the newest log that there is. The old folders are only read. After an
// error, or when ctx ends before, there is no new folder.
func Recover(ctx context.Context, o RecoverOptions, from []string, to string) (_ *Recovery, err error) {
	r := &recovering{RecoverOptions: o}
	defer func() { err = errors.Join(err, r.close()) }()
	for _, dir := range from {
		if err := r.add(dir, to); err != nil {
			return nil, err
		}
	}
	if err := r.checkLost(ctx); err != nil {
		return nil, err
	}
	partitions := r.from[0].Node().Partitions
	made := &Recovery{Dir: to, From: from, Databases: r.databaseCount()}
	err = makeFolder(r.FS, to, partitions, func(f *newFolder) error {
		made.Cluster = f.Node().ClusterID
		for i := range partitions {
			if err := r.partition(ctx, f, replication.PartitionID(i), made); err != nil {
				return err
			}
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

// RecoverOptions are what a recovery works with.
type RecoverOptions struct {
	FS     vfs.FS // has the folders
	Table  *commands.Table
	Logger *slog.Logger
	// Dial reaches nodes that may run still, and TLS returns how they are secured.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	TLS  func() (*tls.Config, error)
	// Databases is the number of databases if no folder tells it.
	Databases int
}

type recovering struct {
	RecoverOptions
	from []*oldFolder
}

// add opens an old folder. All of them must be of one cluster.
func (r *recovering) add(dir, to string) error {
	if inside, err := filepath.Rel(dir, to); err == nil && filepath.IsLocal(inside) {
		return fmt.Errorf("%s lies in %s, in which nothing may change: choose another place for the new folder", to, dir)
	}
	f, err := openOldFolder(r.FS, dir, r.Logger)
	if err != nil {
		return err
	}
	r.from = append(r.from, f)
	first, node := r.from[0].Node(), f.Node()
	if node.ClusterID != first.ClusterID || node.Partitions != first.Partitions {
		return fmt.Errorf("%s is of cluster %s with %d partitions, %s of cluster %s with %d: give the folders of one cluster",
			r.from[0].Dir(), first.ClusterID, first.Partitions, dir, node.ClusterID, node.Partitions)
	}
	return nil
}

func (r *recovering) close() error {
	var errs []error
	for _, f := range r.from {
		errs = append(errs, f.close())
	}
	return errors.Join(errs...)
}

// partition gives the new folder a partition, from the newest log of it.
func (r *recovering) partition(ctx context.Context, to *newFolder, id replication.PartitionID, made *Recovery) error {
	from, err := r.newest(id)
	if err != nil {
		return err
	}
	machine := commands.NewMachine(r.Table, r.databaseCount(), r.Logger)
	machine.Holds(routing.KeysIn(id, r.from[0].Node().Partitions))
	machine.InGroup(uint32(raftstore.GroupOf(id)))
	if len(r.from) > 1 {
		from.of.shelf.Among(otherFolders(slices.DeleteFunc(slices.Clone(r.from), func(f *oldFolder) bool { return f == from.of })))
	}
	salvage := &salvaging{Machine: fsm.Machine{Table: r.Table, Commands: machine}, from: from.of.shelf, to: to.packs}
	found, err := replication.Recover(ctx, salvage, replication.Options{
		ID: id, Knows: r.Table.Level(), Logger: r.Logger,
	}, from.stores)
	if err != nil {
		return fmt.Errorf("%s: %w", from.of.Dir(), err)
	}
	if salvage.err != nil {
		return salvage.err
	}
	made.Lost = append(made.Lost, salvage.lost...)
	p := RecoveredPartition{Partition: int(id), From: from.of.Dir(), Last: from.last, Time: found.Time, Voters: len(found.Voters), Lacks: r.lacking(found.Voters)}
	if p.Voters > 1 && from.committed > 0 { // the log of a node on its own has nothing that is not committed
		p.Uncertain = from.last - from.committed
	}
	state, err := to.seed(int(id), found.Index(), func(w replication.SectionWriter) error {
		err := found.Write(w)
		found = nil // lets go of its memory, before seed reads what was written
		return err
	})
	if err != nil {
		return err
	}
	made.add(p, state)
	return to.packs.Adopt(state)
}

// newest returns the replica that Raft would elect of those in the old folders.
func (r *recovering) newest(id replication.PartitionID) (best *replica, err error) {
	for _, f := range r.from {
		has, err := f.replica(id, r.Logger)
		if err != nil {
			return nil, err
		}
		if best == nil || has.newer(best) {
			best = has
		}
	}
	if best.last == 0 {
		return nil, fmt.Errorf("partition %s: nothing of it is in %s: the node had not joined yet", id, best.of.Dir())
	}
	return best, nil
}

// databaseCount returns how many databases the cluster had, or the node on its own. A folder of version 0.1.0 may not say it.
func (r *recovering) databaseCount() int {
	if peers := r.peers(); peers != nil && peers.Databases > 0 {
		return peers.Databases
	}
	if n, err := r.from[0].Databases(); err == nil && n > 0 {
		return n
	}
	return r.Databases
}

// settings returns the settings that CONFIG SET has changed for the whole cluster, or for the node on its own. If they can't be
// read, the recovery goes on without them: the new node then uses those of its file.
func (r *recovering) settings(ctx context.Context) map[string]string {
	found, err := cluster.LoadSettings(r.FS, r.from[0].Dir())
	if r.peers() != nil {
		var from *replica
		if from, err = r.newest(replication.Meta); err == nil {
			found, err = cluster.RecoverSettings(ctx, from.stores, r.Table.Level(), r.Logger)
		}
	}
	if err != nil {
		r.Logger.Warn("the settings that CONFIG SET has changed for good are not recovered: set them again", "err", err)
		return nil
	}
	return found
}

// lacking returns the addresses of the voters without a folder if they are a majority: only then may they have acknowledged
// changes that no folder here has.
func (r *recovering) lacking(voters []uint64) (addrs []string) {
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

func (r *recovering) has(node uint64) bool {
	for _, f := range r.from {
		if f.node == node {
			return true
		}
	}
	return false
}

// addr returns the last known address of a node, or its id.
func (r *recovering) addr(node uint64) string {
	if peers := r.peers(); peers != nil {
		if addr, ok := peers.Addr(node); ok {
			return addr
		}
	}
	return "node " + string(replication.ServerID(node))
}

// add notes a partition and its state.
func (r *Recovery) add(p RecoveredPartition, state *keyspace.State) {
	r.Partitions = append(r.Partitions, p)
	var c BackupContent
	c.count(state)
	r.Keys += c.Keys
}
