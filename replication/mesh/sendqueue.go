package mesh

import (
	"encoding/binary"
	"runtime"
	"sync"
)

const (
	chunkSize  = 64 << 10
	freeChunks = 16 // chunks kept for reuse, per connection
	maxYields  = 2  // see awaitBurst
)

// sendQueue buffers the frames to be written to a connection. Frames are packed into chunks, so that one write sends many. It never
// blocks its callers.
type sendQueue struct {
	limit int // in bytes, including the frames that are being written

	mu     sync.Mutex // guards the fields below
	closed bool
	bytes  int // <= limit, unless a single frame is larger
	chunks [][]byte
	free   [][]byte

	// ready wakes the writer. It has capacity 1, and is never closed.
	ready chan struct{}
}

func newSendQueue(limit int) *sendQueue {
	return &sendQueue{limit: limit, ready: make(chan struct{}, 1)}
}

// add appends one frame. It returns false if the queue is closed or full. A frame larger than the limit is accepted if the queue is
// empty.
func (q *sendQueue) add(head []byte, body ...[]byte) bool {
	size := len(head)
	for _, b := range body {
		size += len(b)
	}
	if size > maxFrame {
		return false
	}
	total := frameHead + size

	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || q.bytes > 0 && q.bytes+total > q.limit {
		return false
	}
	q.bytes += total
	chunk := q.chunkForLocked(total)
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(size))
	chunk = append(chunk, head...)
	for _, b := range body {
		chunk = append(chunk, b...)
	}
	q.chunks[len(q.chunks)-1] = chunk
	q.wake()
	return true
}

// chunkForLocked returns the last chunk, or a new one if the frame does not fit into the last.
func (q *sendQueue) chunkForLocked(size int) []byte {
	if n := len(q.chunks); n > 0 {
		if last := q.chunks[n-1]; cap(last)-len(last) >= size {
			return last
		}
	}
	var chunk []byte
	switch n := len(q.free); {
	case size > chunkSize:
		chunk = make([]byte, 0, size)
	case n > 0:
		chunk, q.free = q.free[n-1], q.free[:n-1]
	default:
		chunk = make([]byte, 0, chunkSize)
	}
	q.chunks = append(q.chunks, chunk)
	return chunk
}

func (q *sendQueue) wake() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// awaitBurst yields the CPU to the goroutines that are about to add frames. The groups of a node send together, and the writer would
// otherwise run directly after the first of them.
func (q *sendQueue) awaitBurst() {
	for yields, before := 0, 0; yields < maxYields; yields++ {
		q.mu.Lock()
		queued := q.bytes
		q.mu.Unlock()
		if queued == before {
			return
		}
		before = queued
		runtime.Gosched()
	}
}

// drain moves all queued chunks to dst. The writer owns them until it calls written.
func (q *sendQueue) drain(dst [][]byte) (chunks [][]byte, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	dst = append(dst, q.chunks...)
	clear(q.chunks)
	q.chunks = q.chunks[:0]
	return dst, q.closed
}

// written recycles the chunks returned by drain.
func (q *sendQueue) written(chunks [][]byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range chunks {
		q.bytes -= len(c)
		if cap(c) == chunkSize && len(q.free) < freeChunks {
			q.free = append(q.free, c[:0])
		}
	}
}

// close drops the queued frames, and rejects further ones.
func (q *sendQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed, q.chunks, q.free = true, nil, nil
	q.wake()
}
