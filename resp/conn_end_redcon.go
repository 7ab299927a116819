package resp

import "time"

// markLost records that replies can no longer reach the client. The commands that it already sent still run.
func (c *redconConn) markLost() {
	c.session.markLost()
	c.unregister()
}

// abort closes the connection immediately. Pending replies are sent if that does not block.
func (c *redconConn) abort() {
	_ = c.Conn.SetWriteDeadline(time.Now().Add(lingerStopping)) // the write reports a broken connection
	c.write()
	c.session.mu.Lock()
	for c.sending {
		c.sent.Wait()
	}
	c.session.mu.Unlock()
	c.finish()
}

// shutDown closes the connection gracefully after the last reply: it sends FIN, then discards the client's input for a while.
func (c *redconConn) shutDown() {
	c.unregister()
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if c.session.ended || !ok || half.CloseWrite() != nil {
		c.finish()
		return
	}
	c.lingering = true
	c.shut = c.session.now
	c.session.parser.close()
	c.linger()
}

// unregister removes the session from the tables through which other sessions find it, as conn.unregister does.
func (c *redconConn) unregister() {
	c.session.unregister()
	if !c.refused {
		c.session.server.clients.remove(c.session)
	}
}

func (c *redconConn) linger() {
	c.mu.Lock()
	c.lingered += len(c.ahead)
	c.ahead = c.ahead[:0]
	c.space.Signal()
	ended := c.ended
	c.mu.Unlock()
	if ended || c.lingered > lingerBytes || time.Since(c.shut) > c.session.server.lingerTime() {
		c.finish()
	}
}

// finish closes the connection. redcon's next Read returns EOF.
func (c *redconConn) finish() {
	if c.eof {
		return
	}
	c.eof = true
	c.session.disconnected()
	c.unregister()
	c.forceClose()
}

// awaitFills blocks until all of the session's requests are answered, so that commands that wait for earlier ones still run. It
// returns early when the server stops.
func (c *redconConn) awaitFills() {
	c.finish()
	s := c.session
	for {
		s.advanceQueue()
		s.flushPublished()
		s.mu.Lock()
		none := s.replies.empty()
		s.mu.Unlock()
		if none {
			break
		}
		select {
		case <-c.work:
		case <-c.frontend.done:
			return
		}
	}
	s.parser.close()
}

// Close is called by redcon when the connection's goroutine exits.
func (c *redconConn) Close() error {
	c.forceClose()
	return nil
}

// forceClose closes the connection, interrupting any read or write in progress.
func (c *redconConn) forceClose() {
	c.mu.Lock()
	closed := c.closed
	c.closed = true
	c.space.Broadcast()
	c.mu.Unlock()
	if !closed {
		_ = c.Conn.Close() // all output was sent or discarded
	}
	c.signal()
}
