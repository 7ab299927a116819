package resp

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/commands"
)

const (
	// chunkSize is large enough to receive a pipeline of 128 small commands in one read.
	chunkSize = 32 << 10
	// minSpace is the minimum free space in a chunk for a read.
	minSpace = 4 << 10
	// bulky is the size from which a read counts as large. After a large read the connection gets its own buffer instead of the shared
	// one, so that the tail of an incomplete command need not be copied.
	bulky = chunkSize / 4
	// wideChunk is the size of the buffers of a connection whose reads fill a chunk. With 16 KiB values,
	// a chunk would hold one, and the beginning of the next would be copied.
	wideChunk = 4 * chunkSize
)

// chunk is a read buffer. Arguments alias it, so it is reused only when no request or parser references it.
type chunk struct {
	buf []byte
	// refs counts the requests with arguments in buf and, for a shared chunk, the parsers with bytes in buf.
	refs int
	// current is set while new input is read into the chunk, whether one parser owns it or several share it.
	current bool
}

// memory is the storage that backs a request's arguments.
type memory struct {
	chunk  *chunk
	more   []*chunk // further chunks, if the request spans several
	mapped [][]byte
}

func (m *memory) retain(c *chunk) {
	c.refs++
	if m.chunk == nil {
		m.chunk = c
		return
	}
	m.more = append(m.more, c)
}

// request is one command as the client sent it.
type request struct {
	args [][]byte
	mem  memory
	size int // approximate size as received, in bytes
}

// detach copies the arguments into memory that the request owns.
func (r *request) detach(p *pool) {
	n := 0
	for _, a := range r.args {
		n += len(a)
	}
	own := make([]byte, 0, n)
	args := make([][]byte, len(r.args))
	for i, a := range r.args {
		from := len(own)
		own = append(own, a...)
		args[i] = own[from:len(own):len(own)]
	}
	r.args = args
	p.release(&r.mem)
}

// pool recycles the read buffers and reply slots of the sessions that one goroutine serves. It is not safe for concurrent use.
type pool struct {
	chunks []*chunk // of any multiple of chunkSize
	slots  []*slot
	runs   []*run
	// common is the read buffer shared by low-volume connections. Their bytes are stored back to back, so hundreds of small requests
	// occupy one region that stays in the CPU cache.
	common *chunk
	used   int // bytes used at the start of common
	// scratch is the buffer in which replies are built. call is reused for every command that runs in the session instead of a
	// partition.
	scratch []byte
	call    commands.ServeCall
	laps    Laps // measures the execution time of commands that run in the session
	// maxChunks and maxSlots bound the free lists. A larger chunk counts as several. maxChunks also applies
	// to runs, whose size is similar.
	maxChunks, maxSlots int
	chunkBytes          int // the size of chunks
	// The idle counts are the lowest lengths of the free lists since the last trim.
	idleChunks, idleSlots, idleRuns int
}

// trim drops the buffers and slots that were not needed since its last call, and returns their size.
func (p *pool) trim() (bytes int64) {
	for _, c := range p.chunks[:p.idleChunks] {
		bytes += int64(len(c.buf))
	}
	p.chunkBytes -= int(bytes)
	for _, sl := range p.slots[:p.idleSlots] {
		bytes += int64(unsafe.Sizeof(*sl)) + int64(cap(sl.reply))
	}
	p.chunks, p.slots = slices.Delete(p.chunks, 0, p.idleChunks), slices.Delete(p.slots, 0, p.idleSlots)
	for _, r := range p.runs[:p.idleRuns] {
		bytes += int64(r.memory())
	}
	p.runs = slices.Delete(p.runs, 0, p.idleRuns)
	p.idleChunks, p.idleSlots, p.idleRuns = len(p.chunks), len(p.slots), len(p.runs)
	return bytes
}

// chunk returns a buffer of at least that size.
func (p *pool) chunk(size int) *chunk {
	size = (size + chunkSize - 1) / chunkSize * chunkSize
	for i, c := range slices.Backward(p.chunks) {
		if len(c.buf) == size {
			p.chunks = slices.Delete(p.chunks, i, i+1)
			p.idleChunks = min(p.idleChunks, i)
			p.chunkBytes -= size
			return c
		}
	}
	return &chunk{buf: make([]byte, size)}
}

// share returns the read buffer that low-volume connections share. It has free space for a read at offset p.used.
func (p *pool) share() *chunk {
	if c := p.common; c != nil {
		if c.refs == 0 {
			p.used = 0
		}
		if len(c.buf)-p.used >= minSpace {
			return c
		}
		c.current = false // dropping the last reference frees it
	}
	p.common, p.used = p.chunk(chunkSize), 0
	p.common.current = true
	return p.common
}

// free returns c to the pool if c is no longer used.
func (p *pool) free(c *chunk) {
	if c.refs == 0 && !c.current && p.chunkBytes+len(c.buf) <= p.maxChunks*chunkSize {
		p.chunks = append(p.chunks, c)
		p.chunkBytes += len(c.buf)
	}
}

// release frees the memory of a request's arguments.
func (p *pool) release(m *memory) {
	if m.chunk != nil {
		m.chunk.refs--
		p.free(m.chunk)
	}
	for _, c := range m.more {
		c.refs--
		p.free(c)
	}
	for _, b := range m.mapped {
		unmapLarge(b)
	}
	if m.more == nil && m.mapped == nil {
		m.chunk = nil
		return
	}
	*m = memory{}
}

func (p *pool) slot() *slot {
	if n := len(p.slots); n > 0 {
		sl := p.slots[n-1]
		p.slots[n-1] = nil // a slot that is never recycled would otherwise keep its partition in memory
		p.slots, p.idleSlots = p.slots[:n-1], min(p.idleSlots, n-1)
		return sl
	}
	return new(slot)
}

func (p *pool) run() *run {
	if n := len(p.runs); n > 0 {
		r := p.runs[n-1]
		p.runs[n-1] = nil
		p.runs, p.idleRuns = p.runs[:n-1], min(p.idleRuns, n-1)
		return r
	}
	return new(run)
}

// Size limits for buffers that are kept for reuse.
const (
	maxScratch   = 64 << 10
	maxKeptArgs  = 64
	maxKeptReply = 1 << 10
)

// recycle returns a reply slot to the pool after its request has been answered.
func (p *pool) recycle(sl *slot) {
	p.release(&sl.mem)
	if r := sl.run; r != nil && len(p.runs) < p.maxChunks {
		r.reset()
		p.runs = append(p.runs, r)
	}
	if sl.final || len(p.slots) >= p.maxSlots {
		return // not reused, because another goroutine may still reference the slot (invariant 4 in doc.go)
	}
	args, keys, reply := sl.args[:0], sl.keys.Emptied(), sl.reply[:0]
	clear(sl.args)
	if cap(args) > maxKeptArgs {
		args = nil
	}
	if cap(reply) > maxKeptReply {
		reply = nil
	}
	*sl = slot{} // a literal with the retained fields would be built in a temporary and copied
	sl.args, sl.keys, sl.reply = args, keys, reply
	p.slots = append(p.slots, sl)
}
