package redisimport

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// spool buffers the replication stream on disk, because Redis disconnects a replica that reads slowly. One goroutine writes, and one
// reads. The files are unlinked, so closing them frees their space.
type spool struct {
	segmentSize int64 // size at which a new file is started, so that consumed data can be freed

	mu      sync.Mutex // guards the fields below
	changed sync.Cond  // signaled on a write, and when the spool ends
	files   []segment  // reads use the first file, writes the last
	from    int64      // read offset in the first file
	written int64      // total bytes
	read    int64
	end     int64 // offset at which Read returns io.EOF; -1 if not set
	err     error // if not nil, returned by Read
	closed  bool
}

type segment struct {
	*os.File
	size int64
}

func newSpool() *spool {
	s := &spool{end: -1, segmentSize: 64 << 20}
	s.changed.L = &s.mu
	return s
}

// Write implements io.Writer.
func (s *spool) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, os.ErrClosed
	}
	if n := len(s.files); n == 0 || s.files[n-1].size >= s.segmentSize {
		file, err := unnamedFile()
		if err != nil {
			return 0, err
		}
		s.files = append(s.files, segment{File: file})
	}
	last := &s.files[len(s.files)-1]
	n, err := last.WriteAt(b, last.size)
	last.size += int64(n)
	s.written += int64(n)
	s.changed.Broadcast()
	return n, err
}

// Read implements io.Reader. It blocks for more data until the end is set and reached.
func (s *spool) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.read == s.written && !s.ended() && s.err == nil {
		s.changed.Wait()
	}
	switch {
	case s.err != nil:
		return 0, s.err
	case s.ended():
		return 0, io.EOF
	}
	first := s.files[0]
	left := min(first.size-s.from, int64(len(b)))
	if s.end >= 0 {
		left = min(left, s.end-s.read)
	}
	n, err := first.ReadAt(b[:left], s.from)
	s.from += int64(n)
	s.read += int64(n)
	if len(s.files) > 1 && s.from == first.size {
		err = errors.Join(err, first.Close())
		s.files, s.from = s.files[1:], 0
	}
	return n, err
}

// ended reports whether the end is set and reached. Data past the end may have been read before the end was set.
func (s *spool) ended() bool { return s.end >= 0 && s.read >= s.end }

// sizes returns how many bytes were written and read.
func (s *spool) sizes() (written, read int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written, s.read
}

// endAt makes Read return io.EOF at offset end, which may not have been written yet.
func (s *spool) endAt(end int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end = end
	s.changed.Broadcast()
}

// fail makes all further reads return err.
func (s *spool) fail(err error) {
	if errors.Is(err, io.EOF) { // a reader would mistake io.EOF for the regular end of the data
		err = fmt.Errorf("the server closed the connection: %w", io.ErrUnexpectedEOF)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	s.changed.Broadcast()
}

// failure returns the error that fail was given, or nil.
func (s *spool) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Close implements io.Closer.
func (s *spool) Close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, file := range s.files {
		err = errors.Join(err, file.Close())
	}
	s.files, s.closed = nil, true
	return err
}
