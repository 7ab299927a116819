package resp

// space returns the buffer for the connection's next read. It is never empty.
func (p *parser) space() []byte {
	if p.state == atLarge {
		return p.large.space(p.pool)
	}
	p.releaseIfIdle()
	switch {
	case p.chunk == nil && p.bulky:
		p.use(p.pool.chunk(p.chunkSize()))
	case p.chunk == nil:
		p.share()
	case p.common:
		p.roll()
	case p.r == p.w && p.chunk.refs == 0 && !p.aliased:
		p.r, p.w = 0, 0
	case len(p.chunk.buf)-p.w < minSpace:
		p.roll()
	}
	return p.chunk.buf[p.w:]
}

// wrote records that n bytes were written into the buffer returned by space.
func (p *parser) wrote(n int) {
	if p.state == atLarge {
		p.large.n += n
		return
	}

	fills := p.w+n == len(p.chunk.buf)
	staysWide := p.wide && (p.filled || fills)
	// If a large read filled the buffer, the read of the remainder counts as large too, however short it is. Otherwise the client's
	// next pipeline would get only the tail of the shared buffer, arrive in two reads, and wait for two log entries.
	p.bulky = n >= bulky || p.filled && p.bulky
	p.wide = n > chunkSize-minSpace || staysWide
	p.filled = fills
	p.w += n
	if p.common {
		p.pool.used = p.w
	}
}

// buffered returns the number of bytes received but not yet parsed.
func (p *parser) buffered() int { return p.w - p.r + p.large.n }

// chunkSize returns the size of the connection's next buffer of its own.
func (p *parser) chunkSize() int {
	if p.wide && p.limits.authenticated {
		return wideChunk
	}
	return chunkSize
}

func (p *parser) use(c *chunk) {
	c.current = true
	p.chunk, p.r, p.w = c, 0, 0
}

// share makes the next read use the buffer that connections share. The bytes stay there until they are parsed, or until a later read
// moves them.
func (p *parser) share() {
	p.chunk, p.common = p.pool.share(), true
	p.chunk.refs++
	p.r, p.w = p.pool.used, p.pool.used
}

// releaseChunk releases the chunk. By now its bytes belong to requests or have been copied.
func (p *parser) releaseChunk() {
	c := p.chunk
	if p.common {
		c.refs--
	} else {
		c.current = false
	}
	p.chunk, p.common = nil, false
	p.r, p.w = 0, 0
	p.pool.free(c)
}

// roll makes space for the next read. It moves the unparsed bytes to the start of the buffer if no request references the buffer, and
// otherwise to a new buffer.
func (p *parser) roll() {
	rest := p.chunk.buf[p.r:p.w]
	if p.chunk.refs == 0 && !p.aliased && len(rest) <= len(p.chunk.buf)/2 {
		p.r, p.w = 0, copy(p.chunk.buf, rest)
		return
	}
	p.keepAliased()
	next := p.pool.chunk(max(p.chunkSize(), 2*len(rest))) // a long line, or most of an argument: at most maxLine or largeArg
	n := copy(next.buf, rest)
	p.releaseChunk()
	p.use(next)
	p.w = n
}

// keepAliased makes the request being parsed hold a reference to the read buffer that its arguments point into, so that the buffer is
// not reused.
func (p *parser) keepAliased() {
	if p.aliased {
		p.req.mem.retain(p.chunk)
		p.aliased = false
	}
}

// releaseIfIdle returns an empty chunk to the pool, so that an idle connection holds no buffer.
func (p *parser) releaseIfIdle() {
	if p.chunk != nil && p.state == atStart && p.r == p.w && !p.aliased && (p.common || p.chunk.refs == 0) {
		p.scan = 0
		p.releaseChunk()
	}
}

// close frees all memory except that of requests already returned by moveRequest.
func (p *parser) close() {
	p.large.drop(p.pool)
	p.large = large{}
	p.state, p.aliased, p.scan = atStart, false, 0
	p.pool.release(&p.req.mem)
	p.req = request{}
	p.skip = 0
	if p.chunk != nil {
		p.releaseChunk()
	}
}
