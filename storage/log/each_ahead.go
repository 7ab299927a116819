package log

import "errors"

// aheadBatches is how many batches of readWindow bytes EachAhead holds in memory.
const aheadBatches = 4

// errVisitFailed stops the reading goroutine of EachAhead.
var errVisitFailed = errors.New("the visit of an earlier entry failed")

// EachAhead is like Each, but another goroutine reads and verifies the next entries while visit runs. The entries before a read error
// are still visited. The range must not be truncated during the call.
func (g *Group) EachAhead(from, to uint64, visit func(*Entry) error) error {
	if g.LogBytes(max(from, 1)-1)-g.LogBytes(to) <= readWindow {
		return g.Each(from, to, visit)
	}
	r := &aheadReader{full: make(chan *entryBatch, aheadBatches), free: make(chan *entryBatch, aheadBatches), batch: &entryBatch{}}
	for range aheadBatches - 1 {
		r.free <- &entryBatch{}
	}
	go r.read(g, from, to)
	defer r.stop()
	for b := range r.full {
		for i := range b.entries {
			if err := visit(&b.entries[i]); err != nil {
				return err
			}
		}
		clear(b.entries)
		b.entries, b.bytes = b.entries[:0], b.bytes[:0]
		r.free <- b
	}
	return r.err
}

// entryBatch holds consecutive entries and their bytes.
type entryBatch struct {
	entries []Entry
	bytes   []byte
}

// keep returns a copy of p in the batch's buffer.
func (b *entryBatch) keep(p []byte) []byte {
	from := len(b.bytes)
	b.bytes = append(b.bytes, p...)
	return sub(b.bytes, int64(from), int64(len(b.bytes)))
}

// aheadReader is the reading side of EachAhead. Both channels have space for all batches, so no send blocks.
type aheadReader struct {
	full  chan *entryBatch // closed by read
	free  chan *entryBatch // closed by stop
	batch *entryBatch      // the batch being filled
	err   error            // set before full is closed
}

func (r *aheadReader) read(g *Group, from, to uint64) {
	defer close(r.full)
	r.err = g.Each(from, to, r.add)
	if r.batch != nil {
		r.full <- r.batch
	}
}

// stop blocks until read has returned.
func (r *aheadReader) stop() {
	close(r.free)
	for range r.full {
	}
}

func (r *aheadReader) add(e *Entry) error {
	b := r.batch
	if len(e.Data) > aheadBatches*readWindow {
		// A copy could double the memory that a huge entry needs. Pass the original, and wait until its batch has come back.
		b.entries = append(b.entries, *e)
		return r.send(aheadBatches)
	}
	copied := *e
	copied.Extensions = b.keep(e.Extensions)
	copied.Data = b.keep(e.Data)
	b.entries = append(b.entries, copied)
	if len(b.bytes)+len(b.entries)*entryHeadSize < readWindow {
		return nil
	}
	return r.send(1)
}

// send passes on the current batch and waits for a free one, n times.
func (r *aheadReader) send(n int) error {
	for range n {
		r.full <- r.batch
		r.batch = <-r.free
		if r.batch == nil {
			return errVisitFailed
		}
	}
	return nil
}
