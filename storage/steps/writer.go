package steps

import (
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// step is the size of a write, and the most that may be unsynced. Writes of the log wait while a step is written.
// Latencies of XADDs at 2000/s while a snapshot of 300 MB was written:
//
//	step     p50     p90     p99
//	1 MiB    4.0 ms  13 ms   22 ms
//	128 KiB  0.4 ms  2.1 ms  6.1 ms
//
// With 128 KiB the snapshot takes 2.8 times as long as with 1 MiB. With 64 KiB it takes almost
// twice as long again, and the latencies are no better.
const step = 128 << 10

// longStep is the size of a write in a hurry. Short steps with pauses write a fifth of what a log under full load does.
const longStep = 4 << 20

// Writer writes a file from front to back, in whole steps. The first error is final: the file is not used after it.
type Writer struct {
	File  vfs.File
	Alone bool // no log is written beside the file: it is synced once, at the end
	// Hurry gets the bytes that are written so far, and reports whether the next step is a long one, without a pause; nil: never.
	Hurry func(written int64) bool

	buf     []byte // has the capacity of the next step
	memory  []byte // of buf. Go begins a slice of this size at a page
	written int64  // without buf
	err     error
}

// Size returns how many bytes the writer has taken.
func (w *Writer) Size() int64 { return w.written + int64(len(w.buf)) }

// Err returns the first error.
func (w *Writer) Err() error { return w.err }

// Put appends bytes to the file.
func (w *Writer) Put(b []byte) error {
	if w.buf == nil {
		w.begin(step)
	}
	for len(b) > 0 && w.err == nil {
		n := min(len(b), cap(w.buf)-len(w.buf))
		w.buf = append(w.buf, b[:n]...)
		b = b[n:]
		if len(w.buf) == cap(w.buf) {
			w.writeStep()
		}
	}
	return w.err
}

func (w *Writer) begin(size int) {
	if len(w.memory) < size {
		w.memory = make([]byte, size)
	}
	w.buf = w.memory[:0:size]
}

// writeStep writes buf. Beside a log it bypasses the page cache, as the file will not be read soon, and
// as that takes less processor time. Then it leaves the disk to the log for as long as the write took:
// without a pause half of the XADDs took 29 ms and more.
func (w *Writer) writeStep() {
	if w.Alone {
		w.wrote(w.File.WriteAt(w.buf, w.written))
		return
	}
	began := time.Now()
	w.wrote(w.File.WriteSync(w.buf, w.written))
	if w.Hurry != nil && w.Hurry(w.written) {
		w.begin(longStep)
		return
	}
	time.Sleep(time.Since(began))
	w.begin(step)
}

// wrote notes the result of writing buf.
func (w *Writer) wrote(n int, err error) {
	w.written += int64(n)
	w.buf, w.err = w.buf[:0], err
}

// Finish writes the rest and syncs the file. Whole pages bypass the page cache here, too.
func (w *Writer) Finish() error {
	switch {
	case w.err != nil || len(w.buf) == 0:
	case !w.Alone && len(w.buf)%vfs.DirectAlign == 0:
		w.wrote(w.File.WriteSync(w.buf, w.written))
	default:
		w.wrote(w.File.WriteAt(w.buf, w.written))
	}
	if w.err == nil {
		w.err = w.File.Sync()
	}
	return w.err
}
