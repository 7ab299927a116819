package streams

// Idle is the compact, immutable form of a stream whose entries are all in packs.
type Idle struct {
	packs                packIndex
	entriesAdded         uint64
	lastID, maxDeletedID ID
}

// AllPacked reports whether the stream has entries, and all of them are in packs.
func (s *Stream) AllPacked() bool { return s.tail.count == 0 && s.packs != nil && s.sealed == nil }

// Idle returns the compact form of a stream that is AllPacked. s must not be modified afterwards.
func (s *Stream) Idle() Idle {
	return Idle{s.packs.packIndex, s.entriesAdded, s.lastID, s.maxDeletedID}
}

// Stream returns the stream for reading, and may be called concurrently. The result may be modified after Unshare.
func (i *Idle) Stream() *Stream {
	s := &Stream{
		packs: &watchedPacks{packIndex: i.packs}, length: uint64(i.packs.entries),
		entriesAdded: i.entriesAdded, lastID: i.lastID, maxDeletedID: i.maxDeletedID,
	}
	s.findFirst()
	return s
}

// Unshare separates a result of Idle.Stream from the Idle. Like Successor, it must be called only once for each Idle.
func (s *Stream) Unshare() { s.packs.packIndex = s.packs.successor() }

// Bytes returns the memory that i uses in addition to its own size.
func (i *Idle) Bytes() int64 { return i.packs.memory() }

// Len is like Stream.Len.
func (i *Idle) Len() uint64 { return uint64(i.packs.entries) }

// LastID is like Stream.LastID.
func (i *Idle) LastID() ID { return i.lastID }

// EntriesAdded is like Stream.EntriesAdded.
func (i *Idle) EntriesAdded() uint64 { return i.entriesAdded }

// Packed is like Stream.Packed.
func (i *Idle) Packed() Packed { return i.packs.packed() }

// EachPack is like Stream.EachPack.
func (i *Idle) EachPack(fn func(Held) bool) { i.packs.eachHeld(fn) }

// AppendPacks is like Stream.AppendPacks.
func (i *Idle) AppendPacks(to []*Pack) []*Pack { return i.packs.appendPacks(to) }
