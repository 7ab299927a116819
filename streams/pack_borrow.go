package streams

// A consumer group that replays cold entries reads each block once. If every block became garbage,
// the collector would run several times a second, and delay other clients. So a Place may reuse the
// memory of an Opened that has no readers. Releasing is optional: a reader that never releases, or
// that panics, leaves the memory to the collector.

// Retain counts a reader. A Place that reuses memory calls it for each result of InMemory and Load.
func (o *Opened) Retain() { o.readers.Add(1) }

// Release ends the use of one result of Pack.Load. The caller must not read its entries afterwards.
func (o *Opened) Release() { o.readers.Add(-1) }

// InUse reports whether some reader has not released o.
func (o *Opened) InUse() bool { return o.readers.Load() != 0 }

// Borrow is like Range, but releases each block after reading it. The results of AppendFields are
// valid only until the next call of Next or Close, and the cursor must not be copied.
func (s *Stream) Borrow(from, to ID) Cursor { return s.cursor(walk{from: from, to: to, borrows: true}) }

// Preview is like Borrow, for entries that another cursor is about to read. It does not report its blocks
// as passed, which would let the cache evict them first.
func (s *Stream) Preview(from, to ID) Cursor {
	return s.cursor(walk{from: from, to: to, borrows: true, previews: true})
}

// Close ends the iteration, and releases the block at which a cursor from Borrow has stopped.
func (c *Cursor) Close() {
	c.chunk = nil
	c.hold(nil)
}

// hold releases the previous block of a borrowing walk, and records the next one.
func (w *walk) hold(next *Opened) {
	if !w.borrows {
		return
	}
	if w.held != nil {
		w.held.Release()
	}
	w.held = next
}
