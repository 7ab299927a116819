package partitions

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/maintenance"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/server/routing/forward"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// Partition is this node's replica of a partition.
type Partition struct {
	*replication.Partition
	Machine *commands.Machine
	Ahead   disk.Restored // a state preloaded from the newest snapshot at startup, which Restore uses instead of reading the snapshot again

	set           *Set
	group         *log.Group
	machine       *stateMachine
	forwardServer *forward.Server // nil on a standalone node
	store         *snapshot.Store
	ownership     atomic.Pointer[keyspace.Ownership] // the slots that the state owns, as of the last command
	sharding      atomic.Pointer[keyspace.Sharding]
	broadcast     atomic.Pointer[keyspace.Broadcast]
	snapshots     *raftstore.Snapshots
	watcher       watcher
	dataset       atomic.Int64 // size of the state, as of the last entry
	savedDataset  atomic.Int64 // size of the state in the newest snapshot
	quorumLow     atomic.Bool  // see QuorumLowOnDisk
	dispensable   atomic.Bool  // this node is low on disk space, and the partition commits without it
	peakSize      atomic.Int64 // the largest size of the state and its packs since the newest snapshot
	olderPeakSize atomic.Int64 // the same between the two newest snapshots
	scripted      atomic.Int64 // how long scripts have run since the newest snapshot, in ns
	worked        atomic.Int64 // time spent applying log entries, in ns
	applying      atomic.Int64 // when it began to apply the current entry, in ns since Options.Started; 0 if idle
	unsaved       atomic.Bool  // the last snapshot attempt failed
	packs         *tiered.Replica
	replaced      atomic.Bool // set if packs were damaged when a leader's snapshot replaced the state; cleared by the next local snapshot
	opened        bool        // the Raft group is open, and must be stopped

	end      context.CancelFunc // stops the goroutines in running
	running  sync.WaitGroup
	ready    chan struct{} // in a cluster: closed once the replica has all previously acknowledged writes, or unready is set
	unready  error
	replaces chan struct{} // closed when another Partition has replaced this one
}

// open opens a partition's log and snapshots.
func (s *Set) open(r disk.Replica) (*Partition, error) {
	c, id := s.o.Live.Config(), r.ID
	pt := &Partition{
		set: s, group: s.o.Disk.Log.Group(raftstore.GroupOf(id)), store: r.Snapshots, Machine: commands.NewMachine(s.o.Table, c.Databases, s.o.Logger),
		ready: make(chan struct{}), replaces: make(chan struct{}),
	}
	pt.Machine.SetInitialSlots(hashslot.InitialRange(int(id), s.o.Disk.DataDir.Node().Partitions), &s.batches)
	pt.Machine.SetGroup(uint32(raftstore.GroupOf(id)))
	pt.packs = s.o.Disk.Packs.NewReplica(pt, pt.Machine, uint32(pt.group.ID()))
	pt.Machine.OnWait(s.waitForDisk)
	pt.Machine.WatchMemory(func() (used, limit int64) { return s.o.Memory.Used(), s.o.Memory.Max() })
	pt.Machine.WatchPacking(func(recent int64) bool { return s.Packer.IsBehind(recent) })
	pt.Machine.OnPreload(s.o.Disk.Packs.Declared)
	if s.o.Cluster == nil {
		pt.Machine.SetStandalone()
	} else {
		pt.Machine.ReportScriptSlots(&s.CrossSlotUse)
	}
	if s.o.Disk.Before030 {
		pt.Machine.UseRulesOf020()
	}
	pt.snapshots = raftstore.NewSnapshots(pt.store, pt.group)
	if err := raftstore.ReconcileNewest(pt.group, pt.snapshots, s.o.Logger.With("partition", id)); err != nil {
		return nil, err
	}
	if list, err := pt.snapshots.List(); err == nil && len(list) > 0 && list[0].Index == r.Restored.Meta.Index {
		pt.Ahead = r.Restored // otherwise the state is restored from a different snapshot
	}
	pt.Machine.Observe(&pt.watcher)
	m := &stateMachine{
		Machine: fsm.Machine{Table: s.o.Table, Commands: pt.Machine, Batches: &s.batches},
		set:     s, pt: pt, watcher: &pt.watcher, laps: new(resp.Laps), diagnostics: s.o.Diagnostics, memory: s.o.Memory, packStore: s.o.Disk.Packs,
		steps: maintenance.NewSteps(pt.Machine, s.o.Disk.Pacer, time.Now),
	}
	pt.machine = m
	if id == 0 {
		m.users = s.o.Users
	}
	o := replication.Options{
		ID:        id,
		Origin:    s.o.Origin,
		Flush:     s.flush,
		Emit:      s.emit,
		Committed: s.o.Diagnostics.Commits.Add,
		Refuse:    s.o.Disk.Refuse,
		MaxGrowth: pt.maxGrowth,
		Restrict:  pt.restrict,
		Preamble:  pt.losses,
		Skips:     s.o.Disk.Skips(id),
		ReadBound: s.o.Disk.ReadBound(id),
		ReadOnly:  s.o.ReadOnly,
		Loads:     s.Follower.loading.Load,
		Share:     func() hashslot.Assignment { return pt.Ownership().Assignment },
		Held:      pt.watcher.paused,
		Solo:      s.Solo,
		Rounds:    s.rounds,
		Pacer:     s.o.Disk.Pacer,
		Cuts:      s.cuts,
		Wall:      func() time.Time { return s.Layout.wallOf(id) },
		Suspended: s.o.Suspended,
		Skew:      func() replication.Skew { return s.Layout.skewOf(id) }, MeasureSkew: s.o.MeasureSkew,
		Fatal:   s.o.Fail,
		Logger:  s.o.Logger,
		Knows:   s.o.Table.Level(),
		Program: s.o.Program, CompareEvery: s.o.CompareEvery,
	}
	if s.o.Cluster != nil {
		s.inCluster(pt, &o)
	}
	pt.Partition = replication.New(m, o)
	if s.o.Cluster != nil {
		pt.forwardServer = s.Forwarder.NewServer(id, forwardingReplica{pt, pt.Sessions})
		pt.watcher.forwardServer = pt.forwardServer
	}
	s.ownershipChanged(pt)
	return pt, nil
}

