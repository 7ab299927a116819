package mesh

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

const (
	frameHead = 4 // size of the length prefix
	// maxFrame fits the largest request (512 MB) plus overhead.
	maxFrame = 576 << 20
	// readAhead is the initial allocation for a frame. The buffer then grows only as data arrives, because the size in a header is not
	// trusted.
	readAhead = 64 << 10
)

var errFrame = errors.New("invalid frame length")

// readFrame reads one frame into buf. A ping is an empty frame.
func readFrame(r *bufio.Reader, buf []byte) ([]byte, error) {
	var head [frameHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := int(binary.LittleEndian.Uint32(head[:]))
	if size > maxFrame {
		return nil, errFrame
	}
	buf = buf[:0]
	for len(buf) < size {
		have := len(buf)
		step := min(size-have, max(readAhead, have, cap(buf)-have))
		buf = slices.Grow(buf, step)[:have+step]
		if _, err := io.ReadFull(r, buf[have:]); err != nil {
			return nil, err
		}
	}
	return buf, nil
}
