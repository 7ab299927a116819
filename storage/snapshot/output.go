package snapshot

import (
	"fmt"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// step is the size of a write, and the most that may be unsynced (invariant 7). Writes of the log
// wait while a step is written. Latencies of XADDs at 2000/s while a snapshot of 300 MB was
// written:
//
//	step     p50     p90     p99
//	1 MiB    4.0 ms  13 ms   22 ms
//	128 KiB  0.4 ms  2.1 ms  6.1 ms
//
// With 128 KiB the snapshot takes 2.8 times as long as with 1 MiB. With 64 KiB it takes almost
// twice as long again, and the latencies are no better.
const step = 128 << 10

// Steps with pauses write a fifth of what a log under full load does: such a snapshot never ends, and a start has to run
// the whole log. So a snapshot that has less than minLead times what the log wrote beside it takes long steps without pauses.
// Writes of the log wait for each other then anyway.
const (
	minLead  = 4
	longStep = 4 << 20
)

// output writes a file from front to back, in whole steps. The first error is final: the file is not
// used after it.
type output struct {
	f       vfs.File
	alone   bool   // no log is written beside the file
	buf     []byte // has the capacity of the next step
	memory  []byte // of buf. Go begins a slice of this size at a page
	written int64  // without buf
	err     error

	logged func() int64 // bytes that the log has written since the file was begun; nil: not known
}

func (o *output) size() int64 { return o.written + int64(len(o.buf)) }

func (o *output) write(b []byte) error {
	if o.buf == nil {
		o.memory = make([]byte, step)
		o.buf = o.memory[:0]
	}
	for len(b) > 0 && o.err == nil {
		n := min(len(b), cap(o.buf)-len(o.buf))
		o.buf = append(o.buf, b[:n]...)
		b = b[n:]
		if len(o.buf) == cap(o.buf) {
			o.writeStep()
		}
	}
	return o.err
}

// writeStep writes buf. Beside a log it bypasses the page cache, as the file will not be read soon, and
// as that takes less processor time. Then it leaves the disk to the log for as long as the write took:
// without a pause half of the XADDs took 29 ms and more.
func (o *output) writeStep() {
	if o.alone {
		o.wrote(o.f.WriteAt(o.buf, o.written))
		return
	}
	began := time.Now()
	o.wrote(o.f.WriteSync(o.buf, o.written))
	next := longStep
	if o.logged == nil || o.written >= minLead*o.logged() {
		next = step
		time.Sleep(time.Since(began))
	}
	if len(o.memory) < next {
		o.memory = make([]byte, next)
	}
	o.buf = o.memory[:0:next]
}

// wrote notes the result of writing buf.
func (o *output) wrote(n int, err error) {
	o.written += int64(n)
	o.buf = o.buf[:0]
	if err != nil {
		o.err = fmt.Errorf("write snapshot: %w", err)
	}
}

// finish writes the rest of buf and syncs the file.
func (o *output) finish() error {
	if o.err == nil && len(o.buf) > 0 {
		o.wrote(o.f.WriteAt(o.buf, o.written))
	}
	if o.err == nil {
		o.err = o.f.Sync()
	}
	return o.err
}
