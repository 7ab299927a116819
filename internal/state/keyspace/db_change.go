package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// GetForWrite looks up a key for the command being applied. If the key is past its deadline, GetForWrite deletes it, calls the
// OnExpired hook, and returns nil as for a missing key. The caller may modify the key until the next command starts.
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
		k = d.own(k)
	}
	d.last = k
	if k.idle() != nil {
		k.wide().activate(d)
	}
	return k
}

// own replaces the key with a copy that no view shares, so that the copy can be modified (copy-on-write).
func (d *DB) own(k *Key) *Key {
	c := k.withName(k.Name())
	c.epoch = d.state.epoch
	d.unshare(c)
	d.swapIn(c)
	return c
}

// swapIn replaces the key of the same name with k in the key tree and the deadline tree. A leftover reference would keep the old key
// and its value in memory.
func (d *DB) swapIn(k *Key) {
	d.keys.set(k.item())
	d.last = k
	if k.deadline != 0 {
		trees.Of(d.deadlines).Set(k.due())
	}
	if first := k.firstField(); first != 0 {
		trees.Of(d.deadlines).Set(k.fieldsDue(first))
	}
}

// PutStream sets a key to an empty stream without a deadline, replacing any previous value, and returns the stream for writing.
func (d *DB) PutStream(name []byte) *StreamValue {
	k := newWide(Key{kind: StreamKind}, string(name))
	k.stream = newStreamValue(d, k.name)
	d.replace(&k.Key)
	d.state.noteStream(k.stream)
	return k.stream
}

// PutString sets a key to a copy of value without a deadline, replacing any previous value.
func (d *DB) PutString(name, value []byte) *Key {
	k := newString(Key{kind: StringKind}, asString(name), value)
	d.replace(k)
	return k
}

// replace inserts a new key, replacing any key with the same name.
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
	d.keys.set(k.item())
	d.account(keyMemory(k) + k.valueMemory())
	k.active().indexRole(d, 1)
	if idle := k.idle(); idle != nil {
		d.countStream(k.Name(), streamSize{}, idle.size())
	}
}

// Delete removes a key, even one past its deadline. It returns false if the key does not exist. The garbage collector frees the value
// later.
func (d *DB) Delete(name []byte) bool {
	k := d.find(name)
	if k == nil {
		return false
	}
	d.remove(k)
	return true
}

// remove removes a key from the database. If no view can see the Key, remove also clears its value, because spare capacity in the
// deadline tree may keep the Key itself alive for a while.
func (d *DB) remove(k *Key) {
	d.unlink(k)
	if k.epoch == d.state.epoch && !k.short() {
		k.wide().stream, k.wide().idle, k.wide().value = nil, nil, collections.Value{}
	}
}

// unlink removes a key from the database's trees and totals.
func (d *DB) unlink(k *Key) {
	st := d.state
	st.changed = true
	st.keyChanged(k)
	st.flushKey(k)
	d.dropDeadline(k)
	if first := k.firstField(); first != 0 {
		d.dropDue(k.fieldsDue(first))
	}
	d.keys.delete(k.item())
	d.last = nil
	d.account(-keyMemory(k) - k.valueMemory())
	if idle := k.idle(); idle != nil {
		d.countStream(k.Name(), idle.size(), streamSize{})
	}
	if s := k.active(); s != nil {
		d.jobsChanged(s.name, streams.MinID, streams.MaxID)
		s.cancelMaintenance()
		s.indexRole(d, -1)
		d.account(-s.bytes - s.groupBytes)
		d.countStream(s.name, s.size, streamSize{})
		if s.epoch == st.epoch {
			s.removed = true
		}
	}
}

// Flush drops all keys in constant time. The garbage collector frees them later.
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
	st.discardChanges(d)
	st.memory -= d.memory
	st.sums.Add(d.sums, -1)
	d.keys, d.last, d.memory, d.sums = keyTree{}, nil, 0, StreamSums{}
	d.large, d.recent, d.grouped, d.outdated, d.unordered = nil, nil, nil, nil, nil
	st.topicKeys -= d.topics.all
	st.topicRemovals += uint64(len(d.topics.indexes))
	d.topics = topicKeys{}
	d.clearMaintenance()
	if d.deadlines != nil {
		d.deadlines, d.expires = nil, 0
		st.stopExpiring(d)
	}
}

// Touch sets the key's version to that of the current command (see Begin). It ignores a nil key: a command that has created a key need
// not touch it.
func (d *DB) Touch(k *Key) {
	if k == nil {
		return
	}
	k.assertWritable(d.state)
	k.index, k.ordinal = d.state.version.Index|d.state.ownership.versionTag(), d.state.version.Ordinal
	d.state.changed = true
	d.state.keyChanged(k)
}
