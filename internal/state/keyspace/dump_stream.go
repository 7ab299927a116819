package keyspace

import "github.com/millrace-io/millrace/streams"

// A stream that is too large for one dump is restored in two steps. Its entries are added to another key, and then PutDumpedOver
// combines them with a dump of everything else.

// AppendDumpWithoutEntries is like Key.AppendDump, as if all entries had been trimmed. It writes a
// shard as a plain stream.
func (s *StreamValue) AppendDumpWithoutEntries(b []byte) []byte {
	none := streams.New()
	none.SetID(s.LastID())
	none.SetEntriesAdded(s.EntriesAdded())
	none.SetMaxDeletedID(s.MaxDeletedID())
	bare := newWide(Key{kind: StreamKind}, "")
	bare.stream = s.withEntries(none, s.epoch)
	bare.stream.role = nil
	if !s.HasReplaced() {
		bare.stream.resetIndex()
	}
	return bare.AppendDump(b)
}

// detachIndex sets aside the index of a dump without entries, which only PutDumpedOver can use.
func (d *Dumped) detachIndex() {
	if s := d.Stream(); s != nil && s.Len() == 0 && s.HasReplaced() {
		d.index = s.index
		s.resetIndex()
		s.bytes = s.memory()
	}
}

// WithRetention returns the dump of a stream after a change of its retention policy. d is unusable afterwards.
func (d *Dumped) WithRetention(r *Retention) (dump []byte) {
	k := New(1).DB(0).PutDumped(nil, d, 0)
	s, _ := k.StreamForWrite() // d is a stream
	if d.index != nil {
		s.index = d.index
	}
	s.SetRetention(r)
	return k.AppendDump(nil)
}

// Fits reports whether the value is a stream without entries that has the same last ID and counters as s,
// and whose index has no other entries. hasLosses is set if a recovery has dropped entries of s.
func (d *Dumped) Fits(s *StreamValue, hasLosses bool) bool {
	if d.index != nil && d.index.Check(s.Stream) != nil {
		return false
	}
	own := d.Stream()
	return own != nil && own.Len() == 0 && own.LastID() == s.LastID() && own.EntriesAdded() == s.EntriesAdded() &&
		(hasLosses || own.MaxDeletedID() == s.MaxDeletedID())
}

// PutDumpedOver is like PutDumped, but the value takes over the entries of the stream in from, for which v.Fits must be true. from
// must have come from GetForWrite, and is deleted. It reads no entry.
func (d *DB) PutDumpedOver(name []byte, v *Dumped, from *Key, deadline int64) *Key {
	from.assertWritable(d.state)
	d.state.flushChanges()
	s := v.Stream()
	s.Stream, s.maintenanceAt = from.stream().Successor(), 0
	if v.index != nil {
		s.index = v.index
	} else {
		s.resetIndex()
	}
	s.bytes = s.memory()
	d.remove(from)
	return d.PutDumped(name, v, deadline)
}
