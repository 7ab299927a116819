package resp

import (
	"errors"
	"io"
	"iter"
)

const errBigRequest = protocolError("too big request")

// Requests parses the requests of a connection that no Server serves. The sequence ends when a read fails. After a request that is
// malformed or exceeds maxBytes, its last element is the error reply for the client.
func Requests(r io.Reader, maxBytes int64) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		p := parser{pool: &pool{}, limits: parseLimits{bulk: maxBytes, query: maxBytes, authenticated: true}}
		defer p.close()
		for {
			complete, err := p.next()
			switch {
			case errors.Is(err, errQueryLimit), complete && p.sum > maxBytes:
				yield(nil, errBigRequest)
				return
			case err != nil:
				yield(nil, err)
				return
			case complete:
				if !yield(p.moveStrings(), nil) {
					return
				}
			default:
				n, err := r.Read(p.space())
				if n == 0 && err != nil {
					return
				}
				p.wrote(n)
			}
		}
	}
}

// moveStrings is like moveRequest, but returns copies of the arguments.
func (p *parser) moveStrings() []string {
	var r request
	p.moveRequest(&r)
	defer p.pool.release(&r.mem)
	args := make([]string, len(r.args))
	for i, arg := range r.args {
		args[i] = string(arg)
	}
	return args
}
