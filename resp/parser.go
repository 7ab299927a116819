package resp

import (
	"bytes"
	"errors"
)

// protocolError reports a malformed request. The client receives the error and the connection is closed.
type protocolError string

func (e protocolError) Error() string { return "ERR Protocol error: " + string(e) }

const (
	errUnbalanced  = protocolError("unbalanced quotes in request")
	errBigInline   = protocolError("too big inline request")
	errBigArray    = protocolError("too big mbulk count string")
	errBigBulk     = protocolError("too big bulk count string")
	errArrayLen    = protocolError("invalid multibulk length")
	errBulkLen     = protocolError("invalid bulk length")
	errEarlyArray  = protocolError("unauthenticated multibulk length")
	errEarlyBulk   = protocolError("unauthenticated bulk length")
	maxLine        = 65536      // maximum line length, in bytes
	maxArrayLen    = 2147483647 // elements
	argBookkeeping = 24         // one slice header per argument
)

// errQueryLimit closes the connection without a reply.
var errQueryLimit = errors.New("client-query-buffer-limit exceeded")

type parseState uint8

const (
	atStart  parseState = iota // between requests
	atHeader                   // expecting an element's header
	atBody                     // expecting an element's bytes
	atLarge                    // expecting the bytes of an element that has its own buffer
	atTail                     // expecting the two bytes after an element
)

// parser splits a connection's input into requests. The caller reads into space, reports the byte count with wrote, and then calls
// next to parse each request in place. The result does not depend on how the input is fragmented.
type parser struct {
	pool   *pool
	limits parseLimits

	chunk  *chunk
	common bool // chunk is or was the pool's shared chunk, so the bytes after w are not this parser's
	bulky  bool // the last read was large, or continued a large read that filled the buffer
	wide   bool // like bulky, for reads of about a whole chunk
	filled bool // the last read filled the buffer
	r, w   int  // chunk.buf[r:w] is not parsed yet
	scan   int  // bytes after r that are known to contain no line ending

	state     parseState
	left      int  // elements still expected
	bulk      int  // length of the expected element
	skip      int  // bytes still to skip without checking them
	aliased   bool // arguments of req point into chunk
	sum       int64
	large     large
	lastLarge int // the length of the last argument that had its own buffer
	req       request
}

// moveRequest moves the request that next has parsed into r. The parser reuses r's argument slice.
func (p *parser) moveRequest(r *request) {
	p.keepAliased()
	r.args, p.req.args = p.req.args, r.args[:0]
	r.mem, r.size = p.req.mem, int(p.sum)
	p.req.mem = memory{}
}

// next parses the next request from the buffered input. If it returns true, moveRequest retrieves the request. After an error the
// parser must not be used again.
func (p *parser) next() (bool, error) {
	for {
		var more bool
		var err error
		switch p.state {
		case atStart:
			if p.r == p.w {
				return false, nil
			}
			if p.chunk.buf[p.r] != '*' {
				more, err = p.inline()
				if more && len(p.req.args) > 0 {
					return true, nil
				}
			} else if p.parseWhole() {
				return true, nil
			} else {
				more, err = p.array()
			}
		case atHeader:
			more, err = p.header()
		case atBody:
			more = p.body()
		case atLarge:
			more = p.largeBody()
		case atTail:
			more = p.tail()
			if more && p.state == atStart {
				return true, nil
			}
		}
		if err != nil || !more {
			return false, err
		}
	}
}

// line returns the next header line without its ending, or false if the line is incomplete. The byte after '\r' is skipped without
// being checked.
func (p *parser) line(tooLong protocolError) ([]byte, bool, error) {
	b := p.chunk.buf[p.r:p.w]
	i := bytes.IndexByte(b[p.scan:min(len(b), maxLine+1)], '\r')
	if i < 0 {
		if len(b) > maxLine {
			return nil, false, tooLong
		}
		p.scan = len(b)
		return nil, false, nil
	}
	i += p.scan
	if i+1 == len(b) {
		p.scan = i
		return nil, false, nil
	}
	p.scan = 0
	p.r += i + 2
	return b[:i], true, nil
}

func (p *parser) array() (bool, error) {
	line, ok, err := p.line(errBigArray)
	if !ok {
		return false, err
	}
	n, ok := parseLength(line[1:])
	switch {
	case !ok || n > maxArrayLen:
		return false, errArrayLen
	case n > maxUnauthenticatedArgs && !p.limits.authenticated:
		return false, errEarlyArray
	case n <= 0:
		return true, nil
	}
	p.left = int(n)
	p.sum = int64(len(line) + 2)
	p.state = atHeader
	return true, nil
}

// header reads an element's header.
func (p *parser) header() (bool, error) {
	line, ok, err := p.line(errBigBulk)
	if !ok {
		return false, err
	}
	if len(line) == 0 || line[0] != '$' {
		return false, expectedDollar(p.chunk.buf[p.r-len(line)-2])
	}
	n, ok := parseLength(line[1:])
	if !ok || n < 0 || n > p.limits.bulk {
		return false, errBulkLen
	}
	if n > maxUnauthenticatedBulk && !p.limits.authenticated {
		return false, errEarlyBulk
	}
	return true, p.element(int(n), len(line)+2)
}

// expectedDollar returns the error for an unexpected byte in place of '$'. The byte is not escaped.
func expectedDollar(got byte) error {
	return protocolError("expected '$', got '" + string([]byte{got}) + "'")
}

// element begins an element of n bytes.
func (p *parser) element(n, header int) error {
	p.sum += int64(n) + int64(header) + 2 + argBookkeeping
	if p.sum > p.limits.query {
		return errQueryLimit
	}
	p.bulk = n
	p.state = atBody
	return nil
}

func (p *parser) body() bool {
	have := p.w - p.r
	if have >= p.bulk {
		end := p.r + p.bulk
		p.add(p.chunk.buf[p.r:end:end])
		p.aliased = true
		p.r = end
		return true
	}
	if p.bulk < largeArg {
		return false
	}
	p.large = newLarge(p.pool, p.bulk, p.lastLarge)
	p.state = atLarge
	for p.r < p.w {
		n := copy(p.large.space(p.pool), p.chunk.buf[p.r:p.w])
		p.large.n += n
		p.r += n
	}
	return true
}

func (p *parser) largeBody() bool {
	if !p.large.full() {
		return false
	}
	switch {
	case p.large.mapped:
		p.req.mem.mapped = append(p.req.mem.mapped, p.large.buf)
	case p.large.chunk != nil:
		p.req.mem.retain(p.large.chunk)
	}
	p.lastLarge = p.large.n
	p.add(p.large.buf[:p.large.n:p.large.n])
	p.large = large{}
	return true
}

func (p *parser) add(arg []byte) {
	p.req.args = append(p.req.args, arg)
	p.left--
	p.skip = 2
	p.state = atTail
}

func (p *parser) tail() bool {
	n := min(p.skip, p.w-p.r)
	p.r += n
	p.skip -= n
	if p.skip > 0 {
		return false
	}
	if p.left > 0 {
		p.state = atHeader
	} else {
		p.state = atStart
	}
	return true
}

// parseLength parses a canonical decimal: an optional minus sign, no leading zeros and no spaces.
func parseLength(b []byte) (int64, bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || len(b) > 18 {
		return 0, false
	}
	if b[0] == '0' {
		return 0, len(b) == 1 && !negative
	}
	var n int64
	for _, ch := range b {
		if ch < '0' || ch > '9' {
			return 0, false
		}
		n = n*10 + int64(ch-'0')
	}
	if negative {
		n = -n
	}
	return n, true
}
