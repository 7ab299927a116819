package resp

// write starts a goroutine that sends the output, unless one is running. The session's goroutine must not block on the client, which
// may itself be waiting for the server to read more commands.
func (c *redconConn) write() {
	c.session.mu.Lock()
	defer c.session.mu.Unlock()
	if !c.sending && c.session.replies.out.size > 0 {
		c.sending = true
		c.frontend.wg.Go(c.send)
	}
}

// send writes until the output is empty or the connection breaks.
func (c *redconConn) send() {
	s := c.session
	var buf []byte
	for {
		s.mu.Lock()
		buf = s.replies.next(buf)
		if len(buf) == 0 {
			c.sending = false
			c.sent.Broadcast()
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()
		err := c.writePieces(buf)
		if err != nil {
			c.mu.Lock()
			c.failed = true
			c.mu.Unlock()
		}
		if err != nil || c.awaitsSend.Load() {
			c.signal()
		}
	}
}

// writePieces writes b in pieces of at most writeSize bytes, and records each write.
func (c *redconConn) writePieces(b []byte) error {
	s := c.session
	for len(b) > 0 {
		s.mu.Lock()
		piece := b[:s.replies.writeSize(len(b))]
		s.mu.Unlock()
		n, err := c.Conn.Write(piece)
		s.stats.NetOut.Add(uint64(n))
		s.stats.Writes.Add(1)
		s.mu.Lock()
		s.sentLocked(n)
		s.mu.Unlock()
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
