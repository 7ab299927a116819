package keyspace

import "slices"

// Rename moves a key's value and deadline to a name in the database to, which may be d. It
// replaces any key with that name, and costs the same for a value of any size. The key must
// have come from GetForWrite; the caller must not use it again.
func (d *DB) Rename(k *Key, to *DB, name []byte) *Key {
	k.mustBeOf(d.state)
	d.state.settle()
	moved := k.detached(name)
	if s := moved.stream(); s != nil {
		// remove marks the stream that it finds as removed, so the moved stream must be
		// another.
		moved.wide().stream = s.movedTo(to)
	}
	d.remove(k)
	return to.attach(moved, k.deadline)
}

// Copy puts a copy of a key's value and deadline under a name in the database to. It
// replaces any key with that name. The copy shares the stream and its groups until one side
// changes, so it costs the same for any number of entries. The key must have come from
// GetForWrite.
func (d *DB) Copy(k *Key, to *DB, name []byte) *Key {
	k.mustBeOf(d.state)
	c := k.detached(name)
	switch {
	case c.kind == StreamKind:
		d.state.settle()
		c.wide().stream = k.stream().copiedTo(to)
	case c.kind.isCollection():
		d.state.settle()
		*c.value() = k.value().Clone()
		d.unshare(k) // both may change from here on
	case !k.short():
		c.wide().shared, k.wide().shared = true, true
		// Only one key may own the spare room after a string, as AppendString writes there.
		c.value().Bytes = slices.Clip(c.text())
	}
	return to.attach(c, k.deadline)
}

// detached returns a key with k's value. It is in no database and has no deadline.
func (k *Key) detached(name []byte) *Key {
	c := k.named(string(name))
	c.deadline = 0
	return c
}

// attach puts a detached key into d, in the place of any key with its name.
func (d *DB) attach(k *Key, deadline int64) *Key {
	if old := d.find(asBytes(k.Name())); old != nil {
		d.remove(old)
	}
	k.epoch = d.state.epoch
	d.insert(k)
	if s := k.stream(); s != nil {
		d.account(s.bytes + s.groupBytes)
		s.name = k.Name()
		s.recount(StreamSums{})
		s.planLook()
	}
	d.Touch(k)
	d.SetDeadline(k, deadline)
	d.planFields(k, 0)
	d.state.created(d.index, k.Name())
	return k
}

// movedTo returns the stream for a key in another place. It shares the groups with s, which
// no longer changes.
func (s *StreamValue) movedTo(d *DB) *StreamValue {
	m := s.successor(s.epoch)
	m.lookedAt = 0
	m.db, m.bytes = d, m.memory() // its list of groups has no spare room: it may take less
	return m
}

// copiedTo returns a stream equal to s. Both may change afterwards.
func (s *StreamValue) copiedTo(d *DB) *StreamValue {
	c := s.around(s.Clone(), d.state.epoch)
	c.lookedAt = 0
	c.db, c.bytes, c.groupBytes = d, c.memory(), 0
	for i, g := range c.groups {
		own := &heldGroup{name: g.name, group: g.group.Clone(), epoch: c.epoch}
		own.bytes = own.memory()
		c.groupBytes += own.bytes
		c.groups[i] = own
	}
	return c
}
