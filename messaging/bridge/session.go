package bridge

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/messaging"
)

const (
	maxHeld = 512 // messages that a route has received but not acknowledged
	lease   = 30 * time.Second
	// callWithin is the timeout of a publish, and of each call to the source except Receive.
	callWithin = 10 * time.Second
)

// session is one subscription of a route. One goroutine receives messages and appends them to the lanes
// of their target topics, one for each lane publishes them, and one reports the outcomes to the source.
//
// A messaging.Consumer does not fit: it keeps an order only by handling one message at a time.
type session struct {
	*route
	source  messaging.Source
	window  *window
	lanes   lanes
	sending context.Context // outlasts the context of run, so that the lanes can empty
}

// forward subscribes to topics, and forwards their messages until ctx is done or the source fails permanently.
func (r *route) forward(ctx context.Context, topics []string) error {
	source, err := r.subscribe(ctx, topics)
	if err != nil {
		return err
	}
	sending, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	s := &session{route: r, source: source, window: newWindow(), sending: sending}
	r.state.window.Store(s.window)
	defer r.state.window.Store(nil)

	sent := make(chan struct{})
	var settling sync.WaitGroup
	settling.Go(func() { s.settle(sent) })
	ctx, stop := context.WithCancel(ctx)
	err = s.receive(ctx)
	stop()
	defer time.AfterFunc(callWithin, abort).Stop()
	s.lanes.running.Wait()
	close(sent)
	settling.Wait()
	return errors.Join(err, s.release(), source.Close())
}

// subscribe retries until it succeeds or fails permanently.
func (r *route) subscribe(ctx context.Context, topics []string) (messaging.Source, error) {
	s := messaging.Subscription{Topics: topics, Group: r.group(), Lease: lease, Attempts: -1, Prefetch: maxHeld, Logger: r.logger}
	for retry := newBackoff(r.logger, "subscribe"); ; {
		source, err := r.from.system.Subscribe(ctx, s)
		r.state.subscribed(err)
		if err == nil {
			return source, nil
		}
		if messaging.Classify(err) == messaging.Hopeless || !retry.wait(ctx, err) {
			return nil, fmt.Errorf("subscribe to %v: %w", topics, err)
		}
	}
}

// receive fills the window until ctx is done or the source fails permanently.
func (s *session) receive(ctx context.Context) error {
	retry := newBackoff(s.logger, "receive")
	for free := s.window.awaitSpace(ctx); free > 0; free = s.window.awaitSpace(ctx) {
		// Half a window is published while the other half is read. A cancelled read could lose its reply.
		ds, err := s.source.Receive(s.sending, min(free, maxHeld/2))
		s.state.subscribed(err)
		s.dispatch(ctx, s.window.admit(ds))
		switch {
		case err == nil:
			retry.reset()
		case messaging.Classify(err) == messaging.Hopeless:
			return fmt.Errorf("receive: %w", err)
		default:
			retry.wait(ctx, err)
		}
	}
	return nil
}

// dispatch transforms messages on all cores, and then appends the results to their lanes in order.
func (s *session) dispatch(ctx context.Context, received []*transfer) {
	s.state.received.Add(int64(len(received)))
	results := make([][]messaging.Message, len(received))
	workers := min(runtime.GOMAXPROCS(0), len(received))
	var wg sync.WaitGroup
	for first := range workers {
		wg.Go(func() {
			for i := first; i < len(received); i += workers {
				results[i], received[i].cause = s.transform(received[i].Delivery)
			}
		})
	}
	wg.Wait()
	outputs := make([]*output, 0, len(received))
	for i, t := range received {
		s.window.expect(t, len(results[i]))
		for _, m := range results[i] {
			outputs = append(outputs, &output{Message: m, of: t})
		}
	}
	for _, topic := range s.lanes.add(outputs) {
		s.lanes.running.Go(func() { s.runLane(ctx, topic) })
	}
}

// backoff paces the retries of an operation, and logs the first failure of a series.
type backoff struct {
	logger    *slog.Logger
	operation string
	pause     time.Duration // 0 after a success
}

func newBackoff(logger *slog.Logger, operation string) *backoff {
	return &backoff{logger: logger, operation: operation}
}

// wait returns false if ctx is done before the next attempt is due.
func (b *backoff) wait(ctx context.Context, err error) bool {
	if b.pause == 0 {
		b.logger.Warn("route failed; retrying", "code", "bridge-route-failed", "operation", b.operation, "err", err)
	}
	b.pause = min(max(2*b.pause, 20*time.Millisecond), 2*time.Second)
	return syncx.Sleep(ctx, b.pause)
}

func (b *backoff) reset() { b.pause = 0 }
