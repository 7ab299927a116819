package commands

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// The internal commands that migrate hash slots between partitions, one batch of slots at a time. Each is idempotent: a duplicate or
// stale command in the log is ignored. The pair of op (the number of the operation) and version identifies a batch.
//
//	give op version to first end    moves these slots into a batch for the target partition to
//	take op version from time       imports the batch that the source partition from created at that time
//	secure op version last          the batch is in the target's snapshots; last is 1 if the operation is complete
const (
	internalExport      = "give"
	internalImport      = "take"
	internalMarkDurable = "secure"
)

var errBatchSlots = errors.New("ERR the migration batch does not fit the partition's slot range")

// BatchStore holds a node's migration batches in transit from the source partition to the target.
type BatchStore interface {
	Put(*keyspace.MigrationBatch)
	// Get returns a batch. The code that drives the machine guarantees that the batch is present.
	Get(keyspace.BatchID) *keyspace.MigrationBatch
}

// SetInitialSlots sets the slots that the partition owns until its first slot migration. Scripts cannot access keys in other slots.
func (m *Machine) SetInitialSlots(slots hashslot.Range, batches BatchStore) {
	m.initialSlots, m.batches = slots, batches
	m.slots = m.Ownership().Range
}

// Ownership returns the hash slots that the partition owns, and its slot migration state. It has the same concurrency rules as Read.
func (m *Machine) Ownership() keyspace.Ownership { return m.ownership(m.state.Ownership()) }

// Assignment returns the hash slots that the partition owned when the view was taken.
func (v *View) Assignment() hashslot.Assignment { return v.m.ownership(v.state.Ownership()).Assignment }

func (m *Machine) ownership(h keyspace.Ownership) keyspace.Ownership {
	if h.Version == 0 {
		h.Range = m.initialSlots
	}
	return h
}

// ExportBatch returns the internal command that moves the keys in the given slots out of the source partition, into a migration batch
// for the target partition.
func ExportBatch(id keyspace.BatchID, to uint32, slots hashslot.Range) [][]byte {
	return numericCommand(internalExport, id.Operation, id.Version, uint64(to), uint64(slots.First), uint64(slots.End))
}

// ImportBatch returns the internal command that imports the source partition's latest migration batch. h is the source's slot
// ownership, which identifies the batch.
func ImportBatch(from uint32, h keyspace.Ownership) [][]byte {
	return numericCommand(internalImport, h.Exported.Operation, h.Exported.Version, uint64(from), uint64(h.ExportTime))
}

// MarkBatchDurable returns the internal command that records that a migration batch is in the target partition's snapshots. The source
// partition may then take snapshots again.
func MarkBatchDurable(id keyspace.BatchID, last bool) [][]byte {
	return numericCommand(internalMarkDurable, id.Operation, id.Version, uint64(Yes(last)))
}

// RequiredBatch identifies a slot migration batch that must be present before a command from the log can be applied.
type RequiredBatch struct {
	ID   keyspace.BatchID
	From uint32
	Time int64 // when the batch was created
}

// RequiredBatch returns the migration batch that an internal command would import if it were applied now. It has the same concurrency rules
// as Read.
func (m *Machine) RequiredBatch(args [][]byte) (RequiredBatch, bool) {
	id, n, ok := parseBatchArgs(args[1:], 2)
	if !ok || string(args[0]) != internalImport || id.Compare(m.state.Ownership().Imported) <= 0 {
		return RequiredBatch{}, false
	}
	return RequiredBatch{id, uint32(n[0]), int64(n[1])}, true
}

// parseBatchArgs parses a batch ID and the numbers that follow it. The parameter more is how many numbers must follow.
func parseBatchArgs(args [][]byte, more int) (id keyspace.BatchID, numbers []uint64, ok bool) {
	for _, arg := range args {
		n, err := strconv.ParseUint(string(arg), 10, 64)
		if err != nil {
			return id, nil, false
		}
		numbers = append(numbers, n)
	}
	if len(numbers) != 2+more {
		return id, nil, false
	}
	return keyspace.BatchID{Operation: numbers[0], Version: numbers[1]}, numbers[2:], true
}

func applyExport(m *Machine, args [][]byte) error {
	id, n, ok := parseBatchArgs(args, 3)
	if !ok {
		return ErrSyntax
	}
	h, slots := m.Ownership(), hashslot.Range{First: uint16(n[1]), End: uint16(n[2])}
	if id.Version != h.Version+1 || id.Operation <= h.ClosedOperation {
		return nil
	}
	for db, mode := range m.state.Sharding().All() {
		if mode.Changing() { // the slots of its keys are undecided
			return fmt.Errorf("TRYAGAIN the mode of database %d is changing", db)
		}
	}
	if m.state.Broadcast().Prepared() {
		return ErrBroadcastPending
	}
	left, ok := h.Without(slots)
	if !ok {
		return errBatchSlots
	}
	p := &keyspace.MigrationBatch{ID: id, Slots: slots, To: uint32(n[0]), LeaderSince: m.leaderSince}
	m.state.ExportBatch(p, hashslot.Assignment{Range: left, Version: id.Version}, m.group, m.time)
	m.slots = left
	m.batches.Put(p)
	return nil
}

func applyImport(m *Machine, args [][]byte) error {
	id, n, ok := parseBatchArgs(args, 2)
	if !ok {
		return ErrSyntax
	}
	h := m.Ownership()
	if id.Compare(h.Imported) <= 0 && !broken.Is(broken.BatchImportedTwice) {
		return nil
	}
	p := m.batches.Get(id)
	has, ok := h.With(p.Slots)
	if !ok {
		return errBatchSlots
	}
	grouped := p.StreamsWithGroups()
	m.state.ImportBatch(p, hashslot.Assignment{Range: has, Version: h.Version + 1}, m.group)
	m.slots = has
	m.postponeImported(grouped, int64(n[1]), p.LeaderSince)
	return nil
}

func applyMarkDurable(m *Machine, args [][]byte) error {
	id, n, ok := parseBatchArgs(args, 1)
	if !ok {
		return ErrSyntax
	}
	m.state.MarkBatchDurable(id, n[0] == 1)
	return nil
}

// CountKeysInSlot returns the number of keys of database 0 in a slot, including expired keys.
func (m *Machine) CountKeysInSlot(slot uint16) (n int) {
	m.state.DB(0).EachInSlot(slot, func(k *keyspace.Key) bool {
		if !k.IsShard() {
			n++
		}
		return true
	})
	return n
}

// KeysInSlot returns the names of at most limit keys of database 0 in a slot.
func (m *Machine) KeysInSlot(slot uint16, limit int) (names []string) {
	m.state.DB(0).EachInSlot(slot, func(k *keyspace.Key) bool {
		if len(names) < limit && !k.IsShard() {
			names = append(names, k.Name())
		}
		return len(names) < limit
	})
	return names
}
