package tiered

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// The packer polls the partitions' sizes every pollBusy while they change, every pollIdle otherwise, and every pollSeldom while all entries
	// stay in memory. fastestFill is the assumed maximum growth, in bytes, during one pollSeldom.
	pollBusy    = 10 * time.Millisecond
	pollIdle    = 50 * time.Millisecond
	pollSeldom  = time.Second
	fastestFill = 1 << 30
)

// Node is the set of replicas on this node.
type Node interface {
	// Dataset returns the total size of all replicas' data, in bytes.
	Dataset() int64
	// Levels returns the lowest and highest feature level of the replicas' logs.
	Levels() (lowest, highest uint32)
	// PacksInTransit reports whether packs that no snapshot references may be in use, by a migration batch or a closed replica.
	PacksInTransit() bool
	// Snapshotting reports whether a snapshot is being written.
	Snapshotting() bool
	// CopySpace returns the disk space that is now available for reclaiming garbage.
	CopySpace() Space
	// PackSpace returns how many bytes of new packs leave enough disk space for the next snapshot.
	PackSpace() int64
	// SnapshotSpace returns the disk space for snapshots and the log, including what they occupy.
	SnapshotSpace() int64
}

// Memory reports the memory that the node uses, and maxmemory.
type Memory interface {
	Used() int64
	Max() int64
}

// Disk reports the space in the data directory.
type Disk interface {
	Free() (int64, error)
	LogReserve(*config.Config) int64 // the bytes that packs must leave free for the log
}

// PackerOptions has the parts of the node that a Packer uses.
type PackerOptions struct {
	Live       *config.Live
	Node       Node
	Disk       Disk
	Memory     Memory
	Table      *commands.Table
	Standalone bool
	Logger     *slog.Logger
}

// Packer decides which stream entries move to disk, and which move back to memory, in the partitions that its node leads. Its
// decisions go through the Raft log, so log replay and all replicas produce the same packs.
type Packer struct {
	o        PackerOptions
	store    *Store
	replicas atomic.Pointer[[]*Replica]

	// Active is true if any replica has packs or is about to have some, and so commands may need Prefetch.
	Active atomic.Bool

	unused   unusedPacks
	oldViews oldViews

	surveyed      atomic.Pointer[survey] // nil before the first
	lossSnapshots lossSnapshots

	budget atomic.Int64 // the effective stream-memory limit in bytes; 0 if all entries stay in memory
	behind atomic.Int64 // since when packs waiting for the disk have kept memory above the budget, in Unix ns; 0 if they do not

	unpacks atomic.Bool // all entries are to return to memory
	failed  atomic.Bool // the last proposal failed

	// See backpressure.go.
	throttled atomic.Bool  // writes may have to wait
	merging   atomic.Bool  // blocks are being merged to free memory
	farBehind atomic.Bool  // the entries in memory exceed the budget by far
	progress  atomic.Int64 // when entries last moved or began to move to disk, in Unix ns
	cause     atomic.Pointer[string]

	// logging is held while pack commands are proposed, and guards the fields below.
	logging  syncx.Mutex
	until    int64     // the value of packed() at which packing stops
	pause    time.Time // nothing is proposed before this time, after a failure
	seen     int64     // the value of packed() at the last poll
	saved    int64     // the value of packed() after the last PackBeforeSnapshot
	warned   bool      // a warning was logged that the budget differs from stream-memory
	pressure time.Time // until when the budget is reduced
	tail     tail
}

// NewPacker returns a Packer for the replicas whose packs are in this store. SetReplicas must be called before it is used.
func (s *Store) NewPacker(o PackerOptions) *Packer {
	return &Packer{o: o, store: s, logging: syncx.NewMutex()}
}

// SetReplicas replaces the list of the node's replicas.
func (p *Packer) SetReplicas(all []*Replica) {
	p.replicas.Store(&all)
	p.store.packer.Store(p)
}

func (p *Packer) all() []*Replica { return *p.replicas.Load() }

// sums returns the sizes of the streams in all replicas.
func (p *Packer) sums() (all keyspace.StreamSums) {
	for _, r := range p.all() {
		all.Add(r.Sums(), 1)
	}
	return all
}

// packed returns how many bytes of memory have been freed by moving entries into packs since the node started.
func (p *Packer) packed() (bytes int64) {
	for _, r := range p.all() {
		bytes += r.packed.Load()
	}
	return bytes
}

// Run moves stream entries between memory and disk until ctx ends.
func (p *Packer) Run(ctx context.Context) {
	var rewriting sync.WaitGroup
	defer rewriting.Wait()
	defer p.Active.Store(false) // ends the waits of writes
	rewriting.Go(func() { (&rewriter{Packer: p}).run(ctx) })
	rewriting.Go(func() { p.trackLosses(ctx) })
	for {
		pause := pollIdle
		for _, r := range p.all() {
			if r.renewCopies() {
				pause = pollBusy
			}
		}
		switch more, sums, budget := p.runOnce(ctx), p.sums(), p.budget.Load(); {
		case more:
			pause = 0
		case sums.Packs == 0 && budget == 0:
			pause = pollSeldom
		case sums.Packs == 0:
			pause = max(pause, time.Duration(min(float64(recentPart(budget)-sums.Recent)/fastestFill, 1)*float64(pollSeldom)))
		}
		if !syncx.Sleep(ctx, pause) {
			return
		}
	}
}

