package packs

import (
	"io"
	"sync"

	"github.com/millrace-io/millrace/storage/vfs"
)

// windowBytes is the size of each read of a new file. The log's writes wait for it.
const windowBytes = 512 << 10

var windows = sync.Pool{New: func() any { return new([windowBytes]byte) }} // Go page-aligns an array of this size

// readBack verifies a new file, whose size is a multiple of vfs.DirectAlign. It will be the only copy
// of its entries, so the bytes come from the disk and not from the page cache.
func readBack(f vfs.File, path string, number uint64, size int64) (err error) {
	buf := windows.Get().(*[windowBytes]byte)
	defer windows.Put(buf)

	back := reader{from: &window{from: vfs.Direct(f), size: size, buf: buf[:0]}, path: path, number: number, size: size}
	back.verify(false, func(found error, _ *row) { err = found })
	return err
}

// window serves reads of any size and position from large, aligned reads.
type window struct {
	from  io.ReaderAt
	size  int64  // of the file
	start int64  // the offset of buf in the file
	buf   []byte // its capacity is the size of a read
}

// ReadAt implements io.ReaderAt.
func (w *window) ReadAt(b []byte, off int64) (n int, err error) {
	for n < len(b) {
		at := off + int64(n)
		if at < w.start || at >= w.start+int64(len(w.buf)) {
			if err := w.moveTo(at); err != nil {
				return n, err
			}
		}
		n += copy(b[n:], w.buf[at-w.start:])
	}
	return n, nil
}

// moveTo reads from the page of an offset on. The first read is short: it is for the file's header,
// and the table at the end follows.
func (w *window) moveTo(offset int64) error {
	if offset >= w.size {
		return io.EOF
	}

	size := int64(cap(w.buf))
	if len(w.buf) == 0 {
		size = vfs.DirectAlign
	}
	w.start = offset &^ (vfs.DirectAlign - 1)
	w.buf = w.buf[:min(size, w.size-w.start)]
	if n, err := w.from.ReadAt(w.buf, w.start); n < len(w.buf) {
		w.buf = w.buf[:0]
		return err
	}
	return nil
}
