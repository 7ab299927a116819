package meta

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// Partition is the desired state of a partition.
type Partition struct {
	Number uint32
	// The slot assignment as of the last completed migration. During a migration only its two partitions know the current one.
	hashslot.Assignment
	// Nodes are the nodes that should hold replicas, in ascending order; nil means all nodes. Placed is the number of the operation
	// that set Nodes, and Why is the reason recorded for that operation.
	Nodes  []uint64
	Placed uint64
	Why    string
	// Founders are the initial voters of the partition's Raft group. The list is cleared once the partition has received its slots.
	Founders []uint64
}

// On reports whether a node should hold a replica.
func (p *Partition) On(node uint64) bool { return p.Nodes == nil || slices.Contains(p.Nodes, node) }

// Migration is an operation that migrates slots from one partition to another. Splits and merges consist of such migrations.
type Migration struct {
	Operation uint64
	From, To  uint32
	Slots     hashslot.Range
	Why       string
	Cancelled bool // the slots not yet migrated stay in From
}

// layout holds a cluster's partitions and slot migrations. It is empty until the first split, merge or replica placement.
type layout struct {
	lastOperation uint64 // number of the last operation
	lastPartition uint32
	partitions    []Partition // sorted by number; nil before the first operation. Their slices are replaced, never modified
	migrations    []Migration // the first is in progress
}

// Arranged reports whether the partitions have ever been changed, for example by a split, a merge or a replica placement.
func (s *State) Arranged() bool { return s.layout.partitions != nil }

// LastOperation returns the sequence number of the latest split, merge or replica placement.
func (s *State) LastOperation() uint64 { return s.layout.lastOperation }

// Layout returns all partitions, sorted by number. The caller must not modify the slice.
func (s *State) Layout() []Partition {
	if s.Arranged() {
		return s.layout.partitions
	}
	initial := make([]Partition, s.partitions)
	for i := range initial {
		initial[i] = s.initialPartition(i)
	}
	return initial
}

func (s *State) initialPartition(i int) (p Partition) {
	p.Number, p.Range = uint32(i), hashslot.InitialRange(i, int(s.partitions))
	return p
}

// Partition returns the partition with the given number.
func (s *State) Partition(number uint32) (Partition, bool) {
	if !s.Arranged() && number < s.partitions { // Layout would build all partitions
		return s.initialPartition(int(number)), true
	}
	all := s.layout.partitions
	if at, found := find(all, number); found {
		return all[at], true
	}
	return Partition{}, false
}

func find(all []Partition, number uint32) (at int, found bool) {
	return slices.BinarySearchFunc(all, number, func(p Partition, n uint32) int { return cmp.Compare(p.Number, n) })
}

// Migrations returns the slot migration in progress, followed by the queued ones. The caller must not modify the slice.
func (s *State) Migrations() []Migration { return s.layout.migrations }

// IsMigrating reports whether a partition is the source or the target of a running or queued slot migration.
func (s *State) IsMigrating(number uint32) bool { return s.layout.isMigrating(number) }

func (l *layout) isMigrating(number uint32) bool {
	return slices.ContainsFunc(l.migrations, func(h Migration) bool { return h.From == number || h.To == number })
}

// Holders returns the nodes that should hold a replica of a partition, excluding leaving nodes.
func (s *State) Holders(p *Partition) (ids []uint64) {
	for _, n := range s.nodes {
		if n.Phase != Leaving && p.On(n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (l layout) clone() layout {
	l.partitions, l.migrations = slices.Clone(l.partitions), slices.Clone(l.migrations)
	return l
}

// updateLayout applies change to a copy of the layout, and installs the copy only if change succeeds.
func (s *State) updateLayout(change func(l *layout) error) (uint64, error) {
	if err := s.checkPrimary(); err != nil {
		return 0, err
	}
	l := s.layout.clone()
	if !s.Arranged() {
		l.partitions, l.lastPartition = s.Layout(), s.partitions-1
	}
	if err := change(&l); err != nil {
		return 0, err
	}
	l.partitions = slices.DeleteFunc(l.partitions, func(p Partition) bool {
		gone := p.Len() == 0 && p.Number != 0 && !l.isMigrating(p.Number)
		if gone {
			s.recordDropped(&p)
		}
		return gone
	})
	s.layout = l
	s.version++
	return l.lastOperation, nil
}
