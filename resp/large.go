package resp

const (
	// largeArg is the minimum length at which an incomplete argument gets its own buffer, so that it is not copied from chunk to
	// chunk.
	largeArg = 24 << 10
	// mapFrom is the minimum length at which that buffer is memory-mapped, if the platform supports it. A mapping grows without
	// copying, and is freed immediately rather than by the garbage collector.
	mapFrom    = 1 << 20
	firstLarge = 64 << 10
	firstMap   = 256 << 10
	// maxRead limits a single read of a large argument, so that other connections are not starved.
	maxRead = 1 << 20
)

// large is a large, incomplete argument. Its buffer grows as bytes arrive, up to the declared length.
type large struct {
	buf    []byte // the whole buffer
	n      int    // bytes received
	want   int
	mapped bool
	chunk  *chunk // holds buf if that is below mapFrom
}

// newLarge begins an argument of want bytes. The connection has sent one of previous bytes before, so a
// buffer of about that size does not rest on the declared length alone (invariant 5).
func newLarge(p *pool, want, previous int) large {
	l := large{want: want}
	if want >= mapFrom {
		if b, err := mapLarge(firstMap); err == nil {
			l.buf, l.mapped = b, true
			return l
		}
	}
	l.allocate(p, min(want, max(firstLarge, min(2*previous, mapFrom))))
	return l
}

// allocate replaces the buffer with one that is not mapped, and keeps the received bytes.
func (l *large) allocate(p *pool, size int) {
	next := large{n: l.n, want: l.want}
	if size < mapFrom {
		next.chunk = p.chunk(size)
		next.buf = next.chunk.buf[:size]
	} else {
		next.buf = make([]byte, size)
	}

	copy(next.buf, l.buf[:l.n])
	l.drop(p)
	*l = next
}

func (l *large) full() bool { return l.n == l.want }

// space returns the buffer for the next read.
func (l *large) space(p *pool) []byte {
	if l.n == len(l.buf) {
		l.grow(p, min(l.want, 2*len(l.buf)))
	}
	return l.buf[l.n:min(len(l.buf), l.n+maxRead)]
}

func (l *large) grow(p *pool, size int) {
	if l.mapped {
		if b, err := growLarge(l.buf, size); err == nil {
			l.buf = b
			return
		}
	}
	l.allocate(p, size)
}

// drop frees the buffer.
func (l *large) drop(p *pool) {
	switch {
	case l.mapped:
		unmapLarge(l.buf)
	case l.chunk != nil:
		p.free(l.chunk)
	}
	l.buf, l.chunk = nil, nil
}
