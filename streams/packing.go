package streams

import (
	"slices"
)

// Packing selects the chunks that Stream.Pack groups into packs, the unit of tiered storage.
type Packing struct {
	UpTo     ID    // highest ID to pack
	MaxBytes int64 // a pack is closed when it reaches this size
	// Number is the number of the first pack. Further packs, up to MaxPacks in total, increment its Count.
	Number   PackNumber
	MaxPacks int
}

// Pack groups sealed chunks (all but the last chunk) into packs for tiered storage, oldest first, and returns the packs. The change is
// invisible to readers.
func (s *Stream) Pack(how Packing) (made []*Pack) {
	for len(made) < how.MaxPacks {
		run := takeRun(s, nil, MinID, how.UpTo, how.MaxBytes)
		if len(run) == 0 {
			break
		}
		made = append(made, s.pack(run, how.Number))
		how.Number.Count++
	}
	return made
}

func (s *Stream) pack(run []*chunk, number PackNumber) *Pack {
	r := refTo(run)
	r.pack = &Pack{number: number}
	o := &Opened{pack: r.pack, chunks: make([]chunk, 0, len(run))}
	for _, c := range run {
		o.add(*c)
		r.size += int64(len(c.buf))
	}
	r.pack.size = r.size
	r.pack.resident.Store(o)
	s.addPack(&r)
	return r.pack
}

// Unpack converts the pack that begins at first back into sealed chunks. It returns false if there is no such pack.
func (s *Stream) Unpack(first ID) bool { return s.unpackFirst(first, false) }

// UnpackWithinSize is like Unpack, but never increases EntryBytes.
func (s *Stream) UnpackWithinSize(first ID) bool { return s.unpackFirst(first, true) }

func (s *Stream) unpackFirst(first ID, withinSize bool) bool {
	if s.packs == nil {
		return false
	}
	p, _ := s.packs.floor(first)
	if p.first != first {
		return false
	}
	s.unpack(&p, withinSize)
	s.reopen()
	return true
}

func (s *Stream) unpack(p *packRef, withinSize bool) {
	o := s.loadPack(p.target(), PackEntries)
	s.removePack(p)
	for i := range o.chunks {
		packed := p.chunk(o, i)
		if packed == nil {
			continue
		}
		c := *packed
		c.opened, c.index, c.epoch = nil, 0, s.epoch
		switch {
		case c.live == c.count:
			c.buf = slices.Clone(c.buf) // otherwise the chunk would pin the whole pack in memory
		case withinSize:
			c.compactWithinSize()
		default:
			c.compact()
		}
		s.insert(c)
	}
}

// unpackAt unpacks the pack in which an entry with this ID belongs, if any.
func unpackAt(s *Stream, id ID) {
	if p, ok := packAt(s, id); ok {
		s.Unpack(p.first)
	}
}

// TailBytes returns the memory used by the buffer of the chunk that receives appends.
func (s *Stream) TailBytes() int64 { return int64(cap(s.tail.buf)) }

// SealedBytes returns the memory used by the chunks that could be packed.
func (s *Stream) SealedBytes() int64 { return s.sealedSize.memory }

// PackUpTo returns the ID up to which the oldest sealed chunks must be packed to free the given number of bytes. It returns a lower ID
// if necessary to leave at least keep bytes of sealed chunks unpacked, and false if no chunk can be packed.
func (s *Stream) PackUpTo(bytes, keep int64) (id ID, ok bool) {
	left := s.sealedSize.memory
	s.scanSealed(func(c sealedChunk) bool {
		left -= c.memory()
		if left < keep {
			return false
		}
		id, ok, bytes = c.last, true, bytes-c.memory()
		return bytes > 0
	})
	return id, ok
}
