package reshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/placement"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/routing"
)

const (
	// calmFor is how long rebalancing waits after a node comes up, because more nodes may follow.
	calmFor = time.Minute
	// busyFor is how long a partition must use half a core before it is split.
	busyFor = 10 * time.Minute
	// splitAgain is the retry delay after a failed split.
	splitAgain = time.Minute
)

// rebalancer starts the operations that package placement proposes, while this node leads the meta group.
type rebalancer struct {
	*Resharder
	began time.Time
	work  map[uint32]*work
}

// work is the rebalancer's record of a partition's load.
type work struct {
	at      time.Time     // when the last sample was taken
	worked  time.Duration // the leader's cumulative busy time at that sample
	busy    time.Time     // since when the partition has used at least half a core; zero if it uses less
	refused time.Time     // when a split last failed
}

// unsplit holds the reasons why automatic splits have failed, by partition. Only the leader of the meta group has them.
type unsplit map[uint32]string

// RunRebalancer starts automatic splits and replica moves while this node leads the meta group, until ctx ends.
func (r *Resharder) RunRebalancer(ctx context.Context) {
	p := &rebalancer{Resharder: r, began: time.Now(), work: map[uint32]*work{}}

	if r.Live.Config().AutoPartitions {
		r.Logger.Info("automatic splits are deferred until this node has observed which keys are used together", "for", routing.CrossSlotWindow)
	}
	p.placeNewCluster(ctx)
	syncx.EveryTick(ctx, time.Second, func() {
		r.CrossSlotUse.Turn(time.Now())
		if r.Meta.IsLeader() && !r.Replicas.Follows() {
			p.rebalance(ctx)
		}
	})
}

func (re *rebalancer) rebalance(ctx context.Context) {
	state, polled := re.Meta.State(), re.Observer.Polled()
	if polled.Version != state.Version() {
		return // wait until the polled node status reflects the latest change of the meta state
	}
	re.start(ctx, state, placement.Next(re.cluster(state, polled)))
}

func (re *rebalancer) start(ctx context.Context, state *meta.State, operations []placement.Operation) {
	for _, o := range operations {
		within, cancel := context.WithTimeout(ctx, time.Minute)
		words, err := re.words(within, state, o)
		if err == nil {
			err = re.Meta.Operate(within, words...)
		}
		cancel()
		if err == nil {
			re.Logger.Info("automatic rebalance scheduled", "order", strings.Join(words[:3], " "), "why", o.Why)
		}
		if o.Kind == placement.Split {
			re.noteSplit(o.Partition, err)
		}
	}
}

// noteSplit records why a split failed, or clears the reason on success. Other nodes learn it when they poll this node.
func (re *rebalancer) noteSplit(partition uint32, err error) {
	next := unsplit{}
	if was := re.unsplit.Load(); was != nil {
		maps.Copy(next, *was)
	}
	delete(next, partition)
	if err != nil {
		re.work[partition].refused, next[partition] = time.Now(), err.Error()
	}
	re.unsplit.Store(&next)
}

func (re *rebalancer) words(ctx context.Context, state *meta.State, o placement.Operation) ([]string, error) {
	if o.Kind == placement.Place {
		return meta.PlaceArgs(o.Partition, o.Nodes, o.Why), nil
	}
	part, _ := state.Partition(o.Partition)
	slot := int(part.First)
	if o.Kind == placement.Split {
		together := []hashslot.Range{}
		for _, a := range crossSlotUse.All(ctx, re.RPC, re.Links.UpNodes(), rpc.None{}) {
			if a.Err != nil {
				return nil, fmt.Errorf("node %s cannot report which keys its clients use together: %w", meta.FormatID(a.Node), a.Err)
			}
			together = append(together, a.Value.Ranges...)
		}
		var err error
		if slot, err = re.middle(ctx, int(o.Partition), together); err != nil {
			return nil, err
		}
		if slot == int(part.First) {
			return nil, errors.New("the partition's data is in one hash slot, " +
				"or in slots that transactions, scripts or multi-key commands such as MSET use together")
		}
	}
	return []string{meta.CmdSplit, fmt.Sprint(o.Partition), strconv.Itoa(slot), o.Why}, nil
}

