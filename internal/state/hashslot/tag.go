package hashslot

import (
	"strconv"
	"sync"
)

// OfTag returns the slot of a hash tag: the CRC16-XMODEM of all its bytes.
func OfTag(tag []byte) uint16 { return crc16(tag) % Slots }

// TagOf returns a hash tag of a slot: the lowest positive decimal number that has it. Stored keys contain these tags.
func TagOf(slot uint16) string { return strconv.Itoa(int(lowestTags()[slot])) }

var lowestTags = sync.OnceValue(func() *[Slots]int32 {
	tags := new([Slots]int32)
	var text []byte
	for n, missing := int32(1), Slots; missing > 0; n++ {
		text = strconv.AppendInt(text[:0], int64(n), 10)
		if slot := OfTag(text); tags[slot] == 0 {
			tags[slot] = n
			missing--
		}
	}
	return tags
})

// crc16 processes eight bytes per step (slicing-by-8). Byte by byte, each step would depend on the previous one, and the CRC would
// cost a third of a lookup.
func crc16(b []byte) (crc uint16) {
	t := &crc16Tables
	for ; len(b) >= 8; b = b[8:] {
		crc = t[7][b[0]^byte(crc>>8)] ^ t[6][b[1]^byte(crc)] ^ t[5][b[2]] ^ t[4][b[3]] ^ t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]]
	}
	for _, c := range b {
		crc = crc<<8 ^ t[0][byte(crc>>8)^c]
	}
	return crc
}

// crc16Tables holds the tables for the polynomial 0x1021, not reflected. Table n has the CRC of a byte followed by n zero bytes. The
// tables are never modified.
var crc16Tables = func() (t [8][256]uint16) {
	for c := range 256 {
		crc := uint16(c) << 8
		for n := range t {
			for range 8 {
				crc = crc<<1 ^ crc>>15*0x1021
			}
			t[n][c] = crc
		}
	}
	return t
}()
