package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	// stalledAfter is how long a store may make no progress. Until then a backup holds memory of the node.
	stalledAfter = time.Minute
	// leftAfter is how long a call may go on to clean up after it was given up. A call that waits for a dead network
	// disk may never end, so it is then left alone.
	leftAfter = 5 * time.Second
)

var errStalled = fmt.Errorf("the store has neither taken nor sent a byte for %v", stalledAfter)

// patient gives up calls when their store stalls, or their context ends.
type patient struct{ Store }

// Write implements Store.
func (p patient) Write(ctx context.Context, name string, from io.Reader) (int64, error) {
	ctx, w := newWatch(ctx)
	defer w.end()
	return await(ctx, func() (int64, error) { return p.Store.Write(ctx, name, awaited{from, w}) })
}

// List implements Store.
func (p patient) List(ctx context.Context, after string) ([]File, error) {
	ctx, w := newWatch(ctx)
	defer w.end()
	return await(ctx, func() ([]File, error) { return p.Store.List(ctx, after) })
}

// Open implements Store.
func (p patient) Open(ctx context.Context, name string) (Reader, error) {
	ctx, w := newWatch(ctx)
	r, err := await(ctx, func() (Reader, error) { return p.Store.Open(ctx, name) })
	if err != nil {
		w.end()
		return nil, err
	}
	w.rest()
	return watched{r, ctx, w}, nil
}

// Remove implements Store.
func (p patient) Remove(ctx context.Context, name string) error {
	ctx, w := newWatch(ctx)
	defer w.end()
	_, err := await(ctx, func() (struct{}, error) { return struct{}{}, p.Store.Remove(ctx, name) })
	return err
}

// await returns what call returns. Once ctx has ended it waits only for the call to clean up.
func await[T any](ctx context.Context, call func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	ended := make(chan result, 1)
	go func() {
		value, err := call()
		ended <- result{value, err}
	}()
	var r result
	select {
	case r = <-ended:
	case <-ctx.Done():
		left := time.NewTimer(leftAfter)
		defer left.Stop()
		select {
		case r = <-ended:
		case <-left.C:
			return r.value, context.Cause(ctx)
		}
	}
	return r.value, explainStall(ctx, r.err)
}

// explainStall adds errStalled to an error that was caused by a stalled store.
func explainStall(ctx context.Context, err error) error {
	if err != nil && !errors.Is(err, errStalled) && errors.Is(context.Cause(ctx), errStalled) {
		return fmt.Errorf("%w: %w", errStalled, err)
	}
	return err
}

// watch ends a context when a store stalls.
type watch struct {
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

type watchKey struct{}

// newWatch returns a context that ends when moved is not called for too long. watchOf finds the watch in the context.
func newWatch(ctx context.Context) (context.Context, *watch) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &watch{time.AfterFunc(stalledAfter, func() { cancel(errStalled) }), cancel}
	return context.WithValue(ctx, watchKey{}, w), w
}

// watchOf returns the watch of a call, or one that does nothing.
func watchOf(ctx context.Context) *watch {
	w, _ := ctx.Value(watchKey{}).(*watch)
	return w
}

// moved notes that the store has taken or sent something, or has new work.
func (w *watch) moved() {
	if w != nil {
		w.timer.Reset(stalledAfter)
	}
}

// rest stops the timer until moved is called: the store has nothing to do.
func (w *watch) rest() { w.timer.Stop() }

func (w *watch) end() {
	w.timer.Stop()
	w.cancel(nil)
}

// awaited reads what a store is to keep. The time that the source takes does not count as a stall.
type awaited struct {
	io.Reader
	*watch
}

// Read implements io.Reader.
func (a awaited) Read(b []byte) (int, error) {
	a.rest()
	defer a.moved()
	return a.Reader.Read(b)
}

// watched is a file that is being read.
type watched struct {
	Reader
	ctx context.Context // of the call that opened it
	*watch
}

// Read implements io.Reader.
func (r watched) Read(b []byte) (int, error) {
	r.moved()
	defer r.rest()
	n, err := r.Reader.Read(b)
	return n, explainStall(r.ctx, err)
}

// Close implements io.Closer.
func (r watched) Close() error {
	defer r.end()
	return r.Reader.Close()
}
