package resp

// minLongWrite is the size from which a write costs several times as much as that of a short reply.
const minLongWrite = 32 << 10

// longWrites holds the connections whose output is sent after the short replies of the same loop
// iteration. A client with a short reply then prepares its next request during the long writes,
// instead of waiting for them.
type longWrites struct {
	open  bool // other connections may still have short replies
	conns []*conn
}

// postpones reports whether the output of c is left to service.
func (w *longWrites) postpones(c *conn) bool {
	if !w.open {
		return false
	}
	if c.sent == len(c.buf) {
		c.takeOutput()
	}
	if len(c.buf)-c.sent < minLongWrite {
		return false
	}
	w.conns = append(w.conns, c)
	return true
}

// service serves the postponed connections.
func (w *longWrites) service() {
	w.open = false
	for i, c := range w.conns {
		w.conns[i] = nil
		c.service()
	}
	w.conns = w.conns[:0]
}
