package resp

// whole parses a usual request that has come completely, in one loop. That takes less than half the time of the
// parser's steps, which can stop at any byte. It takes nothing else: if it returns false, the parser is as before, and
// its steps wait for the rest, or find the error.
func (p *parser) whole() bool {
	if !p.limits.authenticated || p.scan > 0 {
		return false
	}
	b := p.chunk.buf[:p.w]
	count, at := shortLength(b, p.r)
	if count <= 0 {
		return false
	}
	args := p.req.args
	for len(args) < count && at < len(b) && b[at] == '$' {
		n, start := shortLength(b, at)
		end := start + n
		if n < 0 || end+2 > len(b) || int64(n) > p.limits.bulk {
			break
		}
		args, at = append(args, b[start:end:end]), end+2
	}
	sum := int64(at - p.r + count*argBookkeeping)
	if len(args) < count || sum > p.limits.query {
		clear(args)
		return false
	}
	p.req.args, p.sum, p.r, p.aliased = args, sum, at, true
	return true
}

// shortLength reads the header line at b[at], and returns its number and where the next line begins. It returns -1
// unless the line is complete, and has a canonical number of up to five digits.
func shortLength(b []byte, at int) (n, next int) {
	first := at + 1
	for i := first; i+1 < len(b) && i <= first+5; i++ {
		switch d := b[i] - '0'; {
		case d <= 9 && (n > 0 || i == first):
			n = n*10 + int(d)
		case b[i] == '\r' && i > first:
			return n, i + 2
		default:
			return -1, 0
		}
	}
	return -1, 0
}
