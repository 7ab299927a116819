package cluster

import (
	"context"
	"sync/atomic"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Meta is this node's replica of the meta group, the Raft group that stores the nodes, the partitions and the cluster's settings.
type Meta struct {
	c     *Cluster
	meta  *replication.Partition
	state atomic.Pointer[meta.State] // the latest state that this replica has applied
}

// State returns the meta group's state as applied here. The caller must not change it.
func (m *Meta) State() *meta.State { return m.state.Load() }

// publish stores a new state. The meta group's apply goroutine calls it.
func (m *Meta) publish(s *meta.State) {
	m.state.Store(s)
	m.c.wake()
	m.c.o.Host.MetaChanged()
}

// Snapshot takes a snapshot of the meta group. It returns false if nothing has changed.
func (m *Meta) Snapshot() (bool, error) { return m.meta.Snapshot() }

// Current returns a state that includes everything committed before the call (a linearizable read).
func (m *Meta) Current(ctx context.Context) (*meta.State, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	to := make(reply, 1)
	m.meta.Submit([]*replication.Request{{Kind: replication.Read, To: to}})
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case b := <-to:
		_, err := result(b)
		return m.State(), err
	}
}

// IsLeader reports whether this node leads the meta group.
func (m *Meta) IsLeader() bool { return m.meta.Leads() }

// Operate proposes a command that starts or ends a partition operation. See package meta.
func (m *Meta) Operate(ctx context.Context, words ...string) error {
	_, err := m.propose(ctx, words...)
	return err
}

// Spreads reports whether the cluster places replicas on a subset of its nodes by default. A cluster created by an earlier version has
// replicas on all nodes.
func (m *Meta) Spreads() bool {
	_, set := m.State().Setting(spreadSetting)
	return set
}

// spreadSetting is set in clusters that were bootstrapped by a version with replica placement.
const spreadSetting = "spread"
