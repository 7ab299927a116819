package partitions

import (
	"fmt"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
)

// Stats reports on the replicas of this node.
type Stats struct {
	set *Set
}

// Partitions returns the statistics of each partition. t is the cluster's topology, or nil on a standalone node.
func (st *Stats) Partitions(t *commands.Topology) []stats.Partition {
	here := st.set.Serving()
	all := make([]stats.Partition, len(here))
	for i, pt := range here {
		index, bytes := pt.snapshots.Newest()
		applied := pt.Applied()
		all[i] = stats.Partition{
			Number: int(pt.ID), Slots: pt.Ownership().Len(), Bytes: pt.dataset.Load() + pt.packs.Sums().PackSize,
			Applied: applied, Unsaved: applied - min(applied, index), SnapshotBytes: bytes, QueuedBytes: pt.Backlog(),
			Counts: pt.Machine.Counts(), Differing: pt.Differing(), Elections: pt.Elections(), Forwarded: pt.Forwarded(),
		}
		all[i].Leads = pt.Leads()
		if all[i].Leads { // ask the replica, because the topology may still name this node as leader after it has stepped down
			all[i].Replicas = otherReplicas(t, int(pt.ID))
			all[i].ToGive, all[i].Moving = moving(t.Partition(int(pt.ID)))
		}
		all[i].Led = all[i].Leads || pt.Follows() || follows(t, int(pt.ID))
	}
	return all
}

func moving(p *commands.ClusterPartition) (toGive, replicas int) {
	if p != nil && p.Gives != nil {
		toGive = 100 - p.Gives.Percent
	}
	if p != nil && p.Moves != nil {
		replicas = len(p.Moves.From) + len(p.Moves.To)
	}
	return toGive, replicas
}

// follows reports whether another, reachable node leads a partition.
func follows(t *commands.Topology, partition int) bool {
	p := t.Partition(partition)
	return p != nil && p.Leader != 0 && p.Leader != t.Self
}

// otherReplicas returns the lag of the other replicas of a partition that this node leads.
func otherReplicas(t *commands.Topology, partition int) (others []stats.Replica) {
	p := t.Partition(partition)
	if p == nil || p.Leader != t.Self {
		return nil
	}
	for _, r := range p.Replicas {
		if r.Node != t.Self && r.Lag >= 0 {
			others = append(others, stats.Replica{Node: r.Node.String(), Behind: uint64(r.Lag)})
		}
	}
	return others
}

// Databases returns the statistics of the non-empty databases.
func (st *Stats) Databases() (all []stats.Database) {
	for _, pt := range st.set.Serving() {
		pt.Inspect(func(_ replication.StateMachine, now int64) {
			state := pt.Machine.State()
			for i := range state.Databases() {
				if db := state.DB(i); db.Visible() > 0 {
					all = append(all, stats.Database{
						Partition: int(pt.ID), Number: i, Keys: db.Visible(),
						Expiring: db.Expires(), ExpiringHashes: db.ExpiringHashes(), AverageTTL: db.AverageTTL(now),
					})
				}
			}
		})
	}
	return all
}

// Scripts returns the highest script and function counts of any partition.
func (st *Stats) Scripts() (highest stats.Scripts) {
	st.set.Inspect(func(m *commands.Machine) {
		f := m.Scripts()
		highest.Cached, highest.Functions = max(highest.Cached, f.Cached), max(highest.Functions, f.Functions)
	})
	return highest
}

// Views returns a read-only view of the state of each replica that serves this node's clients.
func (st *Stats) Views() (all commands.Views) {
	for _, pt := range st.set.Serving() {
		all = append(all, pt.Commands().At(pt.Clock()))
	}
	return all
}

// ViewsOf is like Views, for the given partitions.
func (st *Stats) ViewsOf(ids []replication.PartitionID) (all commands.Views, err error) {
	for _, id := range ids {
		pt := st.set.Get(id)
		if pt == nil {
			return nil, fmt.Errorf("the node has no replica of partition %s", id)
		}
		all = append(all, pt.Commands().At(pt.Clock()))
	}
	return all, nil
}

// Now returns the replicated clock of partition 0.
func (s *Set) Now() time.Time { return time.UnixMilli(s.All()[0].Clock()) }

// Sizes returns the size in bytes of a replica's in-memory state, and of its packs (cold stream entries on disk).
func (pt *Partition) Sizes() (memory, packs int64) {
	return pt.dataset.Load(), pt.packs.Sums().PackSize
}

// Worked returns the total time that the replica has spent applying log entries.
func (pt *Partition) Worked() time.Duration { return time.Duration(pt.worked.Load()) }

// Running returns how long the replica has been applying the current log entry, or 0.
func (pt *Partition) Running() time.Duration {
	began := pt.applying.Load()
	if began == 0 {
		return 0
	}
	return time.Since(pt.set.o.Started) - time.Duration(began)
}

// Running returns the longest time for which a replica has been applying its current log entry.
func (st *Stats) Running() (longest time.Duration) {
	for _, pt := range st.set.All() {
		longest = max(longest, pt.Running())
	}
	return longest
}

// ReadPercent returns the progress of log replay at startup.
func (st *Stats) ReadPercent() int {
	applied, last := uint64(0), uint64(0)
	for _, pt := range st.set.All() {
		applied += pt.Applied()
		last += max(pt.Applied(), pt.group.LastIndex())
	}
	return int(applied * 100 / max(last, 1))
}

// Blocked counts the blocked requests, and the keys that they are blocked on.
func (st *Stats) Blocked() (all replication.Blocked) {
	for _, pt := range st.set.All() {
		b := pt.Blocked()
		all.Requests += b.Requests
		all.WithDeadline += b.WithDeadline
		all.Keys += b.Keys
		all.KeysOfGroups += b.KeysOfGroups
	}
	for _, a := range st.set.Forwarder.Clients() {
		b := a.Blocked()
		all.Requests += b.Requests
		all.WithDeadline += b.WithDeadline
	}
	all.Requests = max(all.Requests-st.set.Router.Surplus(), 0)
	return all
}

// ResetCounts resets the statistics counters of all partitions and of tiered storage.
func (st *Stats) ResetCounts() {
	st.set.o.Disk.Packs.ResetCounts()
	for _, pt := range st.set.All() {
		pt.Machine.ResetCounts()
	}
}
