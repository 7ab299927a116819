package offline

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// oldDir is the data directory of a stopped node, opened read-only.
type oldDir struct {
	*storage.DataDir
	node     uint64
	replicas storage.Replicas
	log      *log.Log
	cold     *tiered.Store
	peers    *cluster.Peers // nil for a standalone node, or if the peers are unknown
}

func openOldDir(fs vfs.FS, dir string, logger *slog.Logger) (*oldDir, error) {
	dataDir, err := storage.OpenReadOnly(fs, dir, storage.ReadOptions{})
	if err != nil {
		return nil, err
	}
	f := &oldDir{DataDir: dataDir}
	err = dataDir.NodeErr()
	if err == nil {
		f.node, err = dataDir.Node().Number()
	}
	if err == nil {
		f.replicas, err = dataDir.Replicas()
	}
	if err == nil {
		f.cold, err = tiered.OpenReadOnly(fs, dir, silent)
	}
	if err == nil {
		f.log, err = log.OpenReadOnly(fs, filepath.Join(dir, storage.LogDirName))
		if damage := new(log.DamageError); errors.As(err, &damage) {
			err = fmt.Errorf("%w; run recover without this directory if another node's directory survives, or restore a backup", err)
		}
	}
	if err != nil {
		return nil, errors.Join(err, dataDir.Close())
	}
	if f.peers, err = cluster.LoadPeers(fs, dir); err != nil {
		logger.Warn("cannot read the addresses of the other nodes: make sure that none of them is running", "code", "cluster-peers-unverified", "err", err)
	}
	return f, nil
}

func (d *oldDir) close() error { return errors.Join(d.log.Close(), d.cold.Close(), d.Close()) }

// replica is a partition's replica in an old directory.
type replica struct {
	of         *oldDir
	stores     replication.Stores
	last, term uint64 // index and term of the last log entry
	committed  uint64 // the node's last known commit index; 0 for version 0.1.0, which did not record it
	snapshot   uint64 // the index of its newest snapshot
}

// replica opens the directory's replica of a partition.
func (d *oldDir) replica(id replication.PartitionID, logger *slog.Logger) (*replica, error) {
	store, err := snapshot.OpenReadOnly(d.FS(), d.Dir(), uint32(raftstore.GroupOf(id)))
	if err != nil {
		return nil, err
	}
	group := d.log.Group(raftstore.GroupOf(id))
	snapshots := raftstore.NewSnapshots(store, group)
	err = raftstore.Reconcile(group, snapshots, logger.With("partition", id))
	if err != nil {
		return nil, fmt.Errorf("partition %s in %s: %w", id, d.Dir(), errors.Join(append(store.Damaged(), err)...))
	}
	of := raftstore.NewLog(snapshots)
	r := &replica{of: d, stores: replication.Stores{Log: of, Snapshots: snapshots}}
	r.last, r.term = snapshots.End()
	r.committed = of.Committed()
	r.snapshot, _ = snapshots.Newest()
	if r.committed > 0 {
		r.committed = max(r.committed, r.snapshot)
	}
	return r, nil
}

// newer reports whether r's log is more up-to-date than o's, by Raft's election rule. Of equal logs it prefers
// the one with less to replay: its node may have deleted the only copy of a pack that earlier entries read.
func (r *replica) newer(o *replica) bool {
	return cmp.Or(cmp.Compare(r.term, o.term), cmp.Compare(r.last, o.last), cmp.Compare(r.snapshot, o.snapshot)) > 0
}
