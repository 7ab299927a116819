package backup

import (
	"errors"
	"fmt"
	"io"
)

// source wraps the reader of a backup file. It records read errors, to distinguish a corrupt file from an I/O error.
type source struct {
	r     io.Reader
	bytes int   // read from the file so far
	end   error // the error that ended reading
}

// Read implements io.Reader.
func (s *source) Read(b []byte) (int, error) {
	n, err := s.r.Read(b)
	s.bytes += n
	if err != nil {
		s.end = err
	}
	return n, err
}

// explain converts a decoding error into one that reports truncation, an I/O error or corruption.
func (s *source) explain(err error) error {
	switch {
	case errors.Is(s.end, io.EOF):
		return fmt.Errorf("%w: truncated after %d bytes", ErrDamaged, s.bytes)
	case s.end != nil:
		return fmt.Errorf("read backup: %w", s.end)
	}
	return fmt.Errorf("%w: near byte %d: %w", ErrDamaged, s.bytes, err)
}
