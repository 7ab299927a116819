package api

import (
	"errors"
	"io"
	"net/http"
)

// body is an HTTP request body. It counts toward maxmemory until it is freed.
type body struct {
	text []byte
	node Node
	held int
}

// readBody reads the body of a request. The caller must free it, even after an error.
func (a *API) readBody(r *http.Request) (*body, error) {
	limit := a.node.MaxRequestSize()
	b := &body{node: a.node}
	if r.ContentLength > int64(limit) {
		return b, &tooLarge{limit}
	}
	maxSize, capacity := limit+1, 512 // one extra byte, to detect the end
	if r.ContentLength >= 0 {
		maxSize = int(r.ContentLength) + 1
		capacity = min(maxSize, smallBody)
	}
	b.text = make([]byte, 0, capacity)
	for {
		n, err := r.Body.Read(b.text[len(b.text):cap(b.text)])
		b.text = b.text[:len(b.text)+n]
		switch {
		case len(b.text) > limit:
			return b, &tooLarge{limit}
		case errors.Is(err, io.EOF):
			return b, nil
		case err != nil:
			return b, invalid("read request body: " + err.Error())
		case len(b.text) == cap(b.text):
			if err := b.grow(min(2*cap(b.text), maxSize)); err != nil {
				return b, err
			}
		}
	}
}

// grow enlarges the buffer to size bytes, if memory is available.
func (b *body) grow(size int) error {
	if size > smallBody {
		if !b.node.Reserve(size - b.held) {
			return errNoMemory
		}
		b.held = size
	}
	larger := make([]byte, len(b.text), size)
	copy(larger, b.text)
	b.text = larger
	return nil
}

// copiesOfJSON is the number of copies of a large value, in addition to the body, that are made while converting it to a command.
const copiesOfJSON = 4

// reserveForJSON reserves the memory needed to decode the body as JSON.
func (b *body) reserveForJSON() error {
	more := copiesOfJSON * len(b.text)
	if more <= smallBody {
		return nil
	}
	if !b.node.Reserve(more) {
		return errNoMemory
	}
	b.held += more
	return nil
}

// reserveArguments reserves the memory for the arguments in a large body. count counts them.
func (b *body) reserveArguments(count func() int) error {
	if len(b.text) <= smallBody {
		return nil
	}
	held, err := reserveArguments(b.node, count())
	b.held += held
	return err
}

func (b *body) free() {
	b.node.Free(b.held)
	b.text, b.held = nil, 0
}
