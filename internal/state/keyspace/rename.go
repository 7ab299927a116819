package keyspace

import "slices"

// Rename moves a key's value and deadline to name in the database to, which may be d. It replaces any key with that name. Its cost
// does not depend on the size of the value. The key must have come from GetForWrite, and the caller must not use it again.
func (d *DB) Rename(k *Key, to *DB, name []byte) *Key {
	k.assertWritable(d.state)
	d.state.flushChanges()
	moved := k.detached(name)
	if s := moved.stream(); s != nil {
		// DB.remove, called below, marks the old StreamValue as removed, so the moved key needs a new one.
		moved.wide().stream = s.movedTo(to)
	}
	d.remove(k)
	return to.attach(moved, k.deadline)
}

// Copy copies a key's value and deadline to name in the database to. It replaces any key with that name. Streams and their groups are
// copied on write, so the cost does not depend on the number of entries. The key must have come from GetForWrite.
func (d *DB) Copy(k *Key, to *DB, name []byte) *Key {
	k.assertWritable(d.state)
	c := k.detached(name)
	switch {
	case c.kind == StreamKind:
		d.state.flushChanges()
		c.wide().stream = k.stream().copiedTo(to)
	case c.kind.isCollection():
		d.state.flushChanges()
		*c.value() = k.value().Clone()
		d.unshare(k) // both keys may be modified afterwards
	case !k.short():
		c.wide().setShared(true)
		k.wide().setShared(true)
		// Only one key may own the spare capacity of a string, because AppendString writes there.
		c.value().Bytes = slices.Clip(c.text())
	}
	return to.attach(c, k.deadline)
}

// detached returns a key with k's value that belongs to no database and has no deadline.
func (k *Key) detached(name []byte) *Key {
	c := k.withName(string(name))
	c.deadline = 0
	return c
}

// attach inserts a detached key into d, replacing any key with the same name.
func (d *DB) attach(k *Key, deadline int64) *Key {
	if old := d.find(asBytes(k.Name())); old != nil {
		d.remove(old)
	}
	k.epoch = d.state.epoch
	d.insert(k)
	if s := k.stream(); s != nil {
		d.account(s.bytes + s.groupBytes)
		s.name = k.Name()
		s.recount(streamSize{})
		s.scheduleMaintenance()
	}
	d.Touch(k)
	d.SetDeadline(k, deadline)
	d.updateFieldDeadline(k, 0)
	d.state.created(d.index, k.Name())
	return k
}

// movedTo returns the StreamValue for a key that moves to d. It shares the groups with s, which must not be modified afterwards.
func (s *StreamValue) movedTo(d *DB) *StreamValue {
	m := s.successor(s.epoch)
	m.maintenanceAt = 0
	m.db, m.bytes = d, m.memory() // the cloned list of groups has no spare capacity, so it may use less memory
	return m
}

// copiedTo returns a copy of s for d. Both may be modified afterwards.
func (s *StreamValue) copiedTo(d *DB) *StreamValue {
	c := s.withEntries(s.Clone(), d.state.epoch)
	c.maintenanceAt = 0
	c.db, c.bytes, c.groupBytes = d, c.memory(), 0
	for i, g := range c.groups {
		own := &heldGroup{name: g.name, group: g.group.Clone(), epoch: c.epoch}
		own.bytes = own.memory()
		c.groupBytes += own.bytes
		c.groups[i] = own
	}
	return c
}
