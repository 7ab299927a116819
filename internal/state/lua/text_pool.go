package lua

import "strings"

const (
	pooledTexts    = 128     // number of strings that a run can take from its pool
	maxPooledBytes = 512     // maximum size of one request to the pool
	textBlockBytes = 4 << 10 // size of the blocks that hold the bytes of pooled strings
)

// textPool provides the first short strings of a run without allocating each of them. It retains strings that the script can no longer
// reach, and these do not count towards the memory limit, so their number and size are bounded.
//
// The next run reuses the objects, but never the bytes: a Go string remains valid after its run has ended.
type textPool struct {
	objects [pooledTexts]text
	used    int
	block   strings.Builder // shared by pooled strings; replaced when full
	own     strings.Builder // empty, except while build writes bytes that do not fit the pool
}

// build returns the size bytes that write produces, and count objects for the strings that consist of them.
func (p *textPool) build(count, size int, write func(*strings.Builder)) (string, []text) {
	if size > maxPooledBytes || p.used+count > pooledTexts {
		p.own.Grow(size)
		write(&p.own)
		s := p.own.String()
		p.own.Reset()
		return s, make([]text, count)
	}
	if p.block.Cap()-p.block.Len() < size {
		p.block.Reset()
		p.block.Grow(textBlockBytes)
	}
	start := p.block.Len()
	write(&p.block)
	p.used += count
	return p.block.String()[start:], p.objects[p.used-count : p.used]
}

// text returns a string of the size bytes that write produces.
func (p *textPool) text(size int, write func(*strings.Builder)) Value {
	s, objects := p.build(1, size, write)
	objects[0] = text{header: header{String}, s: s}
	return objects[0].value()
}

// reset makes all objects available to the next run.
func (p *textPool) reset() {
	clear(p.objects[:p.used])
	p.used = 0
}
