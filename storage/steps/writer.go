package steps

import (
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/vfs"
)

// step is the size of each write, and so the maximum number of unsynced bytes. Log writes wait while a step is written. These are the
// XADD latencies at 2000/s while a 300 MB snapshot was written:
//
//	step     p50     p90     p99
//	1 MiB    4.0 ms  13 ms   22 ms
//	128 KiB  0.4 ms  2.1 ms  6.1 ms
//
// With 128 KiB the snapshot takes 2.8 times as long as with 1 MiB. With 64 KiB it takes almost
// twice as long again, and the latencies are no better.
const step = 128 << 10

// longStep is the write size of a file whose job is hurried, or far behind the log. Short steps cannot keep up with a full load.
const longStep = 4 << 20

// longBuffers are reused, because a pack file may be no larger than one of them.
var longBuffers = sync.Pool{New: func() any { return new([longStep]byte) }}

// Writer writes a file sequentially, in fixed-size chunks called steps. The first error is sticky, and the file is not used after it.
type Writer struct {
	File  vfs.File
	Alone bool // there are no concurrent log writes, so sync only once, at the end
	Run   pacer.Run

	buf     []byte // its capacity is the size of the next step
	memory  []byte // backs buf; Go page-aligns a slice of this size
	written int64  // bytes written to the file, excluding those still in buf
	err     error
}

// Size returns the number of bytes passed to Put.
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
	switch {
	case len(w.memory) >= size:
	case size == longStep:
		w.memory = longBuffers.Get().(*[longStep]byte)[:]
	default:
		w.memory = make([]byte, size)
	}
	w.buf = w.memory[:0:size]
}

// writeStep writes buf. Unless Alone is set, it bypasses the page cache, which saves CPU time, as the file will not be read soon. It
// then pauses, leaving the disk to the log. Without the pause, the median XADD latency was 29 ms.
func (w *Writer) writeStep() {
	began, bytes := time.Now(), int64(len(w.buf))
	if w.Alone {
		w.wrote(w.File.WriteAt(w.buf, w.written))
		w.Run.Count(time.Since(began))
		return
	}
	w.wrote(w.File.WriteSync(w.buf, w.written))
	time.Sleep(w.Run.Step(time.Since(began), bytes))
	if w.Run.NeedsLongSteps() {
		w.begin(longStep)
	} else {
		w.begin(step)
	}
}

// wrote records the result of writing buf.
func (w *Writer) wrote(n int, err error) {
	w.written += int64(n)
	w.buf, w.err = w.buf[:0], err
}

// Finish writes the rest and syncs the file. Whole pages bypass the page cache here, too.
func (w *Writer) Finish() error {
	began := time.Now()
	switch {
	case w.err != nil || len(w.buf) == 0:
	case !w.Alone && len(w.buf)%vfs.DirectAlign == 0:
		w.wrote(w.File.WriteSync(w.buf, w.written))
	default:
		w.wrote(w.File.WriteAt(w.buf, w.written))
	}
	if len(w.memory) == longStep {
		longBuffers.Put((*[longStep]byte)(w.memory))
		w.memory, w.buf = nil, nil
	}
	if w.err == nil {
		w.err = w.File.Sync()
	}
	w.Run.Count(time.Since(began))
	return w.err
}
