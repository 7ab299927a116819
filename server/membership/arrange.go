package membership

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/cluster"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions"
)

// arrangeAgain is how long the node waits after it could not add a replica.
const arrangeAgain = time.Second

// look has the goroutines that follow the meta group look at its state.
func (m *Membership) look() {
	for _, ch := range []chan struct{}{m.changed, m.ordered} {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}

// arrange gives the node the replicas that the meta group wants it to have, and drops the others, until ctx ends.
func (m *Membership) arrange(ctx context.Context) {
	for {
		var again <-chan time.Time
		if pause := m.arrangeOnce(ctx); pause > 0 {
			again = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.changed:
		case <-again:
		}
	}
}

// arrangeOnce returns when it has to be called again; 0: after the next change.
func (m *Membership) arrangeOnce(ctx context.Context) (pause time.Duration) {
	state := m.State()
	var layout []partitions.Wanted
	for _, p := range state.Layout() {
		id := replication.PartitionID(p.Number)
		layout = append(layout, partitions.Wanted{ID: id, Share: p.Share})
		if m.partitions.Get(id) != nil {
			continue
		}
		pt, err := m.partitions.Add(ctx, m.running, id, m.Cluster.Membership)
		if err != nil {
			m.failed(ctx, "this node can't begin a replica", id, err)
			pause = arrangeAgain
			continue
		}
		m.AddPartition(id, pt.Partition)
		m.o.Logger.Info("this node has a new replica", "partition", id)
	}
	m.partitions.Lay(layout)
	for _, pt := range m.partitions.All() {
		if _, there := state.Partition(uint32(pt.ID)); there {
			continue
		}
		if m.partitions.Mover.Uses(pt.Partition) {
			pause = watchEvery
			continue
		}
		m.DropPartition(pt.ID)
		if err := m.partitions.Drop(ctx, pt); err != nil {
			m.failed(ctx, "a replica that has left this node can't be deleted yet", pt.ID, err)
			continue
		}
		m.o.Logger.Info("this node has dropped a replica", "partition", pt.ID)
	}
	m.refresh()
	return pause
}

func (m *Membership) failed(ctx context.Context, what string, id replication.PartitionID, err error) {
	if ctx.Err() == nil {
		m.o.Logger.Warn(what, "partition", id, "err", err)
	}
}

// waitsFor reports whether the node can't serve clients before a replica is ready. A partition without slots may never have a leader, and one that is
// about to lose them may be dropped meanwhile.
func (m *Membership) waitsFor(pt *partitions.Partition) bool {
	state := m.State()
	p, there := state.Partition(uint32(pt.ID))
	return pt.ID == 0 || there && p.Len() > 0 && !state.Hands(p.Number)
}

// figuresOf implements cluster.Options.Figures.
func (m *Membership) figuresOf(partition uint32) *cluster.Figures {
	pt := m.partitions.Get(replication.PartitionID(partition))
	if pt == nil {
		return nil
	}
	f := &cluster.Figures{Share: pt.Holding().Share}
	f.Memory, f.Packs = pt.Sizes()
	if waits, orders := m.waits.Load(), m.State().Handovers(); waits != nil && len(orders) > 0 && orders[0].From == partition {
		f.Waits = *waits
	}
	return f
}
