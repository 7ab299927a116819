package keyspace

import (
	"iter"
	"slices"

	"github.com/millrace-io/millrace/internal/state/collections"
)

// isCollection reports whether values of the kind are lists, hashes, sets or sorted sets.
func (k Kind) isCollection() bool { return k >= ListKind && k <= SortedSetKind }

// PutCollection sets a key to an empty list, hash, set or sorted set without a deadline, replacing any previous value. The command
// must add elements: empty collections are not allowed.
func (d *DB) PutCollection(name []byte, kind Kind) *Key {
	k := &newWide(Key{kind: kind}, string(name)).Key
	d.replace(k)
	d.noteCollection(k)
	return k
}

// Edit declares that the current command will modify the key's collection. The key must have come from GetForWrite.
func (d *DB) Edit(k *Key) {
	d.Touch(k)
	d.noteCollection(k)
}

// unshare ensures that modifying k's collection does not affect other keys or views that share it. A string is only marked as shared,
// and is copied by the first modification that requires it.
func (d *DB) unshare(k *Key) {
	if k.kind.isCollection() {
		shared := k.valueMemory()
		*k.value() = k.value().Clone()
		d.account(k.valueMemory() - shared)
	}
	if !k.short() {
		k.wide().setShared(k.kind == StringKind)
	}
}

// noteCollection records that a collection may change, so that its memory and field deadlines are updated after the command.
func (d *DB) noteCollection(k *Key) {
	st := d.state
	if !slices.ContainsFunc(st.changes, func(c change) bool { return c.key == k }) {
		st.changes = append(st.changes, change{key: k, db: d, bytes: k.valueMemory(), firstField: k.firstField()})
	}
}

// flushCollection updates the memory accounting and the field deadlines of a modified collection.
func (c change) flushCollection() {
	c.db.account(c.delta())
	c.db.updateFieldDeadline(c.key, c.firstField)
}

// flushKey updates the memory accounting and field deadlines of k's collection now, instead of after the command.
func (st *State) flushKey(k *Key) {
	if !k.kind.isCollection() {
		return
	}
	if i := slices.IndexFunc(st.changes, func(c change) bool { return c.key == k }); i >= 0 {
		c := st.changes[i]
		st.changes = slices.Delete(st.changes, i, i+1)
		c.flushCollection()
	}
}

// List returns the key's list, or ErrWrongType. The list may be modified after Edit.
func (k *Key) List() (*collections.List, error) {
	if k.kind != ListKind {
		return nil, ErrWrongType
	}
	return (*collections.List)(k.value()), nil
}

// Hash returns the key's hash, or ErrWrongType. The hash may be modified after Edit.
func (k *Key) Hash() (*collections.Hash, error) {
	if k.kind != HashKind {
		return nil, ErrWrongType
	}
	return k.hash(), nil
}

// Set returns the key's set, or ErrWrongType. The set may be modified after Edit.
func (k *Key) Set() (*collections.Set, error) {
	if k.kind != SetKind {
		return nil, ErrWrongType
	}
	return (*collections.Set)(k.value()), nil
}

// SortedSet returns the key's sorted set, or ErrWrongType. The sorted set may be modified after Edit.
func (k *Key) SortedSet() (*collections.SortedSet, error) {
	if k.kind != SortedSetKind {
		return nil, ErrWrongType
	}
	return (*collections.SortedSet)(k.value()), nil
}

// collection converts the kind to a collections.Kind.
func (k Kind) collection() collections.Kind { return collections.Kind(k - ListKind) }

// knownKind reports whether stored is a possible result of Key.stored.
func knownKind(stored byte) bool {
	kind := Kind(stored &^ largeBit)
	return kind.isCollection() || stored >= byte(StreamKind) && stored <= byte(StringKind)+byte(Edited)
}

// collection writes the rows of a collection. Section boundaries depend only on the rows.
func (s *snapshotter) collection(k *Key) error {
	value := *k.value()
	if k.kind == HashKind {
		value = collections.Value(*k.hash().Without(s.now))
	}
	if value.Large == nil {
		return s.section(sectionRows, value.Bytes)
	}
	err := s.rows(sectionRows, value.Large.Rows())
	if err != nil || k.kind != SortedSetKind {
		return err // only sorted sets store their secondary index; that of a hash is rebuilt from its rows
	}
	return s.rows(sectionMembers, value.Large.Members())
}

func (s *snapshotter) rows(kind uint8, rows iter.Seq[[]byte]) error {
	for row := range rows {
		if err := s.gather(kind, row); err != nil {
			return err
		}
	}
	return s.flush()
}

// rows restores the rows of a collection: all rows of a small one, or the next rows of a large one.
func (rs *restorer) rows(body []byte) error {
	k := rs.key
	if k == nil || !k.kind.isCollection() || k.value().Bytes != nil {
		return errOrder
	}
	kind := k.kind.collection()
	if k.value().Large != nil {
		return eachPart(body, func(row []byte) error { return k.value().Large.AppendRow(kind, row) })
	}
	k.value().Bytes = append(make([]byte, 0, len(body)), body...)
	return collections.CheckSmall(kind, body)
}

func (rs *restorer) members(body []byte) error {
	if rs.key == nil || rs.key.kind != SortedSetKind || rs.key.value().Large == nil {
		return errOrder
	}
	return eachPart(body, rs.key.value().Large.AppendMember)
}
