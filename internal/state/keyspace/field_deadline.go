package keyspace

import "github.com/millrace-io/millrace/internal/state/collections"

// hash returns the value of a hash.
func (k *Key) hash() *collections.Hash { return (*collections.Hash)(k.value()) }

// firstField returns the earliest deadline of a field; 0 when there is none.
func (k *Key) firstField() int64 {
	if k.kind != HashKind {
		return 0
	}
	return k.hash().FirstDeadline()
}

// hasDueFields reports whether the key is a hash with fields past their deadline.
func (k *Key) hasDueFields(now int64) bool {
	first := k.firstField()
	return first != 0 && first <= now
}

func (k *Key) fieldsDue(deadline int64) due { return due{deadline, true, k.placed()} }

// planFields puts a hash into the tree of deadlines under the earliest deadline of its fields. before is the deadline
// under which it was there, 0 for none.
func (d *DB) planFields(k *Key, before int64) {
	first := k.firstField()
	if first == before {
		return
	}
	if first != 0 {
		d.addDue(k.fieldsDue(first))
	}
	if before != 0 {
		d.dropDue(k.fieldsDue(before))
	}
}

// expireFields deletes at most limit fields of a hash that are past their deadline, and the hash with its last field.
func (d *DB) expireFields(k *Key, now int64, limit int) (n int, left Expiry) {
	if k.epoch != d.state.epoch {
		k = d.own(k)
	}
	d.Edit(k)
	n = k.hash().DropDue(now, limit)
	if k.hash().Len(0) == 0 {
		d.remove(k)
		return n, ExpiredLastFields
	}
	d.state.settleKey(k)
	return n, ExpiredFields
}
