package disk

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// Restored is a state that was restored from a partition's newest snapshot at startup, while the log was being read. It is
// speculative: Raft decides later whether to start from that snapshot.
type Restored struct {
	Meta  snapshot.Meta
	State *keyspace.State // nil if there is none
}

// restore restores the newest snapshot in s. If that snapshot is damaged it returns no state, and Raft starts from the previous
// snapshot.
func restore(s *snapshot.Store) Restored {
	r, err := s.Open(s.Newest())
	if err != nil {
		return Restored{}
	}
	defer r.Close()
	state, err := fsm.StateIn(r)
	if err != nil {
		return Restored{}
	}
	return Restored{r.Meta(), state}
}

// Take returns the preloaded state if it was restored from the snapshot that from reads, and otherwise nil. Either way r drops its
// reference to the state, so that the memory can be freed.
func (r *Restored) Take(from replication.SectionReader) *keyspace.State {
	state := r.State
	r.State = nil
	if s, ok := from.(interface{ Meta() snapshot.Meta }); ok && s.Meta().Index == r.Meta.Index && s.Meta().Term == r.Meta.Term {
		return state
	}
	return nil
}