// runOnce proposes the pack commands that are due, and reports whether there may be more.
func (p *Packer) runOnce(ctx context.Context) (more bool) {
	if p.logging.LockContext(ctx) != nil {
		return false
	}
	defer p.logging.Unlock()
	sums, now := p.sums(), time.Now()
	budget := p.updateBudget(sums, now)
	p.Active.Store(sums.Packs > 0 || budget > 0 && sums.Recent > budget/2)
	if packed := p.packed(); packed != p.seen || p.store.Unwritten() > 0 {
		p.seen = packed
		p.noteProgress()
	}
	p.throttled.Store(p.congested())
	p.updateCause(sums)
	if now.Before(p.pause) || budget == 0 || p.owed(sums, budget) <= 0 {
		return false
	}
	more, err := p.pack(ctx, sums)
	if err != nil { // retry soon: an election can cause this error, and memory fills up during a long pause
		p.pause = time.Now().Add(pollSeldom)
	}
	return more && err == nil
}

// owed returns how many bytes remain to be moved to disk, by this node and by the leaders of other partitions. Packing starts when the
// recent entries exceed their part of the memory budget, and stops when 1/packedPart of that part is free.
func (p *Packer) owed(sums keyspace.StreamSums, budget int64) int64 {
	limit, packed := recentPart(budget), p.packed()
	over := sums.Recent - p.tail.surplus - limit
	owed := over + limit/packedPart
	if p.until <= packed && over > 0 {
		p.until = packed + min(owed, p.diskSpace())
	}
	p.until = min(p.until, packed+owed) // a trim or a leader's snapshot may have freed the memory already
	return p.until - packed
}

// pack proposes one log entry that packs streams of the largest partition that this node leads. It skips partitions below
// half the average size, because the leaders of larger ones will free the memory.
func (p *Packer) pack(ctx context.Context, sums keyspace.StreamSums) (more bool, err error) {
	var largest *Replica
	least := sums.Recent / int64(2*len(p.all()))
	for _, r := range p.all() {
		if bytes := r.Sums().Recent; r.partition.Leads() && bytes >= least {
			largest, least = r, bytes
		}
	}
	if largest == nil {
		return false, nil
	}
	began, before := time.Now(), p.packed()
	var all [][][]byte
	largest.partition.WithMachine(func(m *commands.Machine) { all = m.NextPacks(p.until - before) })
	if len(all) > 0 && !p.failed.Load() {
		p.noteProgress()
	}
	err = p.propose(ctx, largest, all)
	p.store.pacer.Count(pacer.Packing, time.Since(began))
	if p.packed() == before { // nothing was packed: the streams are too small, or have changed meanwhile
		p.until, p.pause = 0, time.Now().Add(pollIdle)
	}
	return p.until > p.packed(), err
}

// propose proposes pack commands, and blocks until they are applied.
func (p *Packer) propose(ctx context.Context, r *Replica, all [][][]byte) error {
	if len(all) == 0 {
		return nil
	}
	requests := make([]*replication.Request, len(all))
	for i, args := range all {
		requests[i] = &replication.Request{Args: args}
	}
	err := r.partition.Propose(ctx, requests...)
	if err != nil && !p.failed.Load() && ctx.Err() == nil {
		p.o.Logger.Error("cannot move cold entries between memory and disk", "code", "pack-write-failed", "err", err)
	}
	p.failed.Store(err != nil)
	return err
}

// PackAll moves all sealed (no longer appended to) chunks of stream entries into packs, and returns when the packs are on disk. With
// tails, it moves all chunks.
func (p *Packer) PackAll(ctx context.Context, tails bool) error {
	if p.logging.LockContext(ctx) != nil {
		return ctx.Err()
	}
	defer p.logging.Unlock()
	for _, r := range p.all() {
		if !r.partition.Serving() {
			continue
		}
		if err := p.packReplica(ctx, r, tails); err != nil {
			return err
		}
	}
	p.Active.Store(p.sums().Packs > 0)
	return p.store.Flush()
}

// packReplica is PackAll for one replica. It stops after as many bytes as were in memory, because clients may keep writing.
func (p *Packer) packReplica(ctx context.Context, r *Replica, tails bool) error {
	var sums keyspace.StreamSums // Replica.Sums may not include the last acknowledged write yet
	r.partition.WithMachine(func(m *commands.Machine) { sums = m.State().StreamSums() })
	left := sums.Sealed
	if tails {
		left = sums.Recent
	}
	for freed := int64(1); freed > 0 && left > 0; left -= freed {
		before := r.packed.Load()
		var all [][][]byte
		r.partition.WithMachine(func(m *commands.Machine) { all = m.PackAll(tails) })
		if err := p.propose(ctx, r, all); err != nil {
			return err
		}
		freed = r.packed.Load() - before
	}
	return nil
}

// Stats returns the statistics of tiered storage.
func (p *Packer) Stats() stats.Packs {
	f, sums := p.store.Stats(), p.sums()
	f.Count, f.Bytes, f.Budget = sums.Packs, sums.PackSize, p.budget.Load()
	if s := p.surveyed.Load(); s != nil {
		f.Lost, f.LostEntries = s.ranges(maxShownRanges), s.entries
	}
	if since := p.behind.Load(); since != 0 {
		f.Behind = time.Since(time.Unix(0, since)).Seconds()
	}
	return f
}