// losses implements replication.Options.Preamble.
func (pt *Partition) losses() [][]byte {
	if pt.Level() < feature.PackLosses {
		return nil
	}
	return pt.set.o.Disk.Packs.Losses()
}

// inCluster adds the options that a partition needs in a cluster.
func (s *Set) inCluster(pt *Partition, o *replication.Options) {
	o.Supply = pt.packs.Supply
	o.RefuseSnapshot = s.o.Disk.CheckFree
	o.Refuse, o.Whole = pt.refuse, s.o.Disk.Packs.Whole
	o.Diverged = s.o.Disk.Diverged(o.ID)
	if !s.Follows() {
		o.Send = rpc.GroupMessage.Numbered(s.o.RPC, uint32(raftstore.GroupOf(o.ID)))
	}
	o.TooLarge, o.Before = s.tooLarge, s.remains[o.ID]
	o.Returned = func(r *replication.Request) {
		if r.Forwarded != nil {
			r.To.Fill(replication.Elsewhere, nil)
		} else {
			s.ClusterRouter.Returned(r)
		}
	}
	o.Flush = func() {
		pt.forwardServer.Flush()
		s.flush()
	}
	o.Emit = func(to replication.Replier, caused any) {
		pt.forwardServer.Emit(to, caused.([]commands.Effect))
		if !pt.forwardServer.NotifiedRemotely() {
			s.emit(to, caused)
		}
	}
	o.ElectionTimeout = s.o.Live.Config().ElectionTimeout
	o.ReadsFrom = func() replication.Reads {
		switch s.o.Live.Config().Reads {
		case config.ReadsLease:
			return replication.ReadsLease
		case config.ReadsLocal:
			return replication.ReadsLocal
		}
		return replication.ReadsLinearizable
	}
}

// tooLarge returns an error when a command of that many bytes is too large to be sent to other
// nodes.
func (s *Set) tooLarge(bytes int64) error {
	if limit := s.o.Live.Config().ClusterMaxEntry; bytes > limit {
		return fmt.Errorf("ERR command of %d bytes is larger than cluster-max-entry (%d bytes)", bytes, limit)
	}
	return nil
}

// Start starts the Raft group on a standalone node.
func (pt *Partition) Start(ctx context.Context) error {
	err := pt.Partition.Start(ctx, pt.stores())
	pt.opened = err == nil
	return err
}

// stores returns the stores in which Raft keeps the partition's log, term and snapshots.
func (pt *Partition) stores() replication.Stores {
	return replication.Stores{Log: raftstore.NewLog(pt.snapshots), Stable: raftstore.NewStable(pt.group), Snapshots: pt.snapshots}
}

// Scripted returns how long scripts have run since the newest snapshot.
func (pt *Partition) Scripted() time.Duration { return time.Duration(pt.scripted.Load()) }

// NoteScripts adds to the time that scripts have run.
func (pt *Partition) NoteScripts(took time.Duration) { pt.scripted.Add(int64(took)) }

// Commands returns an immutable view of the state. The caller can read it while the state changes.
func (pt *Partition) Commands() *commands.View { return pt.View().(view).View }

// TryCommands implements tiered.Partition.
func (pt *Partition) TryCommands() *commands.View {
	v, _ := pt.TryView().(view)
	return v.View
}

// settings returns the settings in the partition's state.
func (pt *Partition) settings() (s commands.Settings) {
	pt.Inspect(func(replication.StateMachine, int64) { s = pt.Machine.Settings() })
	return s
}

// Clock returns the time of the partition's state, in Unix ms.
func (pt *Partition) Clock() (ms int64) {
	pt.Inspect(func(_ replication.StateMachine, now int64) { ms = now })
	return ms
}

// ReadLock implements tiered.Partition.
func (pt *Partition) ReadLock() replication.ReadLock { return replication.ReadLockOf(pt.Partition) }

// WithMachine calls f under the replica's read lock.
func (pt *Partition) WithMachine(f func(*commands.Machine)) {
	pt.Inspect(func(replication.StateMachine, int64) { f(pt.Machine) })
}

// Voters returns the voters of the last committed configuration.
func (pt *Partition) Voters() (nodes []uint64) {
	for _, m := range pt.CommittedMembers() {
		if m.Voter {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// Serving reports whether the replica serves this node's clients.
func (pt *Partition) Serving() bool {
	w, _ := pt.set.Layout.placement(pt.ID)
	return w.Local
}

// Snapshots returns the replica's snapshots, newest first, and whether none is damaged. It blocks until all are verified.
func (pt *Partition) Snapshots() (list []snapshot.Info, intact bool) {
	return pt.store.List(), len(pt.store.Damaged()) == 0
}

// refuse implements replication.Options.Refuse. A replica that cannot write cold entries to disk rejects new log entries. Otherwise
// writes accepted by other nodes would fill its memory.
func (s *Set) refuse(bytes int64) error {
	if err := s.o.Disk.Packs.WriteError(); err != nil {
		return fmt.Errorf("MISCONF Millrace cannot write cold entries to disk; data is safe but writes are rejected: %w", err)
	}
	return s.o.Disk.Refuse(bytes)
}
