package keyspace

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// Overheads, as measured over a million keys (TestMemoryPerKey).
const (
	treeItemOverhead    = 24 // an item in the key tree
	wideOverhead        = int64(unsafe.Sizeof(wideKey{}))
	deadlineOverhead    = 52 // an item in the deadline tree
	maintenanceOverhead = 40 // an item in the maintenance queue
	streamOverhead      = int64(unsafe.Sizeof(StreamValue{}))
	groupOverhead       = int64(unsafe.Sizeof(heldGroup{})) + 8
)

// keyMemory returns the memory used by a key, excluding its value. A string that is stored inline counts as part of the key.
func keyMemory(k *Key) int64 {
	if k.short() {
		return treeItemOverhead + int64(shortSize(len(k.inline())))
	}
	return treeItemOverhead + wideOverhead + int64(len(k.Name())+7)&^7
}

// valueMemory returns the memory used by a long string, an idle stream or a collection, including the deadline tree item of a hash
// with field deadlines.
func (k *Key) valueMemory() int64 {
	if k.short() {
		return 0
	}
	n := k.value().Memory() + k.idle().memory()
	if k.firstField() != 0 {
		n += deadlineOverhead
	}
	return n
}

// Memory returns the memory used by the key and its value in bytes, ignoring any sharing with views. It measures every consumer group,
// because the current command may have changed them.
func (k *Key) Memory() int64 {
	n := keyMemory(k) + k.valueMemory()
	if k.deadline != 0 {
		n += deadlineOverhead
	}
	if k.active() != nil {
		n += k.active().memory()
		for _, g := range k.active().groups {
			n += g.memory()
		}
	}
	return n
}

// account adds delta to the memory usage of d and of the state.
func (d *DB) account(delta int64) {
	d.memory += delta
	d.state.memory += delta
}

// A change identifies a stream, one of its groups, or a collection that the current command has obtained for writing. Its memory must
// be measured again.
type change struct {
	stream *StreamValue
	group  *heldGroup // nil if the change is to the stream itself
	key    *Key       // set for a collection; stream and group are then nil
	db     *DB        // the database of key
	bytes  int64      // memory of the collection when it was last measured
	// firstField is the field deadline under which a hash is stored in the deadline tree, or 0 if there is none.
	firstField int64
	firstID    streams.ID // of the stream, before the command
}

func (st *State) noteStream(s *StreamValue) {
	if !s.noted {
		s.noted = true
		s.invalidateIndex()
		st.changes = append(st.changes, change{stream: s, firstID: s.FirstID()})
	}
}

func (st *State) noteGroup(s *StreamValue, g *heldGroup) {
	if !g.noted {
		g.noted = true
		if st.jobs.Enabled() || s.workflows != nil {
			g.group.Observe(s)
		}
		st.changes = append(st.changes, change{stream: s, group: g})
	}
}

// delta returns how much the memory has changed since it was last measured.
func (c change) delta() int64 {
	switch {
	case c.key != nil:
		return c.key.valueMemory() - c.bytes
	case c.stream.removed:
		return 0
	case c.group == nil:
		return c.stream.memory() - c.stream.bytes
	case c.group.removed:
		return 0
	}
	return c.group.memory() - c.group.bytes
}

// flushChanges updates the memory accounting for all pending changes, and clears the list.
func (st *State) flushChanges() {
	for _, c := range st.changes {
		if c.key != nil {
			c.flushCollection()
			continue
		}
		if c.group == nil && !c.stream.removed {
			c.stream.reportTrimmed(c.firstID)
			if c.stream.workflows != nil {
				c.stream.endWorkflows()
			}
		}
		delta := c.delta()
		if delta != 0 {
			c.stream.db.account(delta)
		}
		if c.group == nil {
			c.stream.bytes += delta
			c.stream.noted = false
			c.stream.invalidateIndex()
			c.stream.Watch(nil, streams.PackEntries)
			if !c.stream.removed {
				c.stream.recount(c.stream.size)
			}
			if c.stream.mayIdle() {
				st.cold = append(st.cold, c.stream)
			}
		} else {
			c.group.bytes += delta
			c.stream.groupBytes += delta
			c.group.noted = false
			c.group.group.Observe(nil)
		}
	}
	clear(st.changes)
	st.changes = st.changes[:0]
}

// discardChanges drops the pending changes of d, which is about to be emptied.
func (st *State) discardChanges(d *DB) {
	st.changes = slices.DeleteFunc(st.changes, func(c change) bool { return c.key != nil && c.db == d })
	for _, c := range st.changes {
		if c.key == nil && c.stream.db == d {
			c.stream.removed = true
		}
	}
}

// Memory returns the memory used by all keys and their values in bytes, ignoring any sharing with views. It keeps a running total, and
// measures only the values that have changed since the current command began.
func (st *State) Memory() int64 {
	sum := st.memory
	for _, c := range st.changes {
		sum += c.delta()
	}
	return sum
}
