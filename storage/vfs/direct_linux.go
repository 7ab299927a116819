package vfs

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// DirectAlign is the alignment of offset, length and memory address that WriteSync needs to bypass the page cache.
const DirectAlign = 4096

// direct is a second descriptor of a file, opened with O_DIRECT and O_DSYNC. Its writes need a third less CPU time and latency than
// pwrite plus fdatasync (measured with 64 KiB on ext4; see contributing/decisions.md).
type direct struct {
	once sync.Once
	mu   sync.RWMutex // held for writing while f is set to nil
	f    *os.File     // nil if the file system does not support direct I/O
}

// open opens the direct I/O descriptor on first use.
func (d *direct) open(o *osFile) {
	d.once.Do(func() {
		// Reopen by descriptor, because the file may have been renamed.
		_ = o.retry(func(fd int) error {
			f, err := os.OpenFile("/proc/self/fd/"+strconv.Itoa(fd), os.O_RDWR|unix.O_DIRECT|unix.O_DSYNC, 0)
			if err == nil {
				d.f = f
			}
			return nil // without this descriptor, WriteSync writes and syncs in two steps
		})
	})
}

// transferDirect reads or writes b at off. If b is not aligned, or the file system does not support direct I/O, it
// does nothing and ok is false.
func (o *osFile) transferDirect(transfer func(*os.File, []byte, int64) (int, error), b []byte, off int64) (n int, ok bool, err error) {
	if !aligned(b, off) {
		return 0, false, nil
	}

	d := &o.direct
	d.open(o)
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.f == nil {
		return 0, false, nil
	}
	n, err = transfer(d.f, b, off)
	if n == 0 && errors.Is(err, unix.EINVAL) {
		return 0, false, nil // the device needs a larger alignment, or does not support direct I/O after all
	}
	if pe, named := errors.AsType[*fs.PathError](err); named {
		err = o.pathError(pe.Op, pe.Err) // report the real name, not the one under /proc
	}
	return n, true, err
}

func (d *direct) close() error {
	d.once.Do(func() {}) // prevents a later WriteSync from opening the descriptor
	d.mu.Lock()
	defer d.mu.Unlock()
	f := d.f
	d.f = nil
	if f == nil {
		return nil
	}
	return f.Close()
}

func aligned(b []byte, off int64) bool {
	return len(b) > 0 && (uintptr(unsafe.Pointer(unsafe.SliceData(b)))|uintptr(off)|uintptr(len(b)))%DirectAlign == 0
}

// WriteSync implements File.
func (o *osFile) WriteSync(b []byte, off int64) (int, error) {
	if n, ok, err := o.transferDirect((*os.File).WriteAt, b, off); ok {
		return n, err
	}
	return writeThenSync(o, b, off)
}

func (o *osFile) readDirect(b []byte, off int64) (int, error) {
	if n, ok, err := o.transferDirect((*os.File).ReadAt, b, off); ok {
		return n, err
	}
	return o.readOnce(b, off)
}
