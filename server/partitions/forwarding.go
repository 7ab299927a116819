package partitions

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/forward"
)

// forwardingReplica implements forward.Replica.
type forwardingReplica struct {
	*Partition
	*replication.Sessions
}

func (r forwardingReplica) Slots() hashslot.Assignment { return r.Ownership().Assignment }

func (r forwardingReplica) Accepts() bool { return r.Serving() && r.IsReady() && !r.Follows() }

func (r forwardingReplica) Prepare(q *replication.Request, deadline time.Time) error {
	if routing.NeedsMemory(q) && r.set.o.Memory.Exceeds(0) || (replicaMemory{r.set}).lacksForSettings(q) {
		return routing.WithSpaceAdvice(q, r.set.Packer.MemoryError())
	}
	shortenIf(q, func() bool { return r.set.o.Memory.Exceeds(0) })
	if r.set.Packer.Active.Load() {
		r.set.Packer.PrefetchWithin(q, time.Until(deadline))
	}
	return nil
}

// replicaMemory implements commands.Memory.
type replicaMemory struct{ set *Set }

func (m replicaMemory) View() commands.Views { return m.set.Stats.Views() }

func (m replicaMemory) OutOfMemory(more int64) bool { return m.set.o.Memory.Exceeds(more) }

func (m replicaMemory) lacksForSettings(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return cmd != nil && cmd.SettingsExceedMemory(m, q.DB, q.Args) || slices.ContainsFunc(q.Exec, m.lacksForSettings)
}

// forwardingFront implements forward.Frontend and forward.Router.
type forwardingFront struct{ *Set }

func (f forwardingFront) Flush() { f.flush() }

func (f forwardingFront) Returned(r *replication.Request) { f.ClusterRouter.Returned(r) }

func (f forwardingFront) Tracks() bool { return f.front.Tracked().Active() }

func (f forwardingFront) Emit(to replication.Replier, e commands.Effect) {
	f.emit(to, []commands.Effect{e})
}

func (f forwardingFront) Read(r *replication.Request, keys [][]byte) {
	for _, one := range append([]*replication.Request{r}, r.Exec...) {
		if one.Client != nil { // all commands of a transaction have the same client
			f.All()[0].watcher.rememberKeys(one, keys)
			return
		}
	}
}

func (f forwardingFront) Changed(r *replication.Request, keys []string) {
	if r != nil && len(r.Exec) > 0 {
		r = r.Exec[0]
	}
	switch table := f.front.Tracked(); {
	case !table.Active():
	case keys == nil:
		table.InvalidateAll()
	default:
		table.Invalidate(keys, trackerOf(r))
	}
}

func (f forwardingFront) Refresh() { f.ClusterRouter.Refresh() }

func (f forwardingFront) Uses(client *forward.Client) bool { return f.ClusterRouter.Uses(client) }

func (f forwardingFront) Forwards(id replication.PartitionID) bool {
	w, exists := f.Layout.placement(id)
	return exists && !w.Local
}
