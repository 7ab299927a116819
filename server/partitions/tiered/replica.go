package tiered

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// Partition is this node's replica of a partition, as tiered storage uses it.
type Partition interface {
	Leads() bool
	Serving() bool // it serves this node's clients
	Applied() uint64
	// WithMachine calls f under the replica's read lock, and WithWriteLock under its write lock. Commands returns a view that needs no
	// lock.
	WithMachine(f func(*commands.Machine))
	WithWriteLock(f func())
	Commands() *commands.View
	TryCommands() *commands.View // nil while the lock is held
	ReadLock() replication.ReadLock
	// Propose appends internal commands to the log, and blocks until they are applied.
	Propose(ctx context.Context, requests ...*replication.Request) error
	// Snapshots returns the snapshots, newest first, and whether none is damaged.
	Snapshots() (list []snapshot.Info, intact bool)
}

// Replica tracks the packs of one replica. Its state machine reports changes through Update, Enqueue and Adopt.
type Replica struct {
	partition Partition
	machine   *commands.Machine
	group     uint32 // the number of the replica's Raft group
	store     *Store

	mu   sync.Mutex          // guards sums, except for reads by the apply goroutine
	sums keyspace.StreamSums // as of the last log entry

	packed    atomic.Int64                       // bytes of memory freed by moving entries into packs since the start
	offloaded atomic.Int64                       // the size of those entries in their packs
	coldSlots atomic.Pointer[keyspace.ColdSlots] // nil while there are no packs
	copies    streamCopies
	named     *snapshotRefs
}

// NewReplica returns the tracker for a replica whose packs are in this store.
func (s *Store) NewReplica(p Partition, m *commands.Machine, group uint32) *Replica {
	r := &Replica{partition: p, machine: m, group: group, store: s, named: &snapshotRefs{by: map[uint64]Names{}}}
	r.copies.by = map[keyspace.StreamName]*streamCopy{}
	return r
}

// Inherit takes over the snapshot references of a replica that r replaces.
func (r *Replica) Inherit(old *Replica) { r.named = old.named }

// Update records the sizes of the state's streams. Only the apply goroutine may call it.
func (r *Replica) Update() {
	sums := r.machine.State().StreamSums()
	var slots *keyspace.ColdSlots
	if sums.Packs > 0 {
		slots = r.machine.State().ColdSlots()
		r.store.loadedTrim.Store(0)
	}
	if sums == r.sums && slots == r.coldSlots.Load() {
		return
	}
	r.coldSlots.Store(slots)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sums = sums
}

// Sums returns the sizes as of the last Update.
func (r *Replica) Sums() keyspace.StreamSums {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sums
}

// Enqueue queues new packs for writing. freed is the size of the in-memory entries that they replace. If throttle is set, Enqueue
// blocks while the queue is over its limit. Throttling is for log replay and for other nodes' commands, which have no local client
// whose writes could be rejected.
func (r *Replica) Enqueue(made []keyspace.NewPack, freed int64, throttle bool) {
	size := int64(0)
	for _, p := range made {
		size += p.Size()
	}
	r.offloaded.Add(min(size, max(freed, 0))) // a rewrite frees nothing
	r.packed.Add(freed)
	r.store.AtLevel(r.machine.Level())
	r.store.Add(made)
	if throttle && r.store.Overfull() {
		_ = r.store.Flush() // the store logs the error, and the packs stay in memory
	}
}

// Reset drops the references to a state that is about to be replaced.
func (r *Replica) Reset() { r.copies.inUse(time.Now()) }

// Adopt links the packs of a state that was restored from a snapshot to their files.
func (r *Replica) Adopt(from replication.SectionReader) error {
	restored := r.machine.State().TakePacks()
	source, isSnapshot := from.(interface{ Meta() snapshot.Meta })
	err := r.store.Adopt(restored)
	if isSnapshot && r.olderRecreates(r.store.unreadable(restored), source.Meta().Index) {
		return cmp.Or(err, errRecreatable)
	}
	if err != nil {
		if !isSnapshot {
			return err
		}
		r.store.adoptLost(slices.DeleteFunc(slices.Clone(restored), func(p keyspace.NewPack) bool { return r.store.files.Find(keyOf(p.Pack)) != nil }))
	}
	if isSnapshot {
		var names Names
		for _, p := range restored {
			names = names.With(p.Pack)
		}
		r.named.note(source.Meta().Index, names)
	}
	return nil
}

// Pin blocks until the packs of a view are durable. They are then kept for as long as the snapshot with the given index exists.
func (r *Replica) Pin(index uint64, v *keyspace.View) error {
	names, err := r.store.NamesOf(v)
	if err == nil {
		r.named.note(index, names)
	}
	return err
}

// Supply blocks until a node has the packs of the replica's newest snapshot, and returns that snapshot's index. If a newer snapshot
// appears meanwhile, the transfer must outpace the clients' writes, so it continues without throttling.
func (r *Replica) Supply(ctx context.Context, node uint64) (supplied uint64, err error) {
	for {
		index := newestIndex(r.partition.Snapshots())
		names := r.named.of(index)
		if len(names) == 0 || index == supplied {
			return index, nil
		}
		if err := r.store.Supply(ctx, node, r.group, index, names, supplied != 0); err != nil {
			return 0, err
		}
		supplied = index
	}
}

// newestIndex returns the index of the first snapshot in a list, or 0.
func newestIndex(list []snapshot.Info, _ bool) uint64 {
	if len(list) == 0 {
		return 0
	}
	return list[0].Index
}
