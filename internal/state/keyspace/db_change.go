package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// GetForWrite looks a key up for the command that is being applied. It deletes a key past
// its deadline, calls the OnExpired hook, and returns nil as for a missing key. The caller
// may change the key until the next Begin.
func (d *DB) GetForWrite(name []byte, now int64) *Key {
	k := d.find(name)
	switch {
	case k == nil:
		return nil
	case k.Expired(now):
		what, fields := ExpiredKey, 0
		if k.hasDueFields(now) && (k.deadline == 0 || k.deadline > now) {
			what, fields = ExpiredLastFields, k.hash().Len(0)
		}
		d.remove(k)
		d.state.expired(d.index, k.Name(), what, fields)
		return nil
	case k.epoch != d.state.epoch:
		return d.own(k)
	}
	d.last = k
	return k
}

// own replaces the key with a copy that no view can see. Readers notice no difference.
func (d *DB) own(k *Key) *Key {
	c := k.named(k.Name())
	c.epoch = d.state.epoch
	d.unshare(c)
	d.swapIn(c)
	return c
}

// swapIn puts a key wherever an equal one is. No tree may keep the old key, and so the old value, alive.
func (d *DB) swapIn(k *Key) {
	d.keys.set(k.placed())
	d.last = k
	if k.deadline != 0 {
		trees.Of(d.deadlines).Set(k.due())
	}
	if first := k.firstField(); first != 0 {
		trees.Of(d.deadlines).Set(k.fieldsDue(first))
	}
}

// PutStream sets a key to an empty stream without a deadline, whatever it held
// before, and returns the stream for changing.
func (d *DB) PutStream(name []byte) *StreamValue {
	k := newWide(Key{kind: StreamKind}, string(name))
	k.stream = newStreamValue(d, k.name)
	d.replace(&k.Key)
	d.state.noteStream(k.stream)
	return k.stream
}

// PutString sets a key to a string without a deadline, whatever it held before.
// value is copied.
func (d *DB) PutString(name, value []byte) *Key {
	k := newString(Key{kind: StringKind}, asString(name), value)
	d.replace(k)
	return k
}

// replace puts a new key in place of any key with its name.
func (d *DB) replace(k *Key) {
	old := d.find(asBytes(k.Name()))
	if old != nil {
		d.remove(old)
	}
	k.epoch = d.state.epoch
	d.insert(k)
	d.Touch(k)
	if old == nil {
		d.state.created(d.index, k.Name())
	}
}

func (d *DB) insert(k *Key) {
	d.keys.set(k.placed())
	d.account(keyMemory(k) + k.valueMemory())
}

// Delete removes a key, also one past its deadline. It returns false when there is none.
// The garbage collector frees the value later.
func (d *DB) Delete(name []byte) bool {
	k := d.find(name)
	if k == nil {
		return false
	}
	d.remove(k)
	return true
}

// remove takes a key out of the database. If no view can see the Key, remove also drops its
// value: spare room in the tree of deadlines may keep the Key itself in memory for a while.
func (d *DB) remove(k *Key) {
	st := d.state
	st.changed = true
	st.keyChanged(k)
	st.settleKey(k)
	d.dropDeadline(k)
	if first := k.firstField(); first != 0 {
		d.dropDue(k.fieldsDue(first))
	}
	d.keys.delete(k.placed())
	d.last = nil
	d.account(-keyMemory(k) - k.valueMemory())
	if s := k.stream(); s != nil {
		s.cancelLook()
		d.account(-s.bytes - s.groupBytes)
		d.countStream(s.name, s.sums, StreamSums{})
		if s.epoch == st.epoch {
			s.gone = true
		}
	}
	if k.epoch == st.epoch && !k.short() {
		k.wide().stream, k.wide().value = nil, collections.Value{}
	}
}

// Flush drops all keys. It takes the same time for any number of keys, as the garbage
// collector frees them.
func (d *DB) Flush() {
	if d == nil {
		return
	}
	st := d.state
	st.manyChanged()
	if d.Len() == 0 {
		return
	}
	st.changed = true
	st.forget(d)
	st.memory -= d.memory
	st.sums.Add(d.sums, -1)
	d.keys, d.last, d.memory, d.sums, d.large = keyTree{}, nil, 0, StreamSums{}, nil
	d.cancelLooks()
	if d.deadlines != nil {
		d.deadlines, d.expires = nil, 0
		st.stopExpiring(d)
	}
}

// Touch gives a key the version that Begin has set. It ignores a nil key: a command that
// has put a new key need not touch it.
func (d *DB) Touch(k *Key) {
	if k == nil {
		return
	}
	k.mustBeOf(d.state)
	k.index, k.ordinal = d.state.version.Index|d.state.holding.mark(), d.state.version.Ordinal
	d.state.changed = true
	d.state.keyChanged(k)
}
