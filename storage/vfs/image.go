package vfs

// imagePage is the allocation unit of an image. Unwritten pages use no memory, so a large Allocate is cheap in tests.
const imagePage = 4096

// image is one version of a file's content. It is sparse: unwritten bytes are zeros. Bytes beyond size in the last page are always
// zeros.
type image struct {
	size  int64
	pages map[int64]page
}

// page is a part of an image. A write of a whole page is not copied, so the live and the durable content of a file share it.
type page struct {
	bytes  *[imagePage]byte
	shared bool // bytes is immutable
}

func newImage() *image { return &image{pages: map[int64]page{}} }

func (im *image) clone() *image {
	c := &image{size: im.size, pages: make(map[int64]page, len(im.pages))}
	for i, p := range im.pages {
		if !p.shared {
			p.bytes = new(*p.bytes)
		}
		c.pages[i] = p
	}
	return c
}

// readAt copies bytes starting at off. A short count means end of file.
func (im *image) readAt(b []byte, off int64) int {
	if off >= im.size {
		return 0
	}
	b = b[:min(int64(len(b)), im.size-off)]
	for n := 0; n < len(b); {
		at := off + int64(n)
		part := b[n:min(len(b), n+int(imagePage-at%imagePage))]
		if p := im.pages[at/imagePage].bytes; p != nil {
			copy(part, p[at%imagePage:])
		} else {
			clear(part)
		}
		n += len(part)
	}
	return len(b)
}

// writeAt retains b, which must never change again.
func (im *image) writeAt(b []byte, off int64) {
	im.grow(off + int64(len(b)))
	for n := 0; n < len(b); {
		at := off + int64(n)
		if at%imagePage == 0 && len(b)-n >= imagePage {
			im.pages[at/imagePage] = page{bytes: (*[imagePage]byte)(b[n:]), shared: true}
			n += imagePage
			continue
		}
		n += copy(im.writable(at / imagePage)[at%imagePage:], b[n:])
	}
}

// writable returns a page that only this image has, and allocates or copies it if necessary.
func (im *image) writable(i int64) *[imagePage]byte {
	p := im.pages[i]
	switch {
	case p.bytes == nil:
		p.bytes = new([imagePage]byte)
	case p.shared:
		p.bytes = new(*p.bytes)
	default:
		return p.bytes
	}
	im.pages[i] = page{bytes: p.bytes}
	return p.bytes
}

func (im *image) grow(size int64) { im.size = max(im.size, size) }

func (im *image) truncate(size int64) {
	for i := range im.pages {
		switch start := i * imagePage; {
		case start >= size:
			delete(im.pages, i)
		case size-start < imagePage:
			clear(im.writable(i)[size-start:])
		}
	}
	im.size = size
}

// change is one modification of a file since its last sync.
type change struct {
	kind changeKind
	off  int64 // the offset of a write; otherwise the new size
	data []byte
}

type changeKind uint8

const (
	changeWrite    changeKind = iota
	changeGrow                // Allocate: the size is at least off
	changeTruncate            // the size is off
)

func (c change) apply(m *image) {
	switch c.kind {
	case changeWrite:
		m.writeAt(c.data, c.off)
	case changeGrow:
		m.grow(c.off)
	case changeTruncate:
		m.truncate(c.off)
	}
}
