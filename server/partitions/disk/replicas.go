package disk

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// Replica is a partition's on-disk state, apart from its log.
type Replica struct {
	ID        replication.PartitionID
	Snapshots *snapshot.Store
	Restored  Restored // the state preloaded from the replica's newest snapshot
}

// Replicas returns the replicas that the data directory had when it was opened. Later calls return nil.
func (d *Disk) Replicas() []Replica {
	all := d.replicas
	d.replicas = nil
	return all
}

// openReplicas opens the snapshots of all replicas.
func (d *Disk) openReplicas() (err error) {
	if d.list, err = d.DataDir.Replicas(); err != nil {
		return err
	}
	for _, id := range d.list.Has {
		r, err := d.openReplica(replication.PartitionID(id))
		if err != nil {
			return err
		}
		d.replicas = append(d.replicas, r)
	}
	return nil
}

func (d *Disk) openReplica(id replication.PartitionID) (Replica, error) {
	s, err := snapshot.Open(d.fs, d.DataDir.Dir(), uint32(raftstore.GroupOf(id)))
	if err == nil {
		s.SetPacer(d.Pacer)
	}
	return Replica{ID: id, Snapshots: s}, err
}

// Resharded reports whether the data directory's partitions have changed since it was created.
func (d *Disk) Resharded() bool {
	d.listMu.Lock()
	defer d.listMu.Unlock()
	return d.list.Arranged
}

// AddReplica adds a replica to the data directory.
func (d *Disk) AddReplica(id replication.PartitionID) (Replica, error) {
	d.listMu.Lock()
	defer d.listMu.Unlock()
	if err := d.finishDropsLocked(); err != nil {
		return Replica{}, err
	}
	r, err := d.openReplica(id)
	if err == nil && !slices.Contains(d.list.Has, uint32(id)) {
		has := append(slices.Clone(d.list.Has), uint32(id))
		slices.Sort(has)
		err = d.keep(storage.Replicas{Has: has})
	}
	return r, err
}

// DropReplica deletes the log entries and the snapshots of a stopped replica. Its term and vote are kept. After an error, FinishDrops
// retries the deletion.
func (d *Disk) DropReplica(id replication.PartitionID) error {
	d.listMu.Lock()
	defer d.listMu.Unlock()
	d.list.Has = slices.DeleteFunc(d.list.Has, func(has uint32) bool { return has == uint32(id) })
	d.list.Drops = append(d.list.Drops, uint32(id))
	d.listChanged = true
	return d.finishDropsLocked()
}

// FinishDrops deletes what is left of dropped replicas. Until then their entries keep the log from being truncated.
func (d *Disk) FinishDrops() error {
	d.listMu.Lock()
	defer d.listMu.Unlock()
	return d.finishDropsLocked()
}

func (d *Disk) finishDropsLocked() error {
	if len(d.list.Drops) == 0 {
		return nil
	}
	if d.listChanged { // persist the list first, so that a restart does not open a partly deleted replica
		if err := d.keep(d.list); err != nil {
			return err
		}
	}
	for _, id := range d.list.Drops {
		group := raftstore.GroupOf(replication.PartitionID(id))
		if err := errors.Join(snapshot.Remove(d.fs, d.DataDir.Dir(), uint32(group)), d.Log.Group(group).Reset(0, 0)); err != nil {
			return err
		}
	}
	if err := d.Log.Sync(); err != nil {
		return err
	}
	return d.keep(storage.Replicas{Has: d.list.Has})
}

func (d *Disk) keep(list storage.Replicas) error {
	list.Arranged = true
	err := d.DataDir.SaveReplicas(list)
	if err == nil {
		d.list = list
		d.listChanged = false
	}
	return err
}
