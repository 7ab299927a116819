package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

var errNotKept = errors.New("the file was discarded")

// Save stores the output of write as a file, and returns its size. write is not called if the store rejects the file at once. Save
// returns when ctx is done, even if write is still running; later writes then fail.
func Save(ctx context.Context, in Store, name string, write func(io.Writer) error) (bytes int64, err error) {
	from, to := io.Pipe()
	defer context.AfterFunc(ctx, func() { _ = to.CloseWithError(context.Cause(ctx)) })() // closing never fails
	begin := sync.OnceFunc(func() {
		go func() {
			err := write(to)
			if errors.Is(err, io.EOF) {
				err = fmt.Errorf("the backup ended prematurely: %w", err) // a plain io.EOF, for example of a lost connection, would make the file look complete
			}
			_ = to.CloseWithError(err)
		}()
	})
	bytes, err = in.Write(ctx, name, &source{from, begin})
	_ = from.CloseWithError(errNotKept)
	return bytes, err
}

// source calls begin before the first read.
type source struct {
	io.Reader
	begin func()
}

// Read implements io.Reader.
func (s *source) Read(b []byte) (int, error) {
	s.begin()
	return s.Reader.Read(b)
}
