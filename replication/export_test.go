package replication

import "time"

// PendingChanges returns the size of the requests in the readIndexer that may need to be logged.
func (p *Partition) PendingChanges() int64 { return p.readIndexer.changing.Load() }

// BePatient makes event loops help even when appends take long, as on a busy machine.
func (s *Solo) BePatient() { s.patience = time.Hour }

// AwaitsIdle reports whether a goroutine is waiting for a partition to become idle.
func (s *Solo) AwaitsIdle(p *Partition) bool {
	s.takeTurn()
	defer s.giveTurn()
	return len(p.standalone.solo.then) > 0
}

// MemoryFile is a StateFile in memory.
type MemoryFile = memoryFile
