package tiered

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

const (
	// maxCopies limits the copies of a replica. A copy is dropped when it has not been used for keepCopy.
	maxCopies = 4096
	keepCopy  = 5 * time.Second
	// copyShare limits how often the copies are renewed: copying blocks a partition for at most 1/copyShare of the time.
	copyShare = 100
	// maxCopiedGroups is the number of groups up to which a command renews the copy of its stream.
	maxCopiedGroups = 16
)

// streamCopies holds recent copies of the streams that Prefetch has needed while their partition was locked.
type streamCopies struct {
	mu sync.Mutex // guards by and its values
	by map[keyspace.StreamName]*streamCopy

	applied uint64    // the log index of the last renewal
	stale   time.Time // when another renewal becomes worth its cost
}

type streamCopy struct {
	stream *keyspace.StreamValue // nil if it has no packs
	taken  bool
	used   time.Time
}

// get returns the copy of a stream. If there is none, it returns false, and the next one that is taken is kept.
func (c *streamCopies) get(name keyspace.StreamName) (*keyspace.StreamValue, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if one := c.by[name]; one != nil {
		one.used = time.Now()
		return one.stream, one.taken
	}
	if len(c.by) < maxCopies {
		c.by[name] = &streamCopy{used: time.Now()}
	}
	return nil, false
}

// inUse drops the unused copies, and returns the names of the others.
func (c *streamCopies) inUse(since time.Time) []keyspace.StreamName {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.by, func(_ keyspace.StreamName, one *streamCopy) bool { return !one.used.After(since) })
	return slices.Collect(maps.Keys(c.by))
}

// copyLocked returns a current copy of a stream, or nil if it has no packs. The caller holds the replica's write lock.
func (r *Replica) copyLocked(name keyspace.StreamName) *keyspace.StreamValue {
	s := r.machine.State().PackedCopy(name)
	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	if one := r.copies.by[name]; one != nil {
		one.stream, one.taken = s, true
	}
	return s
}

// copyFor returns a current copy of a stream for the prefetch of one command, or nil if it has no packs.
func (r *Replica) copyFor(db int, name []byte, args [][]byte) (s *keyspace.StreamValue) {
	of := keyspace.StreamName{DB: db, Name: string(name)}
	r.partition.WithWriteLock(func() {
		state := r.machine.State()
		live := state.PackedStream(db, name)
		if live != nil && live.NumGroups() > maxCopiedGroups {
			s = state.PackedCopyFor(of, args)
		} else {
			s = r.copyLocked(of)
		}
	})
	return s
}

// renewCopies renews the copies if that is due. It reports whether the replica has applied log entries since the last renewal.
func (r *Replica) renewCopies() (changed bool) {
	c, applied := &r.copies, r.partition.Applied()
	changed = c.applied != applied
	if time.Now().Before(c.stale) {
		return changed
	}
	c.applied = applied
	if names := c.inUse(time.Now().Add(-keepCopy)); changed && len(names) > 0 {
		r.partition.WithWriteLock(func() {
			began := time.Now()
			for _, name := range names {
				r.copyLocked(name)
			}
			c.stale = began.Add(min(copyShare*time.Since(began), keepCopy))
		})
	}
	return changed
}
