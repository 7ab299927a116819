package vfs

import (
	"errors"
	"io"
	"io/fs"

	"golang.org/x/sys/unix"
)

// maxBuffers is Linux's IOV_MAX, the maximum number of buffers for one pwritev.
const maxBuffers = 1024

// WriteVAt writes bufs with pwritev, and continues after a short write. The kernel may write less than requested if a signal arrives,
// and writes at most 2 GiB per call.
func (o *osFile) WriteVAt(bufs [][]byte, off int64) (int, error) {
	total := 0
	for len(bufs) > 0 {
		n, err := o.pwritev(bufs[:min(len(bufs), maxBuffers)], off+int64(total))
		total += n
		if err != nil {
			return total, o.pathError("pwritev", err)
		}
		rest, part := skip(bufs, n)
		if part > 0 { // the kernel stopped inside a buffer, so finish that buffer separately
			n, err := o.f.WriteAt(rest[0][part:], off+int64(total))
			total += n
			if err != nil {
				return total, err
			}
			rest = rest[1:]
		} else if n == 0 && len(rest) > 0 {
			return total, o.pathError("pwritev", io.ErrShortWrite)
		}
		bufs = rest
	}
	return total, nil
}

// skip drops the buffers that n bytes cover, and leading empty buffers. part is the number of bytes covered in the first remaining
// buffer.
func skip(bufs [][]byte, n int) (rest [][]byte, part int) {
	for len(bufs) > 0 && n >= len(bufs[0]) {
		n -= len(bufs[0])
		bufs = bufs[1:]
	}
	return bufs, n
}

func (o *osFile) pwritev(bufs [][]byte, off int64) (n int, err error) {
	cerr := o.raw.Control(func(fd uintptr) {
		for {
			n, err = unix.Pwritev(int(fd), bufs, off)
			if err != unix.EINTR {
				return
			}
		}
	})
	if cerr != nil {
		return 0, fs.ErrClosed // Control fails for no other reason; its own error has no file name
	}
	return max(n, 0), err
}

// readOnce is like ReadAt, but does not add pages to the page cache. On kernels before 6.14 and on some file systems it falls back to
// ReadAt.
func (o *osFile) readOnce(b []byte, off int64) (n int, err error) {
	for n < len(b) {
		var m int
		err := o.retry(func(fd int) (err error) {
			m, err = unix.Preadv2(fd, [][]byte{b[n:]}, off+int64(n), unix.RWF_DONTCACHE)
			return err
		})
		if err != nil || m == 0 {
			m, err = o.f.ReadAt(b[n:], off+int64(n)) // returns io.EOF, or the error with the file's name
			return n + m, err
		}
		n += m
	}
	return n, nil
}

func (o *osFile) DataSync() error {
	return o.pathError("fdatasync", o.retry(func(fd int) error { return unix.Fdatasync(fd) }))
}

func (o *osFile) Allocate(off, n int64) error {
	err := o.retry(func(fd int) error {
		chooseCopyOnWrite(fd)
		return unix.Fallocate(fd, 0, off, n)
	})
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return writeZeros(o, off, n)
	}
	return o.pathError("fallocate", err)
}

// retry repeats call while it fails with EINTR.
func (o *osFile) retry(call func(fd int) error) (err error) {
	cerr := o.raw.Control(func(fd uintptr) {
		for {
			err = call(int(fd))
			if err != unix.EINTR {
				return
			}
		}
	})
	if cerr != nil {
		return fs.ErrClosed
	}
	return err
}

// readCached reports whether it could fill b from the page cache.
func (o *osFile) readCached(b []byte, off int64) (ok bool) {
	err := o.raw.Control(func(fd uintptr) {
		n, err := unix.Preadv2(int(fd), [][]byte{b}, off, unix.RWF_NOWAIT)
		ok = err == nil && n == len(b)
	})
	return ok && err == nil
}
