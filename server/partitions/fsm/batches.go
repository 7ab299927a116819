package fsm

import (
	"fmt"
	"maps"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// BatchStore holds the batches of keys that are migrating between a node's partitions, from the log entry that exports a batch to the
// entry that imports it. The zero value is an empty store.
type BatchStore struct {
	mu       sync.Mutex // guards the fields below
	waiting  map[keyspace.BatchID]*keyspace.MigrationBatch
	versions map[uint32]uint64 // the version of the slot assignment of each partition on this node
	changed  chan struct{}     // closed at the next change; nil if there is no waiter
	blocked  chan struct{}     // closed when a partition next waits for a batch; nil until NextWait is called
}

var _ commands.BatchStore = (*BatchStore)(nil)

func (b *BatchStore) change(fn func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.waiting, b.versions = map[keyspace.BatchID]*keyspace.MigrationBatch{}, map[uint32]uint64{}
	}
	fn()
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

// Reached records that this node's replica of a partition has reached the given slot assignment version. Waiting for a batch of that
// version or an earlier one then fails, unless the batch is already in the store.
func (b *BatchStore) Reached(partition uint32, version uint64) {
	b.change(func() { b.versions[partition] = max(b.versions[partition], version) })
}

// Gone records that a partition exports no more migration batches on this node, so that waiting for one fails.
func (b *BatchStore) Gone(partition uint32) { b.change(func() { delete(b.versions, partition) }) }

// Put implements commands.BatchStore.
func (b *BatchStore) Put(p *keyspace.MigrationBatch) { b.change(func() { b.waiting[p.ID] = p }) }

// Get implements commands.BatchStore.
func (b *BatchStore) Get(id keyspace.BatchID) *keyspace.MigrationBatch {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting[id]
}

// Drop drops the batches for which done returns true, and returns the others.
func (b *BatchStore) Drop(done func(*keyspace.MigrationBatch) bool) (left []*keyspace.MigrationBatch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.waiting, func(_ keyspace.BatchID, p *keyspace.MigrationBatch) bool { return done(p) })
	for _, p := range b.waiting {
		left = append(left, p)
	}
	return left
}

// NextWait returns a channel that is closed when a partition next has to wait for a batch.
func (b *BatchStore) NextWait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.blocked == nil {
		b.blocked = make(chan struct{})
	}
	return b.blocked
}

// await returns nil if the batch is present, and otherwise a channel that is closed when it may have arrived. It returns an error if
// the batch will never arrive.
func (b *BatchStore) await(a commands.RequiredBatch) (<-chan struct{}, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch reached, here := b.versions[a.From]; {
	case b.waiting[a.ID] != nil:
		return nil, nil
	case !here || reached >= a.ID.Version:
		return nil, fmt.Errorf("partition %d did not produce migration batch %d on this node", a.From, a.ID.Version)
	case b.changed == nil:
		b.changed = make(chan struct{})
	}
	if b.blocked != nil {
		close(b.blocked)
		b.blocked = nil
	}
	return b.changed, nil
}

// Slots implements replication.Sharing.
func (m Machine) Slots() (version uint64, exporting bool) {
	h := m.Commands.Ownership()
	return h.Version, h.HasPendingExport()
}

// Await implements replication.Sharing.
func (m Machine) Await(r *replication.Request) (notBefore int64, wait <-chan struct{}, err error) {
	a, awaits := m.Commands.RequiredBatch(r.Args)
	if !awaits {
		return 0, nil, nil
	}
	wait, err = m.Batches.await(a)
	return a.Time, wait, err
}

// ClockJumped implements replication.Sharing.
func (m Machine) ClockJumped(ms int64) { m.Commands.ClockJumped(ms) }
