package keyspace

import "github.com/millrace-io/millrace/streams"

// A stream that is too large for one dump is restored in two steps. Its entries are added to another key, and then PutDumpedOver
// combines them with a dump of everything else.

// AppendDumpWithoutEntries is AppendDump for a stream, as if all its entries were trimmed.
func (k *Key) AppendDumpWithoutEntries(b []byte) []byte {
	s, none := k.stream(), streams.New()
	none.SetID(s.LastID())
	none.SetEntriesAdded(s.EntriesAdded())
	none.SetMaxDeletedID(s.MaxDeletedID())
	bare := k.detached(nil)
	bare.wide().stream = s.around(none, s.epoch)
	return bare.AppendDump(b)
}

// Fits reports whether the value is a stream without entries that has the same last ID and counters as s.
func (v *Dumped) Fits(s *StreamValue) bool {
	own := v.Stream()
	return own != nil && own.Len() == 0 && own.LastID() == s.LastID() && own.EntriesAdded() == s.EntriesAdded() && own.MaxDeletedID() == s.MaxDeletedID()
}

// PutDumpedOver is PutDumped for a value that gets the entries of the stream in from, which it must fit. That key is deleted; it must
// have come from GetForWrite. The cost does not depend on the number of entries.
func (d *DB) PutDumpedOver(name []byte, v *Dumped, from *Key, deadline int64) *Key {
	from.mustBeOf(d.state)
	d.state.settle()
	s := v.Stream()
	s.Stream, s.lookedAt = from.stream().Successor(), 0
	s.bytes = s.memory()
	d.remove(from)
	return d.PutDumped(name, v, deadline)
}
