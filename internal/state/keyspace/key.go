package keyspace

import "github.com/millrace-io/millrace/internal/state/collections"

// Kind is the type of the value that a key holds.
type Kind uint8

// These numbers are in snapshots, where 3 and 4 are forms of a string.
const (
	None          Kind = 0
	StreamKind    Kind = 1
	StringKind    Kind = 2
	ListKind      Kind = 5
	HashKind      Kind = 6
	SetKind       Kind = 7
	SortedSetKind Kind = 8
)

// String returns the reply of the command TYPE.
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

// Version says where in the log a key was last changed: the index of the log entry, and the number of the command in
// that entry. A missing key has the zero Version.
type Version struct {
	Index   uint64
	Ordinal uint32
}

// Key is a key of a database with its value. It never changes once a view may see it
// (invariant 3). A Key from Get is read only and valid until the next change of the state.
// A Key from GetForWrite may be changed until the next Begin.
//
// Name and value stand behind these fields, see key_layout.go. So a Key must not be copied by itself.
type Key struct {
	deadline int64 // Unix ms, 0: none
	index    uint64
	epoch    uint64 // the epoch of the state when this Key was made
	ordinal  uint32
	kind     Kind
	form     Form

	nameBytes, textBytes uint8
}

// stream returns the value of a stream, nil for other kinds.
func (k *Key) stream() *StreamValue {
	if k.kind != StreamKind {
		return nil
	}
	return k.wide().stream
}

// value returns the value of a collection.
func (k *Key) value() *collections.Value { return &k.wide().value }

// named returns a copy of the key under that name. The two share a stream, a collection or a long string.
func (k *Key) named(name string) *Key {
	if k.short() {
		return newString(*k, name, k.text())
	}
	c := *k.wide()
	c.name = name
	return &c.Key
}

// Kind returns the type of the key's value.
func (k *Key) Kind() Kind { return k.kind }

// Deadline is the Unix time in milliseconds from which on the key counts as
// deleted; 0 means never.
func (k *Key) Deadline() int64 { return k.deadline }

// Expired reports whether the key's deadline has come, or those of all fields of a hash.
func (k *Key) Expired(now int64) bool {
	return k.deadline != 0 && k.deadline <= now || k.hasDueFields(now) && k.hash().Len(now) == 0
}

// Version returns where in the log the key was last changed.
func (k *Key) Version() Version { return Version{k.index, k.ordinal} }

// Stream returns the stream for reading, or ErrWrongType.
func (k *Key) Stream() (*StreamValue, error) {
	if k.kind != StreamKind {
		return nil, ErrWrongType
	}
	return k.wide().stream, nil
}

// StreamForWrite returns the stream for changing, until the next Begin, or ErrWrongType.
// The key must have come from GetForWrite.
func (k *Key) StreamForWrite() (*StreamValue, error) {
	if k.kind != StreamKind {
		return nil, ErrWrongType
	}
	w := k.wide()
	st := w.stream.db.state
	k.mustBeOf(st)
	if w.stream.epoch != st.epoch {
		w.stream = w.stream.successor(st.epoch)
	}
	st.changed = true
	st.noteStream(w.stream)
	return w.stream, nil
}

// String returns the bytes of a string, or ErrWrongType. The caller must not write to them, and must copy what it needs
// after the next change of the key.
func (k *Key) String() ([]byte, error) {
	if k.kind != StringKind {
		return nil, ErrWrongType
	}
	return k.text(), nil
}

// mustBeOf panics before a change that a view would see: such a change would corrupt a
// snapshot unnoticed.
func (k *Key) mustBeOf(st *State) {
	if k.epoch != st.epoch {
		panic("keyspace: change of a key that was not looked up for writing")
	}
}
