package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"sync"
	"time"
)

const (
	overlapBytes = 64 << 10
	// overlapAfter is the time that the store gets to read the headers of the first upload. overlapFor is how long the second upload
	// may wait for the first, as it does on a store that locks the name.
	overlapAfter = 200 * time.Millisecond
	overlapFor   = time.Second
)

// Overwrites reports whether two overlapping writes of one name both succeed. That happens on a store that checks If-None-Match when
// an upload begins, and not when it ends. The name must be free; the file is removed afterwards.
func Overwrites(ctx context.Context, in Store, name string) (bool, error) {
	h := &hold{reached: make(chan struct{}), released: make(chan struct{})}
	release := sync.OnceFunc(func() { close(h.released) })
	defer release() // after an early error the transport may still be reading the body
	write := func(ctx context.Context) <-chan error {
		done := make(chan error, 1)
		go func() {
			_, err := in.Write(ctx, name, bytes.NewReader(make([]byte, overlapBytes)))
			done <- err
		}()
		return done
	}
	first := write(context.WithValue(ctx, holdKey{}, h))
	select {
	case err := <-first: // the write was never paused, because this store does not use HTTP
		return false, errors.Join(err, in.Remove(ctx, name))
	case <-h.reached:
	}
	time.Sleep(overlapAfter)
	defer time.AfterFunc(overlapFor, release).Stop()
	second := <-write(ctx)
	release()
	err := errors.Join(<-first, second)
	both := err == nil
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return both, errors.Join(err, in.Remove(ctx, name))
}

// hold pauses an upload by withholding the last byte of the request body until released is closed.
type hold struct {
	once              sync.Once
	reached, released chan struct{}
}

type holdKey struct{}

// holdOf returns the hold that pauses the uploads made with ctx, or nil if there is none.
func holdOf(ctx context.Context) *hold {
	h, _ := ctx.Value(holdKey{}).(*hold)
	return h
}

// around wraps a request body so that reading blocks before its last byte.
func (h *hold) around(body *bytes.Buffer) io.Reader {
	if h == nil || body.Len() == 0 {
		return body
	}
	return io.MultiReader(io.LimitReader(body, int64(body.Len()-1)), h, body)
}

// Read blocks until the hold is released, and then returns io.EOF.
func (h *hold) Read([]byte) (int, error) {
	h.once.Do(func() { close(h.reached) })
	<-h.released
	return 0, io.EOF
}
