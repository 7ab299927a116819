package keyspace

import "github.com/millrace-io/millrace/internal/state/collections"

// Kind is the type of the value that a key holds.
type Kind uint8

// These numbers are stored in snapshots, where 3 and 4 denote string forms (see Form).
const (
	None          Kind = 0
	StreamKind    Kind = 1
	StringKind    Kind = 2
	ListKind      Kind = 5
	HashKind      Kind = 6
	SetKind       Kind = 7
	SortedSetKind Kind = 8
)

// String returns the name that the TYPE command reports.
func (k Kind) String() string {
	switch k {
	case StreamKind:
		return "stream"
	case StringKind:
		return "string"
	case ListKind:
		return "list"
	case HashKind:
		return "hash"
	case SetKind:
		return "set"
	case SortedSetKind:
		return "zset"
	}
	return "none"
}

// Version is the log position at which a key was last modified: the index of the log entry, and the number of the command within that
// entry. A missing key has the zero Version.
type Version struct {
	Index   uint64
	Ordinal uint32
}

// Key is a key of a database with its value. It is immutable once a point-in-time View shares it (invariant 3 in doc.go). A Key from
// Get is read-only and valid until the state is next modified. A Key from GetForWrite may be modified until the next command starts
// (State.Begin).
//
// The name and value follow these fields in memory (see key_layout.go), so a Key must not be copied by value.
type Key struct {
	deadline int64 // Unix ms; 0 if none
	index    uint64
	epoch    uint64 // State.epoch when this Key was created; if older, a view may share the Key
	ordinal  uint32
	kind     Kind
	form     Form

	nameBytes, textBytes uint8
}

// value returns the value of a collection.
func (k *Key) value() *collections.Value { return &k.wide().value }

// withName returns a copy of the key with a new name. The copy shares the stream, collection or long string.
func (k *Key) withName(name string) *Key {
	if k.short() {
		return newString(*k, name, k.text())
	}
	c := *k.wide()
	c.name = name
	return &c.Key
}

// Kind returns the type of the key's value.
func (k *Key) Kind() Kind { return k.kind }

// Deadline returns the Unix time in milliseconds at which the key expires, or 0 if it never does.
func (k *Key) Deadline() int64 { return k.deadline }

// Expired reports whether the key is past its deadline, or is a hash whose fields are all past theirs.
func (k *Key) Expired(now int64) bool {
	return k.deadline != 0 && k.deadline <= now || k.hasDueFields(now) && k.hash().Len(now) == 0
}

// Version returns the log position at which the key was last modified.
func (k *Key) Version() Version { return Version{k.index, k.ordinal} }

// Stream returns the stream for reading, or ErrWrongType.
func (k *Key) Stream() (*StreamValue, error) {
	if k.kind != StreamKind {
		return nil, ErrWrongType
	}
	return k.stream(), nil
}

// StreamForWrite returns the stream, which may be modified until the next command starts, or ErrWrongType. The key must have come from
// GetForWrite.
func (k *Key) StreamForWrite() (*StreamValue, error) {
	if k.kind != StreamKind {
		return nil, ErrWrongType
	}
	w := k.wide()
	st := w.stream.db.state
	k.assertWritable(st)
	if w.stream.epoch != st.epoch {
		w.stream = w.stream.successor(st.epoch)
	}
	st.changed = true
	st.noteStream(w.stream)
	return w.stream, nil
}

// String returns the bytes of a string, or ErrWrongType. The caller must not modify them. They are valid until the key is next
// modified.
func (k *Key) String() ([]byte, error) {
	if k.kind != StringKind {
		return nil, ErrWrongType
	}
	return k.text(), nil
}

// assertWritable panics if a point-in-time view may share the key. Modifying such a key would silently corrupt a snapshot.
func (k *Key) assertWritable(st *State) {
	if k.epoch != st.epoch {
		panic("keyspace: change of a key that was not looked up for writing")
	}
}
