package replication

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// DefaultElectionTimeout is Raft's timeout for heartbeats, elections and the leader lease. A leader gains nothing by stepping down
// before the other replicas would campaign: with a lease of half this time, 250 ms, leaders on a busy machine stepped down needlessly.
// A sole voter uses the same timeouts, so that nothing changes when nodes join, but it does not wait for its election (see
// Shim.CampaignIfSoleVoter).
const DefaultElectionTimeout = 500 * time.Millisecond

// Membership configures how a replica joins its group and reaches the other members.
type Membership struct {
	// Transport is the group's transport; nil for a node without a cluster address.
	Transport raftshim.Transport
	// Joins prevents empty stores from bootstrapping a single-voter group, because another node will add this replica to its group.
	Joins bool
	// Founders are the initial voters of a new group, and must be the same on each of them. Unused stores bootstrap that group
	// regardless of Joins.
	Founders []uint64
	// Intercept is nil except in simulations.
	Intercept Interceptor
}

// Interceptor wraps the stores and the transport of a replica that is being opened, to inject faults.
type Interceptor func(*Partition, Stores, raftshim.Transport) (Stores, raftshim.Transport)

// firstVoters returns the configuration with which empty stores bootstrap a group, or nil if they must not.
func (m Membership) firstVoters(self uint64, stable raft.StableStore) (voters []raft.Server) {
	nodes := m.Founders
	if term, err := stable.GetUint64([]byte(keyTerm)); err != nil || term > 1 || !slices.Contains(nodes, self) {
		if m.Joins || nodes != nil {
			return nil
		}
		nodes = []uint64{self}
	}
	for _, node := range nodes {
		voters = append(voters, raft.Server{ID: ServerID(node), Address: raft.ServerAddress(ServerID(node))})
	}
	return voters
}

// Open opens the partition on its stores. Empty stores bootstrap a group with this replica as its only voter, unless it joins another
// group. Open applies the entries that are known to be committed, unless ctx is canceled first. Use Ready to wait until the partition
// can serve requests.
func (p *Partition) Open(ctx context.Context, s Stores, m Membership) error {
	id := ServerID(p.Origin.Node)
	if m.Intercept != nil {
		s, m.Transport = m.Intercept(p, s, m.Transport)
	}
	p.stores = s
	// Addresses in Raft's configuration are node ids: a node may change its
	// network address, and a cluster of one has none.
	address := raft.ServerAddress(id)
	if m.Transport == nil {
		_, m.Transport = raft.NewInmemTransport(address)
	}
	p.shim = p.newShim(m.Transport)
	conf := p.raftConfig(id)
	leads := make(chan bool, 16)
	conf.NotifyCh = leads
	if voters := m.firstVoters(p.Origin.Node, s.Stable); voters != nil {
		begun, err := bootstrap(s, raft.Configuration{Servers: voters})
		if err != nil {
			return fmt.Errorf("partition %s: %w", p.ID, err)
		}
		if begun {
			p.shim.MetLeader() // a new group has no earlier terms that this replica could have forgotten
		}
	}
	var err error
	s.Snapshots, err = p.applier.replayCommitted(ctx)
	if err == nil {
		s = Stores{p.shim.LogStore(), p.shim.StableStore(), p.shim.SnapshotStore(s.Snapshots)}
		p.group.raft, err = newRaft(conf, fsm{p}, s, p.shim)
	}
	if err != nil {
		p.skipper.close()
		return errors.Join(fmt.Errorf("partition %s: %w", p.ID, err), p.shim.Close())
	}
	p.shim.Attach(p.group.raft)
	p.group.opened.Store(true)
	openedAt := time.Now()
	p.term.open(time.Now())
	p.watched.Go(func() { p.leadership.watchTerms(leads, p.stop) })
	p.watched.Go(func() { p.shim.Run(openedAt) })
	p.watched.Go(p.shim.RunFailover)
	if err := p.shim.CampaignIfSoleVoter(); err != nil {
		return errors.Join(err, p.Stop())
	}
	return nil
}

// Start opens a partition of a standalone node, with Solo or with Raft. It blocks until the partition can serve requests: this node
// leads it and has applied everything that was committed earlier. Run must not be called before Start returns.
func (p *Partition) Start(ctx context.Context, s Stores) error {
	if p.Solo != nil {
		return p.Solo.open(ctx, p, s)
	}
	if err := p.Open(ctx, s, Membership{}); err != nil {
		return err
	}
	if err := p.Ready(ctx); err != nil {
		return errors.Join(err, p.Stop())
	}
	return nil
}

// newRaft calls raft.NewRaft, and returns its panic as an error. NewRaft panics when it can't store the term.
func newRaft(conf *raft.Config, f raft.FSM, s Stores, t raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("open Raft group: %v", v)
		}
	}()
	return raft.NewRaft(conf, f, s.Log, s.Stable, s.Snapshots, t)
}

// The keys under which Raft keeps its term and its vote.
const (
	keyTerm     = raftshim.KeyTerm
	keyVoteTerm = "LastVoteTerm"
	keyVoteFor  = "LastVoteCand"
)

// bootstrap initializes empty stores with term 1, and the configuration as the first entry. It returns false if the stores are not
// empty. raft.BootstrapCluster does the same, but fails if a term is already stored. A crash between writing the term and the entry
// would then leave a data directory that never elects a leader.
func bootstrap(s Stores, c raft.Configuration) (begun bool, err error) {
	last, err := s.Log.LastIndex()
	if err != nil || last > 0 {
		return false, err
	}
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) > 0 {
		return false, err
	}
	term, err := s.Stable.GetUint64([]byte(keyTerm))
	if err != nil {
		return false, err
	}
	if term == 0 {
		if err := s.Stable.SetUint64([]byte(keyTerm), 1); err != nil {
			return false, err
		}
	}
	return true, s.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}

