package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// MigrationBatch holds the keys of a slot range that is migrating from one partition to another. It shares their values with the
// source's point-in-time views instead of copying them, so its cost does not depend on the size of the values.
type MigrationBatch struct {
	ID    BatchID
	Slots hashslot.Range
	To    uint32 // the target partition
	// LeaderSince is when the source's leader took over, in Unix ms by the source's clock.
	LeaderSince int64

	keys      [][]*Key // by database
	whole     []DB     // the keys of unsharded databases, except for streams
	epoch     uint64   // the source's epoch, which no key exceeds
	settings  Settings
	scripts   *scriptTree
	libraries *Libraries
	sharding  *Sharding
}

// ExportBatch moves the keys of the batch's slots from the state into the batch. remaining is the partition's Assignment afterwards, group is
// its Raft group, and now is the time of the log entry.
func (st *State) ExportBatch(p *MigrationBatch, remaining hashslot.Assignment, group uint32, now int64) {
	st.flushChanges()
	p.keys, p.settings, p.scripts, p.libraries = make([][]*Key, len(st.dbs)), st.settings, trees.CopyMap(&st.scripts), st.libraries
	p.epoch, p.sharding = st.epoch, st.sharding
	for i, d := range st.dbs {
		whole := st.sharding.Of(i).Unsharded && p.Slots.Has(UnshardedSlot)
		d.eachIn(p.Slots, func(k *Key) bool {
			if !whole || k.kind == StreamKind {
				p.keys[i] = append(p.keys[i], k)
			}
			return true
		})
		for j, k := range p.keys[i] {
			p.keys[i][j] = d.export(k)
		}
		if whole && d.Len() > 0 {
			p.whole = append(p.whole, DB{index: i, keys: d.keys, deadlines: d.deadlines, expires: d.expires, due: d.due, memory: d.memory})
			d.Flush()
		}
	}
	if remaining.Len() == 0 { // without slots, the partition no longer receives changes to scripts and libraries
		st.FlushScripts()
		st.libraries = new(Libraries)
	}
	h := &st.ownership
	h.Assignment, h.Group, h.Exported, h.ExportTime, st.changed = remaining, group, p.ID, now, true
}

// export removes a key, and returns it for another partition. Only a StreamValue is copied, because it refers to its database. Copies of all
// keys would be enough garbage to start a collection on every replica at the same time.
func (d *DB) export(k *Key) *Key {
	if k.active() == nil {
		d.unlink(k)
		return k
	}
	c := k.withName(k.Name())
	c.wide().stream = k.stream().copiedTo(d)
	d.remove(k)
	return c
}

// ImportBatch inserts the keys of a batch into the state, unchanged. owned is the partition's Assignment afterwards. The batch must not be
// used again.
func (st *State) ImportBatch(p *MigrationBatch, owned hashslot.Assignment, group uint32) {
	st.flushChanges()
	st.epoch = max(st.epoch, p.epoch+1) // views of the source may share the keys, so each must be cloned before it changes
	st.Grow(len(p.keys))
	st.sharding = st.sharding.Merge(p.sharding)
	for i := range p.whole {
		adoptAll(st.dbs[p.whole[i].index], &p.whole[i])
	}
	for i, keys := range p.keys {
		for _, k := range keys {
			st.dbs[i].adopt(k)
		}
	}
	if owned.Range == p.Slots { // these are the partition's first slots
		st.settings, st.libraries = p.settings, p.libraries
	}
	trees.OfMap(p.scripts).Scan(func(hash string, s script) bool {
		switch _, had := trees.OfMap(&st.scripts).Get(hash); {
		case s.used == 0:
			st.KeepScript(hash, s.text)
		case !had:
			st.UseScript(hash, []byte(s.text))
		}
		return true
	})
	h := &st.ownership
	h.Assignment, h.Group, h.Imported, h.ImportIndex, st.changed = owned, group, p.ID, st.version.Index, true
	p.keys, p.whole = nil, nil
}

// adoptAll moves the trees of an unsharded database to d. One by one, a million keys would take seconds.
func adoptAll(d, from *DB) {
	if d.Len() > 0 { // possible after a recovery from partitions of different ages
		from.Each(func(k *Key) bool {
			d.Delete(asBytes(k.Name()))
			d.adopt(k)
			return true
		})
		return
	}
	d.keys, d.deadlines, d.expires, d.due = from.keys, from.deadlines, from.expires, from.due
	d.account(from.memory)
	if d.deadlines != nil {
		d.state.expiring = append(d.state.expiring, d)
		d.state.findNext()
	}
}

// adopt inserts a key that was exported by another partition (see export) into the database.
func (d *DB) adopt(k *Key) {
	d.insert(k)
	if s := k.active(); s != nil {
		k.epoch = d.state.epoch
		s.db, s.epoch = d, k.epoch
		for _, g := range s.groups {
			g.epoch = k.epoch
		}
		d.account(s.bytes + s.groupBytes)
		s.recount(streamSize{})
		s.scheduleMaintenance()
		d.state.flushChanges()
	}
	if k.deadline != 0 {
		d.addDeadline(k)
	}
	d.updateFieldDeadline(k, 0)
}

// NextBatchSlots returns a range at the low or high end of the given range that holds about the given number of keys. The result has at least
// one slot.
func (st *State) NextBatchSlots(of hashslot.Range, low bool, keys int) hashslot.Range {
	for n := uint16(1); int(n) < of.Len(); n++ {
		some, slot := hashslot.Range{First: of.End - n, End: of.End}, of.End-n
		if low {
			some, slot = hashslot.Range{First: of.First, End: of.First + n}, of.First+n-1
		}
		for _, d := range st.dbs {
			d.EachInSlot(slot, func(*Key) bool {
				keys--
				return keys > 0
			})
		}
		if keys <= 0 {
			return some
		}
	}
	return of
}

// Sizes returns the size of each slot in bytes, counting both memory and packs (tiered storage). It visits every key.
func (v *View) Sizes() *[Slots]int64 {
	sizes := new([Slots]int64)
	for i, d := range v.dbs {
		d.keys.ascend(0, func(p treeItem) bool {
			sizes[v.sharding.Of(i).slotAt(p.pos)] += p.key.Memory() + p.key.packed().Size
			return true
		})
	}
	return sizes
}
