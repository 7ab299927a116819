package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// DB is one database. Only the goroutine that applies the log may modify the DBs of a State. A DB of a View is read-only: methods that
// modify it panic. A nil *DB reads as an empty database.
type DB struct {
	state       *State // nil in a view
	index       int    // database number
	keys        keyTree
	last        *Key                         // caches the last key looked up for writing, as commands repeat lookups; may be nil
	deadlines   *dueTree                     // keys with a deadline or with field deadlines; nil if empty or in a view
	expires     int                          // number of keys with a deadline
	due         dueSum                       // sum of the deadlines; zero in a view
	maintenance *trees.Tree[maintenanceItem] // maintenance queue of streams, by time; nil if empty or in a view
	memory      int64                        // memory used by the keys, as of the start of the current command
	sums        StreamSums                   // tiered storage totals, as of the start of the current command
	topics      topicKeys
	large       nameSet // the large streams (see MinPackable); nil in a view
	recent      nameSet // the streams that have entries in memory; nil in a view
	grouped     nameSet // the streams that have consumer groups; nil in a view
	outdated    nameSet // see State.HasOutdated; nil in a view
	unordered   nameSet // see State.HasUnordered; nil in a view
}

// Index returns the number of the database.
func (d *DB) Index() int { return d.index }

// Get looks up a key without modifying anything. For a key past its deadline it returns nil and sets expired, but does not delete the
// key: only a Raft log entry may do that. A hash with fields past their deadline is also reported as expired, but is returned as long
// as it has other fields.
func (d *DB) Get(name []byte, now int64) (k *Key, expired bool) {
	k = d.find(name)
	switch {
	case k == nil:
		return nil, false
	case k.Expired(now):
		return nil, true
	}
	return k, k.hasDueFields(now)
}

func (d *DB) find(name []byte) *Key {
	switch {
	case d == nil:
		return nil
	case d.last != nil && d.last.Name() == string(name):
		return d.last
	}
	return d.keys.find(name)
}

// Len returns the number of keys, including those past their deadline.
func (d *DB) Len() int {
	if d == nil {
		return 0
	}
	return d.keys.len
}

// Expires returns the number of keys with a deadline.
func (d *DB) Expires() int {
	if d == nil {
		return 0
	}
	return d.expires
}

// ExpiringHashes returns the number of hashes that have fields with a deadline.
func (d *DB) ExpiringHashes() int {
	if d == nil || d.deadlines == nil {
		return 0
	}
	return trees.Of(d.deadlines).Len() - d.expires
}

// Each calls fn for each key, in order of slot, hash and name, until fn returns false. fn must not modify the database.
func (d *DB) Each(fn func(*Key) bool) {
	if d.Len() > 0 {
		d.keys.ascend(0, func(p treeItem) bool { return fn(p.key) })
	}
}
