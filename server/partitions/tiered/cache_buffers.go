package tiered

import (
	"slices"
	"sync"
)

const (
	// Blocks above minPooledBlock and up to maxPooledBlock get a buffer whose size is a multiple of
	// bufferStep. Rounding would waste too much of the memory of smaller blocks.
	minPooledBlock = 8 << 10
	maxPooledBlock = 32 << 10
	bufferStep     = 2 << 10
)

// blockBuffers pools the buffers of evicted blocks by size, so that a replay produces little garbage.
type blockBuffers [maxPooledBlock/bufferStep + 1]sync.Pool

// clone returns a copy of a block. buffer is its argument for put, or nil if the copy is not pooled.
func (p *blockBuffers) clone(block []byte) (copied []byte, buffer *[]byte) {
	if len(block) <= minPooledBlock || len(block) > maxPooledBlock {
		return slices.Clone(block), nil
	}
	steps := (len(block) + bufferStep - 1) / bufferStep
	buffer, _ = p[steps].Get().(*[]byte)
	if buffer == nil {
		buffer = new(make([]byte, steps*bufferStep))
	}
	n := copy(*buffer, block)
	return (*buffer)[:n:n], buffer
}

func (p *blockBuffers) put(buffer *[]byte) { p[len(*buffer)/bufferStep].Put(buffer) }

// recycleLocked reuses the buffer of an evicted item, unless a reader may still access it (invariant 5).
func (c *cache) recycleLocked(it *item) {
	if it.buffer != nil && it.waiters == 0 && !it.opened.InUse() {
		c.buffers.put(it.buffer)
	}
	it.buffer = nil
}
