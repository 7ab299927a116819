package partitions

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// Bytes is the size of all states, of the packs in memory, and of the requests that wait to be proposed.
func (s *Set) Bytes() int64 { return s.Dataset() + s.o.Disk.Shelf.Memory() + s.backlog() }

// sums says where the entries of all streams are.
func (s *Set) sums() (all keyspace.StreamSums) {
	for _, pt := range s.All() {
		all.Add(pt.sums(), 1)
	}
	return all
}

// Dataset is the size of all states.
func (s *Set) Dataset() (bytes int64) {
	for _, pt := range s.All() {
		bytes += pt.dataset.Load()
	}
	return bytes
}

// Applied is how many entries the partitions have applied.
func (s *Set) Applied() (entries uint64) {
	for _, pt := range s.All() {
		entries += pt.Applied()
	}
	return entries
}

// ReadPercent is how much of its log a node that starts has read.
func (s *Set) ReadPercent() int {
	applied, last := uint64(0), uint64(0)
	for _, pt := range s.All() {
		applied += pt.Applied()
		last += max(pt.Applied(), pt.group.LastIndex())
	}
	return int(applied * 100 / max(last, 1))
}

// Blocked counts the requests that wait for a key, and the keys that they wait for.
func (s *Set) Blocked() (all replication.Blocked) {
	for _, pt := range s.All() {
		b := pt.Blocked()
		all.Requests += b.Requests
		all.WithDeadline += b.WithDeadline
		all.Keys += b.Keys
		all.KeysOfGroups += b.KeysOfGroups
	}
	for _, a := range s.allAway() {
		b := a.Blocked()
		all.Requests += b.Requests
		all.WithDeadline += b.WithDeadline
	}
	all.Requests = max(all.Requests-s.Router.Surplus(), 0)
	return all
}

// Inspect calls fn with each partition's machine, under the partition's read lock.
func (s *Set) Inspect(fn func(*commands.Machine)) {
	for _, pt := range s.Serving() {
		pt.Inspect(func(replication.StateMachine, int64) { fn(pt.Machine) })
	}
}

// ResetCounts has all partitions count anew.
func (s *Set) ResetCounts() {
	s.o.Disk.Shelf.ResetCounts()
	for _, pt := range s.All() {
		pt.Machine.ResetCounts()
	}
}

// LookAtUpkeep has the partitions remove the keys that expired while they were held.
func (s *Set) LookAtUpkeep() {
	for _, pt := range s.All() {
		pt.LookAtUpkeep()
	}
}

// packed returns by how much the sealed chunks have shrunk as they were packed, since the start.
func (s *Set) packed() (bytes int64) {
	for _, pt := range s.All() {
		bytes += pt.packed.Load()
	}
	return bytes
}
