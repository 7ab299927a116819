package replication

import "time"

// PendingChanges returns the size of the requests in the readIndexer that may need to be logged.
func (p *Partition) PendingChanges() int64 { return p.readIndexer.changing.Load() }

// BePatient makes event loops help even when appends or entries take long, as on a busy machine.
func (s *Solo) BePatient() { s.patience, s.handOffAt = time.Hour, time.Hour }

// SetHandOffAt sets the average time above which a partition's entries are slow.
func (s *Solo) SetHandOffAt(d time.Duration) { s.handOffAt = d }

// AwaitsIdle reports whether a goroutine is waiting for a partition to become idle.
func (s *Solo) AwaitsIdle(p *Partition) bool {
	s.takeTurn()
	defer s.giveTurn()
	return len(p.standalone.solo.then) > 0
}

// MemoryFile is a StateFile in memory.
type MemoryFile = memoryFile

// Commit commits once, as Run does.
func (s *Solo) Commit() {
	s.takeTurn()
	defer s.giveTurn()
	s.commit()
}
