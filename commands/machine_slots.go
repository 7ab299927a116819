package commands

import "github.com/millrace-io/millrace/internal/state/keyspace"

// CountKeysInSlot returns the number of keys of database 0 in a slot, including expired keys.
func (m *Machine) CountKeysInSlot(slot uint16) (n int) {
	m.state.DB(0).EachInSlot(slot, func(k *keyspace.Key) bool {
		if !k.IsShard() {
			n++
		}
		return true
	})
	return n
}

// KeysInSlot returns the names of at most limit keys of database 0 in a slot.
func (m *Machine) KeysInSlot(slot uint16, limit int) (names []string) {
	m.state.DB(0).EachInSlot(slot, func(k *keyspace.Key) bool {
		if len(names) < limit && !k.IsShard() {
			names = append(names, k.Name())
		}
		return len(names) < limit
	})
	return names
}
