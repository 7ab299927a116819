package partitions

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// topicsNode implements topics.Node.
type topicsNode struct{ *Set }

func (n topicsNode) Forwards() bool { return len(n.Forwarder.Clients()) > 0 }

func (n topicsNode) HasLeader(id replication.PartitionID) bool {
	if n.Solo != nil {
		return true
	}
	leader, forwarded := n.Forwarder.Leader(id)
	if pt := n.Get(id); pt != nil && !forwarded {
		leader, _, _ = pt.Leader()
	}
	return leader != 0
}

func (n topicsNode) EachState(fn func(state *keyspace.State, maintains bool)) {
	_, paused := n.front.Paused()
	for _, pt := range n.All() {
		maintains := !paused && n.maintains(pt)
		pt.Inspect(func(replication.StateMachine, int64) { fn(pt.Machine.State(), maintains) })
	}
}

func (n topicsNode) Flush() { n.flush() }

func (n topicsNode) BeginSwap(db int) (end func(), err error) {
	if r := n.Router; r.PartitionOf(0) == r.PartitionOf(keyspace.Slots-1) {
		return func() {}, nil // a single partition swaps in any mode
	}
	return n.Modes.coordinator.BeginSwap(db)
}