// cluster returns the input for the placement rules.
func (re *rebalancer) cluster(state *meta.State, polled *cluster.Status) *placement.Cluster {
	settings := re.Live.Config()
	c := &placement.Cluster{Replicas: settings.ReplicasIn(re.Meta.Spreads()), Splits: settings.AutoPartitions}
	c.Waits = len(state.Migrations()) > 0 || re.Links.HasInterrupted()
	for _, n := range polled.Nodes {
		node := placement.Node{
			ID: n.ID, Zone: n.Load.Zone, Up: n.Answered && n.Phase != meta.Joining, Leaving: n.Phase == meta.Leaving,
			Room: placement.Size{Memory: n.Load.MaxMemory, Disk: n.Load.DiskSize}, Other: placement.Size{Memory: n.Load.Memory, Disk: n.Load.Disk},
		}
		since := re.began
		if n.Since.After(since) {
			since = n.Since
		}
		if !n.Linked {
			node.Down = time.Since(since)
		}
		c.Waits = c.Waits || n.Linked && time.Since(since) < calmFor
		for _, r := range n.Replicas {
			if r.Stats != nil {
				size := sizeOf(r.Stats)
				node.Other.Memory, node.Other.Disk = max(node.Other.Memory-size.Memory, 0), max(node.Other.Disk-size.Disk, 0)
			}
		}
		c.Nodes = append(c.Nodes, node)
	}
	known := map[uint32]*work{}
	for i, part := range state.Layout() {
		g := &polled.Groups[i+1]
		w := cmp.Or(re.work[part.Number], new(work))
		known[part.Number] = w.sample(g.Stats.Worked)
		coming, going := PendingMoves(state, &part, g.Members)
		c.Partitions = append(c.Partitions, placement.Partition{
			Number: part.Number, Slots: part.Len(), Nodes: part.Nodes, Coming: coming, Going: len(going) > 0, Pinned: part.Why == meta.ByOperator,
			Size: sizeOf(&g.Stats), Busy: !w.busy.IsZero() && time.Since(w.busy) >= busyFor, Whole: time.Since(w.refused) < splitAgain,
		})
	}
	re.work = known
	return c
}

// sizeOf returns the memory and disk space that a replica needs. The disk space covers its cold entries and two snapshots.
func sizeOf(f *cluster.ReplicaStats) placement.Size {
	return placement.Size{Memory: f.Memory, Disk: f.Packs + 2*f.Memory}
}

// sample records the leader's cumulative busy time. It samples once a minute, so that short idle periods are ignored.
func (w *work) sample(worked time.Duration) *work {
	passed := time.Since(w.at)
	if passed < time.Minute {
		return w
	}
	switch {
	case w.at.IsZero() || worked-w.worked < passed/2:
		w.busy = time.Time{}
	case w.busy.IsZero():
		w.busy = w.at
	}
	w.at, w.worked = time.Now(), worked
	return w
}

// PendingMoves returns the nodes that have yet to become voters of a partition, and the members that have yet to be removed. For a
// partition on all nodes, it ignores nodes that are still joining.
func PendingMoves(state *meta.State, p *meta.Partition, members []replication.Member) (coming, going []uint64) {
	for _, n := range state.Nodes() {
		if p.On(n.ID) && (p.Nodes != nil || p.Placed > 0 && n.Phase == meta.Member) && !slices.Contains(members, replication.Member{Node: n.ID, Voter: true}) {
			coming = append(coming, n.ID)
		}
	}
	for _, m := range members {
		if !p.On(m.Node) {
			going = append(going, m.Node)
		}
	}
	return coming, going
}
