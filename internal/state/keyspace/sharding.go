package keyspace

import (
	"encoding/binary"
	"iter"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// UnshardedSlot is the slot of every key in an unsharded database. The keys keep the order of invariant 1, so a change of mode moves none.
const UnshardedSlot = 0

// Mode determines the slots of a database's keys. The zero value is a database that has always been sharded.
type Mode struct {
	// Version orders the modes of one database. It is odd while a change is prepared, and Unsharded then has the value before the change.
	Version   uint64
	Unsharded bool
}

// Changing reports whether a change is prepared, but neither committed nor aborted.
func (m Mode) Changing() bool { return m.Version%2 == 1 }

// Prepared returns the mode during the next change, or during the current one.
func (m Mode) Prepared() Mode { return Mode{m.Version | 1, m.Unsharded} }

// Committed returns the mode after a prepared change.
func (m Mode) Committed() Mode { return Mode{m.Version + 1, !m.Unsharded} }

// Aborted returns the mode after a prepared change is cancelled. Without such a change it returns m.
func (m Mode) Aborted() Mode { return Mode{m.Version + m.Version%2, m.Unsharded} }

// String returns "sharded" or "unsharded".
func (m Mode) String() string {
	if m.Unsharded {
		return "unsharded"
	}
	return "sharded"
}

// Slot returns the slot of a key.
func (m Mode) Slot(name []byte) uint16 {
	if m.Unsharded {
		return UnshardedSlot
	}
	return Slot(name)
}

func (m Mode) slotAt(p position) uint16 {
	if m.Unsharded {
		return UnshardedSlot
	}
	return p.slot()
}

// Sharding holds the Mode of each database. It is immutable, and nil while all modes are zero.
type Sharding struct{ modes []Mode }

// Of returns the mode of a database.
func (s *Sharding) Of(db int) Mode {
	if s == nil || db >= len(s.modes) {
		return Mode{}
	}
	return s.modes[db]
}

// All iterates over the databases whose mode is not zero, in ascending order.
func (s *Sharding) All() iter.Seq2[int, Mode] {
	return func(yield func(int, Mode) bool) {
		for db := 0; s != nil && db < len(s.modes); db++ {
			if s.modes[db].Version > 0 && !yield(db, s.modes[db]) {
				return
			}
		}
	}
}

// Unsharded returns the numbers of the unsharded databases.
func (s *Sharding) Unsharded() (dbs []int) {
	for db, m := range s.All() {
		if m.Unsharded {
			dbs = append(dbs, db)
		}
	}
	return dbs
}

// Merge returns the newer mode of each database.
func (s *Sharding) Merge(other *Sharding) *Sharding {
	if s == nil {
		return other
	}
	for db, m := range other.All() {
		s = s.with(db, m)
	}
	return s
}

// with returns s with the mode of a database replaced, if m is newer.
func (s *Sharding) with(db int, m Mode) *Sharding {
	if m.Version <= s.Of(db).Version {
		return s
	}
	var old []Mode
	if s != nil {
		old = s.modes
	}
	modes := make([]Mode, max(len(old), db+1))
	copy(modes, old)
	modes[db] = m
	return &Sharding{modes}
}

// withoutChanges returns s with all prepared changes aborted.
func (s *Sharding) withoutChanges() *Sharding {
	for db, m := range s.All() {
		s = s.with(db, m.Aborted())
	}
	return s
}

// databaseModes is the part of a State or a View that holds its Sharding.
type databaseModes struct{ sharding *Sharding }

// Sharding returns the modes of the databases.
func (m *databaseModes) Sharding() *Sharding { return m.sharding }

// SetMode replaces the mode of the database, if m is newer. The mode belongs to the database's number: Flush and Swap leave it unchanged.
func SetMode(d *DB, m Mode) {
	st := d.state
	st.sharding, st.changed = st.sharding.with(d.index, m), true
	st.manyChanged() // a client may have cached that a key is missing, and another partition may now create it
}

func (s *Sharding) appendTo(b []byte) []byte {
	for db, m := range s.All() {
		b = binary.AppendUvarint(b, uint64(db))
		b = binary.AppendUvarint(b, m.Version)
		b = append(b, 0)
		if m.Unsharded {
			b[len(b)-1] = 1
		}
	}
	return b
}

func (rs *restorer) modes(body []byte) error {
	preceding := uint64(1)
	if rs.st.ownership != (Ownership{}) {
		preceding++
	}
	if rs.sections != preceding {
		return errOrder
	}
	s := &Sharding{make([]Mode, len(rs.st.dbs))}
	for d := (decode.Reader{Rest: body}); len(d.Rest) > 0; {
		db := d.Uvarint()
		m := Mode{d.Uvarint(), d.Byte() == 1}
		if d.Failed || db >= uint64(len(s.modes)) {
			return errMalformed
		}
		s.modes[db] = m
	}
	if len(body) == 0 || string(s.appendTo(nil)) != string(body) {
		return errMalformed
	}
	rs.st.sharding = s
	return nil
}
