package resp

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/millrace-io/millrace/resp/wire"
)

// guard is the input of redcon's reader. It passes on only whole requests that a parser has
// accepted, because that reader has no limits, has its own error texts, and drops the commands
// that precede an error in the same read.
//
// Each request is passed as an array of bulk strings, which for a well-formed array is exactly
// what the client sent. Unlike Redis, redcon rejects empty arrays and irregular line endings, and
// it has other quoting rules for inline commands.
//
// A read never spans two requests, so redcon's handler has returned before the next request is
// checked. A command can therefore change the limits for the next one (AUTH), or delay it (BLPOP).
type guard struct {
	// next blocks until there is a valid request, and returns its arguments, or nil if there will
	// be no more. The guard does not retain them.
	next   func() [][]byte
	unread []byte // the rest of a request that did not fit in the last read
	filled int    // bytes that redcon has in its buffer; see align
}

func (g *guard) Read(p []byte) (int, error) {
	b := g.unread
	if b == nil {
		args := g.next()
		if args == nil {
			return 0, io.EOF
		}
		b = wire.AppendArray(p[:0:len(p)], len(args)) // allocates only if p is too short
		for _, arg := range args {
			b = wire.AppendBulk(b, arg)
		}
		b = g.align(b)
	}
	n := copy(p, b)
	g.unread = nil
	if n < len(b) {
		g.unread = b[n:]
	}
	return n, nil
}

// redconBuffer is the size of redcon's read buffer.
const redconBuffer = 4096

// emptyLines is padding that redcon skips. Skipping more would cost as much as it saves.
var emptyLines = bytes.Repeat([]byte("\n"), 512)

// align pads a small request that would cross the end of redcon's buffer. redcon allocates a new
// buffer for each such request, which doubles its garbage and costs 3 % of the pipelined rate.
func (g *guard) align(request []byte) []byte {
	free := redconBuffer - g.filled
	switch {
	case len(request) <= free:
		g.filled += len(request)
	case len(request) <= len(emptyLines):
		g.filled = len(request)
		return slices.Insert(request, 0, emptyLines[:free]...)
	default:
		g.filled = 0 // redcon rewinds a buffer that it has grown
	}
	return request
}

const errBigRequest = protocolError("too big request")

// Guard protects the reader of a redcon server other than Server's own. The returned reader yields
// the valid requests of r, one at a time, and io.EOF once r fails. At a request that is malformed
// or exceeds maxBytes, it calls reject with the error reply for the client, and then returns
// io.EOF. It must not be read after io.EOF.
//
// maxBytes must be below 1 MiB, so that the reader maps no memory and needs no Close.
func Guard(r io.Reader, maxBytes int64, reject func(error)) io.Reader {
	p := parser{pool: &pool{}, limits: parseLimits{bulk: maxBytes, query: maxBytes, authenticated: true}}
	var req request
	return &guard{next: func() [][]byte {
		p.pool.release(&req.mem)
		for {
			complete, err := p.next()
			switch {
			case errors.Is(err, errQueryLimit), complete && p.sum > maxBytes:
				reject(errBigRequest)
				return nil
			case err != nil:
				reject(err)
				return nil
			case complete:
				p.moveRequest(&req)
				return req.args
			}
			n, err := r.Read(p.space())
			if n == 0 && err != nil {
				return nil
			}
			p.wrote(n)
		}
	}}
}
