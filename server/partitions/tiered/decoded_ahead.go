package tiered

import (
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/storage/packs"
)

const (
	// maxDecoded limits the ranges that are decoded ahead, and maxDecodedBytes the size of each.
	maxDecoded      = 8
	maxDecodedBytes = 1 << 20
	// abandonedAfter is the age at which a range makes way for others.
	abandonedAfter = 100 * time.Millisecond
	// fewCPUs is the number of cores that one long read, its client and the event loop keep busy.
	fewCPUs = 2
)

// decodedAhead holds the ranges of packs that long reads will need next. Decompression takes most of such
// a read's time, so other cores do it meanwhile. They read only from the page cache, and so never wait.
// The zero value is ready for use.
type decodedAhead struct {
	buffers sync.Pool // of *[]byte

	mu     sync.Mutex // guards ranges
	ranges []*decodedRange
}

// decodedRange is a part of a pack's entries.
type decodedRange struct {
	key          packs.Key // not the record, which would keep the space of a deleted file allocated
	offset, size int64
	expected     time.Time

	mu    sync.Mutex // guards the fields below, and is held while the range is decoded or read
	begun bool       // decoding has begun, or the reader came first
	bytes *[]byte    // nil if decoding has failed, and after the reader has finished
}

// viewFunc is packs.Record.ViewCached.
type viewFunc func(offset, size int64, use func([]byte)) error

// expect begins to decode a range, unless it is known or there are too many.
func (d *decodedAhead) expect(k packs.Key, offset, size int64, view viewFunc) {
	d.dropAbandoned()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.ranges) == maxDecoded || size > maxDecodedBytes || d.findLocked(k, offset, size) != nil {
		return
	}

	added := &decodedRange{key: k, offset: offset, size: size, expected: time.Now()}
	d.ranges = append(d.ranges, added)
	go d.decode(added, view)
}

func (d *decodedAhead) decode(to *decodedRange, view viewFunc) {
	to.mu.Lock()
	defer to.mu.Unlock()
	if to.begun {
		return
	}

	to.begun = true
	_ = view(to.offset, to.size, func(b []byte) { // after an error, the reader tries itself, and reports it
		to.bytes, _ = d.buffers.Get().(*[]byte)
		if to.bytes == nil {
			to.bytes = new([]byte)
		}
		*to.bytes = append((*to.bytes)[:0], b...)
	})
}

func (d *decodedAhead) findLocked(k packs.Key, offset, size int64) *decodedRange {
	for _, r := range d.ranges {
		if r.key == k && r.offset <= offset && offset+size <= r.offset+r.size {
			return r
		}
	}
	return nil
}

// view is like packs.Record.View for a range that was decoded ahead, and reports whether there is one.
// Reading the end of a range drops it.
func (d *decodedAhead) view(k packs.Key, offset, size int64, use func([]byte)) bool {
	d.mu.Lock()
	r := d.findLocked(k, offset, size)
	finishes := r != nil && offset+size == r.offset+r.size
	if finishes {
		d.ranges = slices.DeleteFunc(d.ranges, func(other *decodedRange) bool { return other == r })
	}
	d.mu.Unlock()
	if r == nil {
		return false
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun = true
	if r.bytes == nil {
		return false
	}

	use((*r.bytes)[offset-r.offset:][:size])
	if finishes {
		d.buffers.Put(r.bytes)
		r.bytes = nil
	}
	return true
}

func (d *decodedAhead) dropAbandoned() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ranges = slices.DeleteFunc(d.ranges, func(r *decodedRange) bool { return time.Since(r.expected) > abandonedAfter })
}
