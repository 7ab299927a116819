package membership

import (
	"sync"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
)

// maxBehind is how many log entries a leader may have yet to apply for its counters to be used.
const maxBehind = 256

// throughput counts the entries that the whole cluster adds and acknowledges. A replica's counters start at zero with the replica, and
// also grow while it catches up. So throughput sums the counter increments of one up-to-date replica per partition.
type throughput struct {
	mu                  sync.Mutex
	last                map[uint32]counters // by partition
	added, acknowledged uint64
}

// counters are those of the replica on one node.
type counters struct{ node, added, acknowledged uint64 }

// Throughput returns how many entries the cluster has added and acknowledged since this node started.
func (ob *Observer) Throughput() (added, acknowledged uint64) {
	t := &ob.throughput
	t.mu.Lock()
	defer t.mu.Unlock()
	next := map[uint32]counters{}
	for _, p := range ob.Topology().Partitions {
		number := uint32(p.Number)
		last, known := t.last[number]
		now, ok := ob.countersOf(number)
		switch {
		case !ok:
			now = last
		case known && now.node == last.node && now.added >= last.added && now.acknowledged >= last.acknowledged:
			t.added += now.added - last.added
			t.acknowledged += now.acknowledged - last.acknowledged
		}
		next[number] = now
	}
	t.last = next
	return t.added, t.acknowledged
}

// countersOf returns the counters of this node's replica if that is current, else those of the leader.
func (ob *Observer) countersOf(partition uint32) (counters, bool) {
	id := replication.PartitionID(partition)
	if pt := ob.m.partitions.Get(id); pt != nil && ob.m.Replicas.served(id) && (pt.IsReady() || ob.m.partitions.Follows()) {
		own := pt.Machine.Counts()
		return counters{ob.m.o.Origin.Node, own.Added, own.Acknowledged}, true
	}
	if polled := ob.polled.Load(); polled != nil {
		return leaderCounters(polled, partition)
	}
	return counters{}, false
}

func leaderCounters(polled *cluster.Status, partition uint32) (counters, bool) {
	at := polled.Group(partition + 1)
	for i := 0; at >= 0 && i < len(polled.Nodes); i++ {
		if r := polled.Nodes[i].Replicas[at]; r.Leads && r.Stats != nil && r.Behind <= maxBehind {
			return counters{polled.Nodes[i].ID, r.Stats.Added, r.Stats.Acknowledged}, true
		}
	}
	return counters{}, false
}
