package membership

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
)

// clusterHost implements cluster.Host.
type clusterHost struct{ *Membership }

func (h clusterHost) MetaChanged() {
	h.o.Node.MetaChanged(h.Cluster.Meta.State())
	h.Replicas.changed.Notify()
	h.resharder.MetaChanged()
}

func (h clusterHost) LinkChanged(node uint64, up bool) {
	h.subscriptions.Linked(node, up)
	if !up {
		h.partitions.Forwarder.Unlinked(node)
	}
}

func (h clusterHost) MaxVoters() int {
	own, saved := h.o.Live.Config(), cluster.Settings(h.Cluster.Meta.State()) // a node that is starting has not applied the saved settings yet
	c := config.Config{MaxVoters: cmp.Or(saved["max-voters"], own.MaxVoters), Replicas: cmp.Or(saved["replicas"], own.Replicas)}
	return c.MaxVotersIn(h.Cluster.Meta.LimitsVoters())
}

func (h clusterHost) Load() cluster.Load {
	c := h.o.Live.Config()
	l := cluster.Load{Zone: c.Zone, MaxMemory: cmp.Or(c.MaxMemory, machine.Memory()), Missing: h.o.Disk.Packs.Missing()}
	l.Memory, l.Full = h.o.Node.Memory()
	if !l.Full || h.lastBelowLimit.Load() == nil {
		h.lastBelowLimit.Store(new(time.Now()))
	}
	l.Full = l.Full && time.Since(*h.lastBelowLimit.Load()) > fullFor
	if b := h.o.Node.Backups(); b.File != "" {
		l.Backup = cluster.Backup{At: b.Last, File: b.File, Bytes: b.Bytes, Skew: new(h.skew())}
	}
	l.Unsplit = h.resharder.Unsplit()
	if s := h.o.Disk.Space(); s.Free >= 0 && s.Size > 0 {
		l.Disk, l.DiskSize, l.Reserve = s.Size-s.Free, s.Size, s.LogReserve(c)
	}
	return l
}

func (h clusterHost) ReplicaStats(partition uint32) *cluster.ReplicaStats {
	pt := h.partitions.Get(replication.PartitionID(partition))
	if pt == nil {
		return nil
	}
	f := &cluster.ReplicaStats{Share: pt.Ownership().Assignment, Worked: pt.Worked(), InUse: h.partitions.InUse(pt)}
	f.Memory, f.Packs = pt.Sizes()
	counts := pt.Machine.Counts()
	f.Added, f.Acknowledged = counts.Added, counts.Acknowledged
	f.Waits, f.Stalled = h.resharder.Obstacle(partition)
	return f
}

// fullFor is how long a node must exceed maxmemory before other nodes reject writes to its partitions. Under load it may exceed the
// limit briefly, until cold entries are on disk.
const fullFor = 5 * time.Second
