package datatypes

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// fieldChanges deletes fields of the hash Args[1] or changes their TTLs, and counts the changes.
type fieldChanges struct {
	c                *Call
	key              *keyspace.Key
	hash             *collections.Hash
	changed, deleted int
}

// Per-field reply codes of HEXPIRE and similar commands.
const (
	fieldMissing = -2
	fieldForever = -1 // the field has no TTL
	fieldKept    = 0  // NX, XX, GT or LT did not allow the change
	fieldChanged = 1
	fieldDeleted = 2 // the expiration time is in the past
)

// edit prepares the key for its first change.
func (f *fieldChanges) edit() {
	if f.changed+f.deleted == 0 {
		f.c.DB.Edit(f.key)
	}
}

// delete deletes a field if it exists.
func (f *fieldChanges) delete(name []byte) {
	if f.hash.Has(name, f.c.Now) {
		f.edit()
		f.hash.Delete(name, f.c.Now)
		f.deleted++
	}
}

// expire sets the expiration time of an existing field, or clears it if deadline is 0. It deletes the field if the deadline has
// passed.
func (f *fieldChanges) expire(name []byte, deadline int64) (answer int64) {
	if deadline != 0 && deadline <= f.c.Now {
		f.delete(name)
		return fieldDeleted
	}
	f.edit()
	value, _ := f.hash.Get(name, f.c.Now)
	f.hash.SetUntil(name, value, deadline)
	f.changed++
	return fieldChanged
}

// notify emits hdel if a field was deleted, and otherwise event if a field was changed. It deletes the hash if it is empty.
func (f *fieldChanges) notify(event string) {
	switch name := f.c.Args[1]; {
	case f.deleted > 0:
		f.c.Notify(commands.EventHash, "hdel", name)
		dropIfEmpty(f.c, name, f.hash.Len(0))
	case f.changed > 0:
		f.c.Notify(commands.EventHash, event, name)
	}
}
