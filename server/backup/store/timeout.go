package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	// stalledAfter is how long a store may make no progress before the call fails. A stalled backup pins node memory for that long.
	stalledAfter = time.Minute
	// cleanupGrace is how long a cancelled call may spend on cleanup. A call that is blocked on a dead network disk may never return,
	// so it is then abandoned.
	cleanupGrace = 5 * time.Second
)

// ErrStalled is returned by a call that has made no progress for a minute.
var ErrStalled = fmt.Errorf("timed out: no data transferred to or from the store for %v", stalledAfter)

// timeoutStore aborts calls when the underlying store stalls or the context is done.
type timeoutStore struct{ Store }

// Write implements Store.
func (s timeoutStore) Write(ctx context.Context, name string, from io.Reader) (int64, error) {
	ctx, w := newWatchdog(ctx)
	defer w.end()
	return await(ctx, func() (int64, error) { return s.Store.Write(ctx, name, uploadReader{from, w}) })
}

// List implements Store.
func (s timeoutStore) List(ctx context.Context, after string) ([]File, error) {
	ctx, w := newWatchdog(ctx)
	defer w.end()
	return await(ctx, func() ([]File, error) { return s.Store.List(ctx, after) })
}

// Open implements Store.
func (s timeoutStore) Open(ctx context.Context, name string) (Reader, error) {
	ctx, w := newWatchdog(ctx)
	r, err := await(ctx, func() (Reader, error) { return s.Store.Open(ctx, name) })
	if err != nil {
		w.end()
		return nil, err
	}
	w.pause()
	return downloadReader{r, ctx, w}, nil
}

// Remove implements Store.
func (s timeoutStore) Remove(ctx context.Context, name string) error {
	ctx, w := newWatchdog(ctx)
	defer w.end()
	_, err := await(ctx, func() (struct{}, error) { return struct{}{}, s.Store.Remove(ctx, name) })
	return err
}

// await runs call and returns its result. Once ctx is done, it waits at most cleanupGrace for call to return.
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
		left := time.NewTimer(cleanupGrace)
		defer left.Stop()
		select {
		case r = <-ended:
		case <-left.C:
			return r.value, context.Cause(ctx)
		}
	}
	return r.value, explainStall(ctx, r.err)
}

// explainStall adds ErrStalled to an error that was caused by a stalled store.
func explainStall(ctx context.Context, err error) error {
	if err != nil && !errors.Is(err, ErrStalled) && errors.Is(context.Cause(ctx), ErrStalled) {
		return fmt.Errorf("%w: %w", ErrStalled, err)
	}
	return err
}

// watchdog cancels a context when a store stalls.
type watchdog struct {
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

type watchdogKey struct{}

// newWatchdog returns a context that is cancelled if reset is not called for stalledAfter. watchdogOf retrieves the watchdog from the
// context.
func newWatchdog(ctx context.Context) (context.Context, *watchdog) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &watchdog{time.AfterFunc(stalledAfter, func() { cancel(ErrStalled) }), cancel}
	return context.WithValue(ctx, watchdogKey{}, w), w
}

// watchdogOf returns the watchdog in ctx, or nil. Calling reset on a nil watchdog is a no-op.
func watchdogOf(ctx context.Context) *watchdog {
	w, _ := ctx.Value(watchdogKey{}).(*watchdog)
	return w
}

// reset restarts the timer, after the store has transferred data or was given new work.
func (w *watchdog) reset() {
	if w != nil {
		w.timer.Reset(stalledAfter)
	}
}

// pause stops the timer until the next reset, while the store has nothing to do.
func (w *watchdog) pause() { w.timer.Stop() }

func (w *watchdog) end() {
	w.timer.Stop()
	w.cancel(nil)
}

// uploadReader reads the data to be stored. Time spent waiting for the source does not count as a stall.
type uploadReader struct {
	io.Reader
	*watchdog
}

// Read implements io.Reader.
func (r uploadReader) Read(b []byte) (int, error) {
	r.pause()
	defer r.reset()
	return r.Reader.Read(b)
}

// downloadReader is an open file whose reads are guarded by a watchdog.
type downloadReader struct {
	Reader
	ctx context.Context // context of the Open call
	*watchdog
}

// Read implements io.Reader.
func (r downloadReader) Read(b []byte) (int, error) {
	r.reset()
	defer r.pause()
	n, err := r.Reader.Read(b)
	return n, explainStall(r.ctx, err)
}

// Close implements io.Closer.
func (r downloadReader) Close() error {
	defer r.end()
	return r.Reader.Close()
}
