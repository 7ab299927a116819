package keyspace

import "github.com/millrace-io/millrace/internal/state/hashslot"

// EachInSlot calls fn for each key of a hash slot, in key order, until fn returns false. fn must not modify the database, which must not
// belong to a view.
func (d *DB) EachInSlot(slot uint16, fn func(*Key) bool) {
	if slot < Slots {
		d.eachIn(hashslot.Range{First: slot, End: slot + 1}, fn)
	}
}

func (d *DB) eachIn(slots hashslot.Range, fn func(*Key) bool) {
	switch {
	case d.Len() == 0:
	case d.state.sharding.Of(d.index).Unsharded:
		if slots.Has(UnshardedSlot) {
			d.Each(fn)
		}
	default:
		d.keys.ascend(position(slots.First)<<hashBits, func(p treeItem) bool { return p.pos.slot() < slots.End && fn(p.key) })
	}
}