// maxAppendEntries is the maximum number of entries that Raft puts into an append. Each may be up to maxEntryBytes.
const maxAppendEntries = 16

func (p *Partition) raftConfig(id raft.ServerID) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = id
	conf.HeartbeatTimeout = p.ElectionTimeout
	conf.ElectionTimeout = p.ElectionTimeout
	conf.LeaderLeaseTimeout = p.ElectionTimeout - raftshim.HurryBy
	conf.MaxAppendEntries = maxAppendEntries
	// The server triggers snapshots by log size, so Raft must not trigger them by entry count.
	conf.SnapshotThreshold = math.MaxUint64
	conf.SnapshotInterval = 24 * time.Hour
	conf.TrailingLogs = 0
	// If a removed leader shut itself down, it might never answer the call that removed it. Stop ends it.
	conf.ShutdownOnRemove = false
	conf.NoSnapshotRestoreOnStart = true // replayCommitted has already restored the snapshot
	conf.NoLegacyTelemetry = true
	conf.Logger = raftLogger(p.Logger)
	return conf
}

// Fresh reports whether the log was empty. Call it only after Start or Ready has returned.
func (p *Partition) Fresh() bool { return p.fresh }

// HasRunCommands reports whether any applied log entry has had a command.
func (p *Partition) HasRunCommands() bool {
	p.state.mu.RLock()
	defer p.state.mu.RUnlock()
	return p.state.time != 0
}

// Ready blocks until this replica has applied everything that was acknowledged before its startup. It determines that index as the
// leader, or obtains it from the leader. It then serves reads and writes, and notifies clients of what it applies. If the node has
// peers, Run must have been called. The error may be a LaterStartError.
func (p *Partition) Ready(ctx context.Context) error {
	barrier := p.readIndexer.barrier()
	for !p.term.leads.Load() || p.comparison.differs() { // a halted replica may still be elected
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-barrier:
			return p.leadership.beginAfterVote(ctx)
		case <-p.term.begun:
		}
	}
	return p.leadership.beginAfterVote(ctx)
}

// beginAfterVote is like begin, but first logs entries until a skip vote of an earlier process is void.
func (ld *leadership) beginAfterVote(ctx context.Context) error {
	for ld.p.state.isTorn() {
		if !ld.p.comparison.differs() {
			ld.p.submitNothing()
		}
		if !syncx.Sleep(ctx, askAgain) {
			return ctx.Err()
		}
	}
	return ld.begin()
}

// submitNothing submits an empty transaction, which is logged even if its slot version is outdated.
func (p *Partition) submitNothing() { p.Submit([]*Request{{Exec: []*Request{}, To: discarded{}}}) }

func (ld *leadership) begin() error {
	ld.p.state.mu.RLock()
	defer ld.p.state.mu.RUnlock()
	if st := ld.p.state.origins.of(ld.p.Origin.Node); st.Boot > ld.p.Origin.Boot || st.Boot == ld.p.Origin.Boot && st.number > ld.p.outbox.newest() {
		return &LaterStartError{ID: ld.p.ID, Boot: st.Boot}
	}
	ld.p.fresh = ld.p.state.time == 0
	ld.p.maintenance.reschedule()
	ld.p.ready.Store(true)
	return nil
}

// LaterStartError stops a process if the log records a later boot of its node than the data directory does. The directory is then a
// copy or was rolled back, and the process's batches would not be applied. A restart with a boot number higher than Boot resolves
// this.
type LaterStartError struct {
	ID   PartitionID
	Boot uint64
}

func (e *LaterStartError) Error() string {
	return fmt.Sprintf("partition %s contains writes from start number %d of this node, which is later than its data directory records: restart the node",
		e.ID, e.Boot)
}

// Stop stops the partition. Run must have returned. An in-flight request is either applied and answered, or neither.
func (p *Partition) Stop() error {
	p.ready.Store(false)
	p.End()
	if p.Solo != nil {
		p.Solo.leave(p)
	}
	if p.group.raft == nil {
		p.watched.Wait()
		return nil
	}
	err := p.shim.Shutdown()
	close(p.stop)
	p.watched.Wait()
	p.skipper.close()
	if err != nil {
		return fmt.Errorf("partition %s: %w", p.ID, err)
	}
	return nil
}

// Snapshot takes a snapshot of the current state and blocks until it is durable. It returns false if nothing has changed since the
// last snapshot, or while the partition is exporting slots.
func (p *Partition) Snapshot() (bool, error) {
	if p.applier.needsLog() {
		return false, nil
	}
	if p.Solo != nil || p.Follows() {
		return p.standalone.snapshot()
	}
	if !p.group.opened.Load() { // a node on a full disk takes snapshots while its groups open
		return false, nil
	}
	err := p.group.await(p.group.raft.Snapshot())
	for errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		p.transfer.wait()
		err = p.group.await(p.group.raft.Snapshot())
	}
	if errors.Is(err, raft.ErrNothingNewToSnapshot) && p.ready.Load() {
		// After a start, Raft takes no snapshot until it has applied an entry. An idle group would pin the node's log forever.
		p.submitNothing()
	}
	if errors.Is(err, raft.ErrNothingNewToSnapshot) || err != nil && strings.Contains(err.Error(), errNeedsLog.Error()) { // Raft returns only the text of errNeedsLog, so errors.Is cannot find it
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("snapshot of partition %s: %w", p.ID, err)
	}
	return true, nil
}
