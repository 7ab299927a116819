package assembly

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/online"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/observe/recorder"
	"github.com/millrace-io/millrace/server/partitions"
)

// clusterNode implements membership.Node.
type clusterNode struct{ n *Node }

func (c clusterNode) Overview() overview.Node   { return c.n.collector.OwnOverview() }
func (c clusterNode) Clients() overview.Clients { return c.n.collector.OwnClients() }
func (c clusterNode) Import() *overview.Import  { return c.n.collector.OwnImport() }
func (c clusterNode) Backups() stats.Backups    { return c.n.backups.Schedule.Stats() }
func (c clusterNode) Restart() error            { return c.n.restart() }
func (c clusterNode) Memory() (int64, bool)     { return c.n.memory.Used(), c.n.memory.Refuses() }
func (c clusterNode) MetaChanged(s *meta.State) { c.n.role.Observe(s) }

func (c clusterNode) AwaitRole(ctx context.Context) error { return c.n.awaitRole(ctx) }

func (c clusterNode) ControlImport(action overview.Action, id string) error {
	return c.n.diagnostics.Import.RequestAction(action, id, time.Now())
}

// standbyReplica implements standby.Replica.
type standbyReplica struct {
	*partitions.Partition
	*replication.Follower
}

// standbyReplicas implements standby.Replicas.
type standbyReplicas struct {
	*partitions.Follower
	set        *partitions.Set
	membership *membership.Membership // nil on a standalone node
}

func (r standbyReplicas) Now() time.Time { return r.set.Now() }
func (r standbyReplicas) Follows() bool  { return r.set.Follows() }

func (r standbyReplicas) All() (all []standby.Replica) {
	for _, pt := range r.set.All() {
		all = append(all, standbyReplica{pt, pt.Follower})
	}
	return all
}

func (r standbyReplicas) Follow(ctx context.Context) error {
	if r.membership != nil {
		return r.membership.Replicas.Follow(ctx)
	}
	return r.Follower.Follow(ctx)
}

func (r standbyReplicas) Lead(ctx context.Context, anew bool) error {
	if r.membership != nil {
		return r.membership.Replicas.Lead(ctx, anew)
	}
	return r.Follower.Lead(ctx, false, nil)
}

// observer is the interface of *membership.Observer. On a standalone node it is nil, so that the components get a nil interface rather
// than one that holds a nil pointer.
type observer interface {
	online.Cluster
	standby.Cluster
	recorder.Cluster
	partitions.Cluster
}
