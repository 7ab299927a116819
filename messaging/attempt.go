package messaging

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging/internal/marks"
)

const (
	timeoutGrace = 5 * time.Second // how long a handler may outlast Consumer.Timeout
	maxStuck     = time.Minute     // how long stuck handlers may occupy all slots
	maxProgress  = 1 << 10
)

// attempt is one call of a handler. It is also the handler's context, which saves an allocation.
type attempt struct {
	context.Context
	session *session
	flight  *flight
	message Message

	mu        sync.Mutex // covers the fields below
	ended     bool       // the session has been sent the outcome
	result    []byte
	resultErr error // why the result could not be encoded
}

type (
	attemptKey struct{}
	sessionKey struct{} // unlike the attempt, the session is the same for all messages of a Batch
)

// Value implements context.Context.
func (a *attempt) Value(key any) any {
	switch key.(type) {
	case attemptKey:
		return a
	case sessionKey:
		return a.session
	case marks.JobTopicKey:
		return a.flight.Topic
	}
	return a.Context.Value(key)
}

func withoutAttempt(ctx context.Context) context.Context {
	return context.WithValue(ctx, attemptKey{}, nil)
}

// JobID returns the ID by which Queue finds the message of a handler's context, or "" if it has none.
func JobID(ctx context.Context) string {
	if a, is := ctx.Value(attemptKey{}).(*attempt); is {
		return a.flight.JobID
	}
	return ""
}

// ConsumerGroup returns the group whose handler has this context, or "" outside a handler.
func ConsumerGroup(ctx context.Context) string {
	if s, is := ctx.Value(sessionKey{}).(*session); is {
		return s.Group
	}
	return ""
}

// SetResult sets the result that Queue.Result returns if the handler of this context succeeds. It
// needs Consumer.History. A result that cannot be stored, such as one above 64 KiB, is logged and
// dropped; the job still counts as done, and has Job.ResultDropped. Outside a handler, SetResult
// does nothing.
func SetResult(ctx context.Context, result []byte) { setResult(ctx, append([]byte{}, result...), nil) }

// SetResultJSON is like SetResult, with v encoded as JSON. A value that cannot be encoded is dropped too.
func SetResultJSON(ctx context.Context, v any) {
	result, err := EncodeJSON(v)
	setResult(ctx, result, err)
}

func setResult(ctx context.Context, result []byte, err error) {
	if a, is := ctx.Value(attemptKey{}).(*attempt); is {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.result, a.resultErr = result, err
	}
}

// SetProgress sets Job.Progress for the message of a handler's context. It never blocks: the latest
// text is sent in the background. It fails only for a text above 1 KiB. Outside a handler, or
// without a JobSource, it does nothing.
func SetProgress(ctx context.Context, text string) error {
	if len(text) > maxProgress {
		return fmt.Errorf("the progress has %d bytes; the limit is %d", len(text), maxProgress)
	}
	a, is := ctx.Value(attemptKey{}).(*attempt)
	if !is || a.session.jobs == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.ended {
		a.session.reports.progress(a.flight, text)
	}
	return nil
}

// launch calls the handler of a message in a new goroutine.
func (s *session) launch(f *flight) {
	m := f.Message
	if m.Headers[headerRedrive] != "" { // strip the header: a handler may republish the message, and other groups would then skip it
		m.Headers = maps.Clone(m.Headers)
		delete(m.Headers, headerRedrive)
	}
	a := &attempt{session: s, flight: f, message: m}
	a.Context, f.cancel = context.WithCancelCause(s.base)
	go a.run(f.cancel)
}

var errGoexit = errors.New("the handler called runtime.Goexit")

// run is the handler's goroutine. Its frame is small, because growing the stack costs more than a fast handler.
func (a *attempt) run(cancel context.CancelCauseFunc) {
	defer cancel(nil)
	err := errGoexit
	defer func() { a.end(result{err: err}) }()
	err = a.handle()
}

// handle calls the handler. A panic becomes an error with the stack.
func (a *attempt) handle() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = newPanicError(v)
		}
	}()
	if timeout := a.flight.policy.Timeout; timeout > 0 {
		return a.handleWithin(timeout)
	}
	return a.session.Handler(a, a.message)
}

func (a *attempt) handleWithin(timeout time.Duration) error {
	cause := fmt.Errorf("%w after %v", ErrTimeout, timeout)
	ctx, cancel := context.WithTimeoutCause(a, timeout, cause)
	defer cancel()
	limit := max(timeout, timeout+timeoutGrace) // the sum can overflow
	watchdog := time.AfterFunc(limit, func() { a.end(result{err: cause, stuck: true}) })
	defer watchdog.Stop()
	err := a.session.Handler(ctx, a.message)
	if err != nil && context.Cause(ctx) == cause && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// end sends the first outcome to the session. A later return of the handler has no outcome.
func (a *attempt) end(r result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case !a.ended:
		a.ended = true
		r.flight, r.value, r.valueErr = a.flight, a.result, a.resultErr
		a.session.results <- r
	case !r.stuck:
		a.session.results <- result{flight: a.flight, late: true}
	}
}

// stuckHandlers are those that still run, although their attempts have timed out or were cancelled.
type stuckHandlers struct {
	count int
	since time.Time // when the latest became stuck
}

// collect handles what attempt.end has sent.
func (s *session) collect(r result) {
	f := r.flight
	switch {
	case r.late:
		s.stuck.count--
		f.stuck--
		s.ackIfCancelled(f)
		return
	case r.stuck:
		f.stuck++
		s.stuck = stuckHandlers{s.stuck.count + 1, time.Now()}
		s.Logger.Warn("handler ignores its timeout, and keeps its slot", f.logArgs()...)
	case r.err == nil:
		f.Result, f.ResultErr = r.value, r.valueErr
	}
	s.finish(f, r.err)
}
