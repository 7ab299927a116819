package snapshot

import (
	"errors"
	"io"
	"math"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// maxKeptBody is the largest body buffer that a Reader keeps for the next section.
const maxKeptBody = 4 << 20

// Reader returns a snapshot's sections in order, and verifies each before returning it. Only io.EOF confirms that no section is
// missing. A Reader is not safe for concurrent use.
type Reader struct {
	scan *scanner
	meta Meta
	file vfs.File // nil for a Reader from NewReader
	size int64
	buf  []byte
	err  error // returned by every later Next

	// Set when the Reader comes from a Store.
	store    *Store
	name     name
	state    *fileState
	modified time.Time // of the file, when it was opened
}

// NewReader reads a snapshot of size bytes in raw form. It reads ahead, but consumes exactly size bytes from r if the snapshot is
// valid.
func NewReader(r io.Reader, size int64) (*Reader, error) {
	rd, _, err := newReader(r, "(stream)", size)
	return rd, err
}

func newReader(r io.Reader, path string, size int64) (*Reader, uint32, error) {
	scan := newScanner(io.LimitReader(r, size), path, size)
	meta, group, err := scan.header()
	if err != nil {
		return nil, 0, err
	}
	return &Reader{scan: scan, meta: meta, size: size}, group, nil
}

// Meta returns the snapshot's metadata.
func (r *Reader) Meta() Meta { return r.meta }

// Size returns the size of the snapshot file in bytes.
func (r *Reader) Size() int64 { return r.size }

// Next returns the next section. body is valid until the next call. io.EOF means that all sections were present and valid.
func (r *Reader) Next() (kind uint8, body []byte, err error) {
	if r.err != nil {
		return 0, nil, r.err
	}
	kind, body, r.err = r.next()
	if r.err == io.EOF && r.store != nil {
		r.store.markVerified(r)
	}
	return kind, body, r.err
}

func (r *Reader) next() (uint8, []byte, error) {
	sec, err := r.scan.next()
	if err != nil {
		return 0, nil, err
	}
	body := r.buffer(int(sec.n))
	if err := r.scan.body(sec, body); err != nil {
		return 0, nil, err
	}
	return sec.kind, body, nil
}

// buffer returns n bytes for a body. It keeps the buffer for reuse unless it is very large, because small bodies often follow.
func (r *Reader) buffer(n int) []byte {
	if n > maxKeptBody {
		r.buf = nil
		return make([]byte, n)
	}
	if cap(r.buf) < n {
		r.buf = make([]byte, min(max(n, 2*cap(r.buf)), maxKeptBody))
	}
	return r.buf[:n:n]
}

// Raw returns a reader for the whole file from its first byte, independent of Next. The receiver must verify the bytes, and the next
// CheckFiles verifies the file. Closing the result closes r.
// Raw works only for a Reader from a Store, because other Readers have no file.
func (r *Reader) Raw() io.ReadCloser {
	if r.file == nil {
		return rawReader{errReader{ErrClosed}, r}
	}
	r.state.sent.Store(true)
	return rawReader{io.NewSectionReader(r.file, 0, r.size), r}
}

type rawReader struct {
	io.Reader
	io.Closer
}

type errReader struct{ err error }

func (e errReader) Read([]byte) (int, error) { return 0, e.err }

// Close closes the file. Next returns ErrClosed afterwards.
func (r *Reader) Close() error {
	if errors.Is(r.err, ErrClosed) {
		return ErrClosed
	}
	r.err, r.buf = ErrClosed, nil
	if r.state != nil {
		defer r.state.readers.Add(-1)
	}
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

// fileReader returns a reader with its own offset, starting at the beginning of f.
func fileReader(f vfs.File) io.Reader { return io.NewSectionReader(vfs.Once(f), 0, math.MaxInt64) }
