package rdb

// LZF data is a sequence of runs. A control byte c below 32 is followed by c+1 literal bytes. Any other control byte is a back
// reference into the output. Its 3 high bits are the length minus 2; if they are 7, the next byte is added to the length. Its 5 low
// bits and the last byte are the distance minus 1.
const (
	lzfHistory = 1 << 13     // the longest distance
	lzfLongest = 7 + 255 + 2 // the longest run
)

// lzfRun decodes the run at the start of b, which must not be empty. The run yields n bytes and occupies size bytes; size is 0 if the
// run is truncated. distance is 0 for literal bytes.
func lzfRun(b []byte) (n, distance, size int) {
	control := int(b[0])
	if control < 32 {
		n = control + 1
		if n >= len(b) {
			return 0, 0, 0
		}
		return n, 0, 1 + n
	}
	n, size = control>>5+2, 2
	if n == 7+2 {
		size = 3
	}
	if size > len(b) {
		return 0, 0, 0
	}
	if size == 3 {
		n += int(b[1])
	}
	return n, (control&31)<<8 + int(b[size-1]) + 1, size
}

// validLZF reports whether b decompresses to exactly want bytes. It does not allocate.
func validLZF(b []byte, want int) bool {
	total := 0
	for len(b) > 0 {
		n, distance, size := lzfRun(b)
		if size == 0 || distance > total {
			return false
		}
		total += n
		b = b[size:]
	}
	return total == want
}

// appendLZF decompresses whole runs of valid LZF data until out has at least n bytes, and returns the remaining runs. out must end
// with the last lzfHistory bytes produced by earlier runs.
func appendLZF(out, b []byte, n int) (longer, rest []byte) {
	for len(b) > 0 && len(out) < n {
		length, distance, size := lzfRun(b)
		if distance == 0 {
			out = append(out, b[1:size]...)
		} else {
			from := len(out) - distance
			for end := len(out) + length; len(out) < end; { // in steps, because the source may overlap the destination
				out = append(out, out[from:min(len(out), from+end-len(out))]...)
			}
		}
		b = b[size:]
	}
	return out, b
}

// blob is a string as it is stored, possibly compressed.
type blob struct {
	stored     []byte
	size       int  // uncompressed size
	compressed bool // stored is valid LZF data
}

func plainBlob(b []byte) blob { return blob{stored: b, size: len(b)} }

// bytes returns the whole string.
func (b blob) bytes() []byte {
	if !b.compressed {
		return b.stored
	}
	out, _ := appendLZF(make([]byte, 0, b.size), b.stored, b.size)
	return out
}

// appendStored appends the string in RDB format, without decompressing it.
func (b blob) appendStored(to []byte) []byte {
	if !b.compressed {
		return AppendText(to, b.stored)
	}
	to = append(to, encoded<<6|encodedLZF)
	to = appendLength(to, uint64(len(b.stored)))
	to = appendLength(to, uint64(b.size))
	return append(to, b.stored...)
}

// open returns a window at the start of the string.
func (b blob) open() window {
	if b.compressed {
		return window{runs: b.stored, pending: b.size}
	}
	return window{rest: b.stored}
}

// window is the unread part of a string, decompressed on demand. It never reuses a buffer, so slices of rest stay valid.
type window struct {
	rest    []byte // decompressed and unread; a suffix of buffer, if there is one
	buffer  []byte
	runs    []byte // LZF data that has not been decompressed yet
	pending int    // uncompressed size of runs
}

// readAhead is how many bytes a window decompresses beyond those requested.
const readAhead = 64 << 10

// left returns the number of unread bytes.
func (w *window) left() int { return len(w.rest) + w.pending }

// fill extends rest to at least n bytes, and reports whether the string has that many.
func (w *window) fill(n int) bool { return n <= len(w.rest) || w.decompressMore(n) }

func (w *window) decompressMore(n int) bool {
	if n > w.left() {
		return false
	}
	unread := len(w.rest)
	kept := w.buffer[max(0, len(w.buffer)-max(unread, lzfHistory)):]
	more := min(n-unread+readAhead, w.pending)
	w.buffer = append(make([]byte, 0, len(kept)+min(more+lzfLongest, w.pending)), kept...)
	w.buffer, w.runs = appendLZF(w.buffer, w.runs, len(kept)+more)
	w.pending -= len(w.buffer) - len(kept)
	w.rest = w.buffer[len(kept)-unread:]
	return true
}
