package rdb

import "encoding/binary"

// appendPackedNumber appends an integer as an element of a listpack, in its shortest form.
func appendPackedNumber(b []byte, n int64) []byte {
	start := len(b)
	switch {
	case 0 <= n && n < 1<<7:
		b = append(b, byte(n))
	case -1<<12 <= n && n < 1<<12:
		b = append(b, 0xc0|byte(n>>8)&0x1f, byte(n))
	case -1<<15 <= n && n < 1<<15:
		b = binary.LittleEndian.AppendUint16(append(b, 0xf1), uint16(n))
	case -1<<31 <= n && n < 1<<31:
		b = binary.LittleEndian.AppendUint32(append(b, 0xf3), uint32(n))
	default:
		b = binary.LittleEndian.AppendUint64(append(b, 0xf4), uint64(n))
	}
	return appendBackLength(b, len(b)-start)
}

// appendPackedText appends a string as an element of a listpack. short selects shortenBackLength. padded reports whether its back
// length has a leading zero.
func appendPackedText(b, text []byte, short bool) (_ []byte, padded bool) {
	start, n := len(b), len(text)
	switch {
	case n < 1<<6:
		b = append(b, 0x80|byte(n))
	case n < 1<<12:
		b = append(b, 0xe0|byte(n>>8), byte(n))
	default:
		b = binary.LittleEndian.AppendUint32(append(b, 0xf0), uint32(n))
	}
	b = append(b, text...)
	var scratch [5]byte
	back := appendBackLength(scratch[:0], len(b)-start)
	if back[0] == 0 && short {
		back = shortenBackLength(back)
	}
	return append(b, back...), back[0] == 0
}
