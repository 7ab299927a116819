package streams

import (
	"encoding/binary"
	"fmt"
	"math"
)

const packVersion = 1

// appendName appends the number and the hash of the pack.
func (p *Pack) appendName(b []byte) []byte {
	for _, n := range []uint64{uint64(p.number.Group), p.number.Index, uint64(p.number.Count)} {
		b = binary.AppendUvarint(b, n)
	}
	hash := p.Hash()
	return append(b, hash[:]...)
}

// packName is the inverse of appendName.
func (d *decoder) packName() *Pack {
	group, index, count := d.uvarint(), d.uvarint(), d.uvarint()
	d.failed = d.failed || max(group, count) > math.MaxUint32
	p := &Pack{number: PackNumber{index, uint32(group), uint32(count)}}
	copy(p.hash[:], d.bytes(uint64(len(p.hash))))
	return p
}

func (r *packRef) appendUnshared(b []byte) []byte {
	b = r.pack.appendName(append(b, packVersion))
	b = appendID(appendID(appendID(b, r.first), r.last), r.firstLive)
	for _, n := range []uint64{uint64(r.live), uint64(r.chunks), uint64(r.bytes), uint64(r.size)} {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, r.removed...)
}

// decodePack is the inverse of appendUnshared. The result aliases b.
func decodePack(b []byte) (packRef, error) {
	d := decoder{buf: b}
	if v := d.byte(); v != packVersion && !d.failed {
		return packRef{}, fmt.Errorf("%w: pack version %d", ErrCorrupt, v)
	}
	r := packRef{pack: d.packName(), first: d.id(), last: d.id(), firstLive: d.id()}
	live, chunks := d.uvarint(), d.uvarint()
	r.live, r.chunks, r.bytes, r.size = uint32(live), uint32(chunks), int64(d.uvarint()), int64(d.uvarint())
	r.pack.size, r.lastLive, r.removed = r.size, r.last, b[d.off:]
	switch {
	case d.failed, max(live, chunks) > math.MaxUint32:
		return packRef{}, fmt.Errorf("%w: malformed pack at byte %d of %d", ErrCorrupt, d.off, len(b))
	case !r.valid():
		return packRef{}, fmt.Errorf("%w: pack %v with %d entries from %v to %v in %d chunks", ErrCorrupt, r.pack.number, live, r.first, r.last, chunks)
	}
	return r, nil
}

// valid reports whether a decoded reference is consistent.
func (r *packRef) valid() bool {
	switch {
	case r.chunks == 0, r.chunks > r.live, r.first == r.last && r.live > 1, len(r.removed)%8 != 0:
	case min(r.offset, r.bytes, r.pack.size) < 0, r.bytes > r.size, r.pack.size > maxEntrySize, r.size > r.pack.size-r.offset:
	case r.firstLive.Less(r.first), r.lastLive.Less(r.firstLive), r.last.Less(r.lastLive):
	default:
		return true
	}
	return false
}

func restoreRef(s *Stream, r *packRef) error {
	if s.loading == nil || uint64(r.chunks) > s.loading.chunks {
		return fmt.Errorf("%w: more chunks than the header has", ErrCorrupt)
	}
	if err := s.checkNext(r.first, r.last, r.live); err != nil {
		return err
	}
	ends := uint64(r.chunks) == s.loading.chunks
	if ends && (!r.pack.shared || s.length+uint64(r.live) != s.loading.length) {
		return fmt.Errorf("%w: pack %v cannot be the end of the stream", ErrCorrupt, r.pack.number)
	}
	if s.tail.count > 0 {
		s.seal(0)
		s.tail = chunk{}
	}
	if s.length == 0 {
		s.firstID = r.firstLive
	}
	s.addPack(r)
	s.length += uint64(r.live)
	s.loading.chunks -= uint64(r.chunks)
	s.loading.last = r.last
	if ends {
		s.loading = nil
	}
	return nil
}
