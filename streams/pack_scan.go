package streams

const (
	// maxScanBytes is the size at which a scan ends a read.
	maxScanBytes = 256 << 10
	// minScanBytes is the size below which successive reads are slower than concurrent prefetches.
	minScanBytes = 64 << 10
)

// ScanPlace is a SharedPlace that can be read without its cache.
type ScanPlace interface {
	// Scan is like Load for the entries of adjacent blocks, given as one. The result may alias *buf.
	Scan(blocks *Pack, buf *[]byte) (*Opened, error)
}

// A scan reads adjacent blocks together, into one buffer that it reuses. Through the cache, a long
// read would allocate its whole size, and the garbage collector would delay other clients.
type scan struct {
	buf   []byte
	left  int64 // at least the entries that are still needed
	short bool  // the previous read was below minScanBytes
}

// Scan optimizes the cursor for reading its next n entries once. From then on, the results of
// AppendFields are valid only until the next call of Next, and the cursor must not be copied.
func (c *Cursor) Scan(n int64) {
	if c.chunk != nil && !c.reverse && c.stream.packs != nil && c.stream.packs.watcher == nil {
		c.scan = &scan{left: n}
	}
}

// scanFrom opens a block together with those after it. It returns nil if the block must be loaded alone.
func (w *walk) scanFrom(first *packRef) *Opened {
	s := w.scan
	if s == nil || !first.pack.shared {
		return nil
	}
	at, ok := first.pack.Place().(ScanPlace)
	if !ok {
		return nil
	}
	run := w.adjacent(first)
	short := run.size < minScanBytes
	if run.size == 0 || short && s.short {
		return nil
	}
	o, err := at.Scan(first.pack.Block(first.offset, run.size), &s.buf)
	if err != nil {
		w.scan = nil // the entries that are needed may be intact
		return nil
	}
	s.left -= run.entries
	s.short = short
	w.crossed = 0
	return o
}

// adjacent sums the unedited blocks that begin with first, and are consecutive in the pack and in the stream.
func (w *walk) adjacent(first *packRef) (run refTotals) {
	s := w.stream
	sealed := s.floor(first.first)
	s.packs.ascend(first.first, func(r packRef) bool {
		follows := r.pack == first.pack && r.offset == first.offset+run.size && s.floor(r.first) == sealed
		if !follows || len(r.removed) > 0 || w.to.Less(r.first) {
			return false
		}
		run.count(r.totals(), 1)
		return run.size < maxScanBytes && run.entries < w.scan.left
	})
	return run
}
