package rdb

// unpackLZF unpacks exactly size bytes. Its memory grows with the bytes that it has
// unpacked, not with size.
//
// A control byte below 32 is followed by literal bytes, one more than its value. Any other
// control byte copies from the output. Its 3 high bits are the length minus 2; for 7 the
// next byte is added to the length. Its 5 low bits and the last byte are the distance to go
// back, minus 1.
func unpackLZF(b []byte, size int) (out []byte, ok bool) {
	out = make([]byte, 0, min(size, 4*len(b)))
	for len(b) > 0 {
		control := int(b[0])
		b = b[1:]
		if control < 32 {
			n := control + 1
			if n > len(b) || n > size-len(out) {
				return nil, false
			}
			out = append(out, b[:n]...)
			b = b[n:]
			continue
		}
		n := control>>5 + 2
		if n == 7+2 {
			if len(b) == 0 {
				return nil, false
			}
			n += int(b[0])
			b = b[1:]
		}
		if len(b) == 0 {
			return nil, false
		}
		from := len(out) - (control&31)<<8 - int(b[0]) - 1
		b = b[1:]
		if from < 0 || n > size-len(out) {
			return nil, false
		}
		for end := len(out) + n; len(out) < end; { // in steps, as the source may reach into what is being written
			out = append(out, out[from:min(len(out), from+end-len(out))]...)
		}
	}
	return out, len(out) == size
}
