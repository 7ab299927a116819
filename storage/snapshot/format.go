package snapshot

import (
	"encoding/binary"
	"hash/crc32"
)

// See doc.go for the layout.
const (
	fileFormat = 1

	headMagic    = "MILLSNAP"
	sectionMagic = "SECT"
	tailMagic    = "TAIL"
	endMagic     = "SNAPDONE"

	prefixLen  = 16 // magic, format, checksum: the same in every format
	headLen    = 60 // the header up to the configuration
	sectionLen = 20 // the header of a section
	sumLen     = 4
	tailLen    = 36
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

func sum(seed uint32, b []byte) uint32 { return crc32.Update(seed, castagnoli, b) }

// sumNumber is sum for a little-endian number of some bytes. A slice would escape to the heap, and the garbage
// of a million sections would start a collection.
func sumNumber(seed uint32, n uint64, bytes int) uint32 {
	crc := ^seed
	for range bytes {
		crc = castagnoli[byte(crc)^byte(n)] ^ crc>>8
		n >>= 8
	}
	return ^crc
}

// positionSum returns the checksum seed for a section header or trailer at offset off. tag is the checksum of the file's header.
func positionSum(tag uint32, off int64) uint32 {
	return sumNumber(sumNumber(0, uint64(tag), sumLen), uint64(off), 8)
}

// bodySum returns the checksum seed for the body after a section header with checksum h.
func bodySum(h uint32) uint32 { return sumNumber(0, uint64(h), sumLen) }

// appendHeader appends the file header. It also returns the header's checksum (the tag), which seeds the whole-file checksum.
func appendHeader(b []byte, group uint32, m Meta) ([]byte, uint32) {
	start := len(b)
	b = append(b, headMagic...)
	b = le.AppendUint32(b, fileFormat)
	b = le.AppendUint32(b, sum(0, b[start:]))
	b = le.AppendUint32(b, group)
	b = le.AppendUint32(b, uint32(m.Version))
	b = le.AppendUint64(b, m.Index)
	b = le.AppendUint64(b, m.Term)
	b = le.AppendUint64(b, m.ConfigurationIndex)
	b = le.AppendUint32(b, m.Format)
	b = le.AppendUint32(b, uint32(len(m.Configuration)))
	head := sum(0, b[start+prefixLen:])
	b = le.AppendUint32(b, head)
	b = append(b, m.Configuration...)
	tag := sum(head, m.Configuration)
	return le.AppendUint32(b, tag), tag
}

// appendSectionHeader appends a section header. It also returns the header's checksum, which seeds the body's checksum.
func appendSectionHeader(b []byte, tag uint32, off int64, kind uint8, n int) ([]byte, uint32) {
	start := len(b)
	b = append(b, sectionMagic...)
	b = append(b, kind, 0, 0, 0)
	b = le.AppendUint64(b, uint64(n))
	h := sum(positionSum(tag, off), b[start:])
	return le.AppendUint32(b, h), h
}

func appendTrailer(b []byte, tag uint32, off int64, total uint32, sections uint64) []byte {
	start := len(b)
	b = append(b, tailMagic...)
	b = le.AppendUint32(b, total)
	b = le.AppendUint64(b, sections)
	b = le.AppendUint64(b, uint64(off)+tailLen)
	b = le.AppendUint32(b, sum(positionSum(tag, off), b[start:]))
	return append(b, endMagic...)
}
