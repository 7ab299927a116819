package keyspace

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// due is a key in the tree of deadlines. A hash whose fields have deadlines is there under the earliest of them and, if
// it has a deadline itself, a second time under that.
type due struct {
	deadline int64
	ofFields bool
	placed
}

func (k *Key) due() due { return due{k.deadline, false, k.placed()} }

func (d due) less(e due) bool {
	switch {
	case d.deadline != e.deadline:
		return d.deadline < e.deadline
	case d.ofFields != e.ofFields:
		return e.ofFields
	}
	return d.placed.less(e.placed)
}

// dueTree orders keys by deadline, those with their own deadline first, then as keyTree does. Views have none.
type dueTree = trees.Tree[due]

func newDueTree() *dueTree {
	return trees.New(due.less)
}

// SetDeadline sets the Unix time in milliseconds from which on the key counts as
// deleted, 0 for never. The key must have come from GetForWrite.
func (d *DB) SetDeadline(k *Key, ms int64) {
	k.mustBeOf(d.state)
	d.state.changed = true
	if ms == k.deadline {
		return
	}
	d.dropDeadline(k)
	k.deadline = ms
	if ms != 0 {
		d.addDeadline(k)
	}
}

// dueSum is a sum of deadlines. It adds their differences from the first one, so that it stays small.
type dueSum struct{ first, beyond int64 }

// AverageTTL is how many milliseconds keys with a deadline have left on average.
func (d *DB) AverageTTL(now int64) int64 {
	if d == nil || d.expires == 0 {
		return 0
	}
	return max(d.due.first+d.due.beyond/int64(d.expires)-now, 0)
}

func (d *DB) addDeadline(k *Key) {
	if d.expires == 0 {
		d.due = dueSum{first: k.deadline}
	}
	d.expires++
	d.due.beyond += k.deadline - d.due.first
	d.account(deadlineOverhead)
	d.addDue(k.due())
}

// dropDeadline takes the key out of the tree of deadlines. Its own field stays, as a view may see it.
func (d *DB) dropDeadline(k *Key) {
	if k.deadline == 0 {
		return
	}
	d.expires--
	d.due.beyond -= k.deadline - d.due.first
	d.account(-deadlineOverhead)
	d.dropDue(k.due())
}

// addDue puts an item into the tree of deadlines.
func (d *DB) addDue(item due) {
	st := d.state
	if d.deadlines == nil {
		d.deadlines = newDueTree()
		st.expiring = append(st.expiring, d)
	}
	trees.Of(d.deadlines).Set(item)
	if st.next == 0 || item.deadline < st.next {
		st.next = item.deadline
	}
}

// dropDue undoes addDue.
func (d *DB) dropDue(item due) {
	trees.Of(d.deadlines).Delete(item)
	switch {
	case trees.Of(d.deadlines).Len() == 0:
		d.deadlines = nil
		d.state.stopExpiring(d)
	case item.deadline == d.state.next:
		d.state.findNext()
	}
}

// stopExpiring takes d, which has just lost its last deadline, off the list of databases to expire.
func (st *State) stopExpiring(d *DB) {
	if i := slices.Index(st.expiring, d); i >= 0 {
		st.expiring = slices.Delete(st.expiring, i, i+1)
	}
	st.findNext()
}

// findNext finds the earliest deadline again.
func (st *State) findNext() {
	first, _ := st.firstDue()
	st.next = first.deadline
}

// firstDue returns the item with the earliest deadline, and its database, or nil. Among equal
// deadlines the lowest database comes first, then the first item in order.
func (st *State) firstDue() (first due, db *DB) {
	for _, d := range st.expiring {
		item, ok := trees.Of(d.deadlines).Min()
		if ok && (db == nil || item.deadline < first.deadline || item.deadline == first.deadline && d.index < db.index) {
			first, db = item, d
		}
	}
	return first, db
}

// NextDeadline returns the earliest deadline of all keys and fields; false when there is none. It may belong to a field
// that the last command has removed.
func (st *State) NextDeadline() (ms int64, ok bool) {
	next := st.next
	for _, c := range st.changes {
		if c.key == nil {
			continue
		}
		if first := c.key.firstField(); first != 0 && (next == 0 || first < next) {
			next = first
		}
	}
	return next, next != 0
}

// Expiry says what has expired at a key.
type Expiry uint8

const (
	// ExpiredKey means that the key's own deadline has come.
	ExpiredKey Expiry = iota
	// ExpiredFields means that the deadlines of some fields of a hash have come.
	ExpiredFields
	// ExpiredLastFields means that the deadlines of all remaining fields have come, and the hash was deleted.
	ExpiredLastFields
)

// ExpireDue deletes at most limit keys and fields of hashes whose deadline has come, the earliest first
// (invariant 6), and returns their number. It calls fn for each key, not the OnExpired hook.
// Only a log entry may cause this call.
func (st *State) ExpireDue(now int64, limit int, fn func(db int, name string, what Expiry, fields int)) (n int) {
	for n < limit {
		item, d := st.firstDue()
		if d == nil || item.deadline > now {
			break
		}
		what, fields := ExpiredKey, 0
		if item.ofFields {
			fields, what = d.expireFields(item.key, now, limit-n)
			n += max(fields, 1)
		} else {
			d.remove(item.key)
			n++
		}
		fn(d.index, item.key.Name(), what, fields)
	}
	return n
}
