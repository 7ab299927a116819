package redisimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// maxArgument is the default limit of a whole request, in Redis and here.
const maxArgument = 1 << 30

// commandReader reads commands in the format of a Redis AOF or replication stream.
type commandReader struct {
	from     *bufio.Reader
	read     int64 // bytes read so far
	complete int64 // offset of the end of the last complete command
}

// next returns the next command, which the caller owns. It returns io.EOF if there is none, and io.ErrUnexpectedEOF if the command is
// truncated.
func (r *commandReader) next() ([][]byte, error) {
	n, err := r.header('*')
	if err != nil {
		return nil, err
	}
	var text []byte
	ends := make([]int, 0, min(n, 16))
	for range n {
		size, err := r.header('$')
		if err == nil {
			text, err = r.readBulk(text, size)
		}
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return nil, err
		}
		ends = append(ends, len(text))
	}
	r.complete = r.read
	args, begin := make([][]byte, len(ends)), 0
	for i, end := range ends {
		args[i], begin = text[begin:end:end], end
	}
	return args, nil
}

// header reads the length line that precedes a command or an argument. It skips annotations and empty lines before a command.
func (r *commandReader) header(kind byte) (int, error) {
	for {
		line, err := r.from.ReadSlice('\n')
		r.read += int64(len(line))
		switch {
		case err == io.EOF && len(line) > 0 && line[0] == kind:
			return 0, io.ErrUnexpectedEOF
		case err == io.EOF && len(line) > 0:
			return 0, r.bad(line)
		case errors.Is(err, bufio.ErrBufferFull):
			return 0, r.bad(line)
		case err != nil:
			return 0, err
		case kind == '*' && (line[0] == '#' || len(line) == 1):
			r.complete = r.read
			continue
		}
		digits, whole := bytes.CutSuffix(line[1:], []byte("\r\n"))
		n, err := strconv.Atoi(string(digits))
		if line[0] != kind || !whole || err != nil || n < 0 || n == 0 && kind == '*' {
			return 0, r.bad(line)
		}
		return n, nil
	}
}

func (r *commandReader) bad(line []byte) error {
	return fmt.Errorf("expected a command at byte %d, found %.20q", r.read-int64(len(line)), line)
}

// readBulk appends an n-byte argument to text. It reads in chunks, so that a corrupt n cannot cause a huge allocation.
func (r *commandReader) readBulk(text []byte, n int) ([]byte, error) {
	const step = 1 << 20
	if n > maxArgument {
		return nil, fmt.Errorf("the argument at byte %d has %d bytes, which exceeds the limit of %d MiB", r.read, n, maxArgument>>20)
	}
	for n > 0 {
		part := min(n, step)
		text = slices.Grow(text, part)
		got, err := io.ReadFull(r.from, text[len(text):len(text)+part])
		r.read += int64(got)
		if err != nil {
			return nil, err
		}
		text = text[:len(text)+part]
		n -= part
	}
	var end [2]byte
	got, err := io.ReadFull(r.from, end[:])
	r.read += int64(got)
	if err == nil && end != [2]byte{'\r', '\n'} {
		err = r.bad(end[:])
	}
	return text, err
}
