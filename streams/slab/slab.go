package slab

import "sync/atomic"

// Size is the capacity of the preallocated buffers, in bytes.
const Size = 256 << 10

// maxReady is the maximum number of preallocated buffers. These 4 MiB last for 5 to 10 ms during startup or under the deepest
// pipelines. The refill goroutine is usually scheduled sooner than that.
const maxReady = 16

var (
	ready     = make(chan []byte, maxReady)
	refilling atomic.Bool
)

// Get returns an empty buffer with a capacity of n bytes.
func Get(n int) []byte {
	if n != Size {
		return allocate(n)
	}
	if len(ready) < maxReady-maxReady/8 && refilling.CompareAndSwap(false, true) {
		go refill()
	}
	select {
	case b := <-ready:
		return b
	default:
		return allocate(n)
	}
}

// Small is like Get for a buffer of a few pages, which are not worth a system call of their own. If the
// heap is growing, it pre-faults the memory of later buffers instead.
func Small(n int) []byte {
	b := make([]byte, 0, n)
	populateAfter(b)
	return b
}

// refill allocates buffers until the pool is full. Only one refill runs at a time, so its sends never block.
func refill() {
	defer refilling.Store(false)
	for len(ready) < maxReady {
		ready <- allocate(Size)
	}
}

// allocate returns a new, pre-faulted buffer.
func allocate(n int) []byte {
	b := make([]byte, n)
	populate(b)
	return b[:0]
}
