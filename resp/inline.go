package resp

import (
	"bytes"

	"github.com/millrace-io/millrace/internal/clients/inline"
)

// inline parses an inline command, which is a single line of words. A blank line yields no arguments.
func (p *parser) inline() (bool, error) {
	b := p.chunk.buf[p.r:p.w]
	i := bytes.IndexByte(b[p.scan:min(len(b), maxLine+1)], '\n')
	if i < 0 {
		if len(b) > maxLine {
			return false, errBigInline
		}
		p.scan = len(b)
		return false, nil
	}
	i += p.scan
	p.scan = 0
	p.r += i + 1
	line := b[:i]
	if n := len(line); n > 0 && line[n-1] == '\r' {
		line = line[:n-1]
	}
	args, ok := inline.Split(p.req.args[:0], line)
	p.req.args = args
	if !ok {
		return false, errUnbalanced
	}
	p.aliased = len(args) > 0
	p.sum = int64(len(b[:i]) + argBookkeeping*len(args))
	return true, nil
}
