package messaging_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
)

// hidingError omits its cause from its text.
type hidingError struct{ cause error }

func (hidingError) Error() string   { return "boom" }
func (e hidingError) Unwrap() error { return e.cause }

type textError struct{ text string }

func (e *textError) Error() string { return e.text }

func TestDeadLetterExplainsTheFailure(t *testing.T) {
	const nilDereference = "runtime error: invalid memory address or nil pointer dereference"
	root := errors.New("root cause")
	for want, handler := range map[string]func(context.Context) error{
		"boom\ncaused by: root cause": func(context.Context) error { return hidingError{root} },
		"x\ncaused by: root cause":    func(context.Context) error { return fmt.Errorf("%s: %w", strings.Repeat("x", 9000), root) },
		"<nil>":                       func(context.Context) error { return (*textError)(nil) },
		"*fs.PathError is or wraps an invalid value, such as a nil pointer: " + nilDereference: func(context.Context) error {
			return (*os.PathError)(nil)
		},
		"*fmt.wrapError is or wraps an invalid value, such as a nil pointer: " + nilDereference: func(context.Context) error {
			return fmt.Errorf("open: %w", (*os.PathError)(nil))
		},
		"runtime.Goexit": func(context.Context) error {
			runtime.Goexit()
			return nil
		},
		"timed out after 1s: context deadline exceeded": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
		"timed out after 1s": func(context.Context) error {
			time.Sleep(time.Minute)
			return nil
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, messaging.Message{})
			b.Timeout, b.Retry.Attempts = time.Second, 1
			b.Handler = func(ctx context.Context, _ messaging.Message) error { return handler(ctx) }
			b.start()
			time.Sleep(2 * time.Minute)
			b.end()
			if dead := b.broker.Published("orders.dead"); len(dead) != 1 || !strings.HasSuffix(dead[0].Headers["dead-error"], want) {
				t.Errorf("want %q, got %v", want, dead)
			}
		})
	}
}

func TestCausesOfAPanicPrecedeItsStack(t *testing.T) {
	const want = "panic: boom\ncaused by: root cause\ngoroutine "
	value := hidingError{errors.New("root cause")}

	for name, handler := range map[string]messaging.Handler{
		"handler": func(context.Context, messaging.Message) error { panic(value) },
		"batch":   messaging.Batch(1, time.Second, func(context.Context, []messaging.Message) error { panic(value) }),
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, messaging.Message{})
			b.Retry.Attempts = 1
			b.Handler = handler
			b.start()
			time.Sleep(time.Minute)
			b.end()

			if got := b.broker.Published("orders.dead")[0].Headers["dead-error"]; !strings.HasPrefix(got, want) {
				t.Errorf("%s: the error is %q, want it to begin with %q", name, got, want)
			}
		})
	}
}

// sleeps returns a message for the handler sleep.
func sleeps(id, duration string) messaging.Message {
	return messaging.Message{ID: id, Value: []byte(duration)}
}

func sleep(m messaging.Message) error {
	d, err := time.ParseDuration(string(m.Value))
	time.Sleep(d)
	return err
}

func TestStuckHandlerKeepsItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, sleeps("late", "3s"), sleeps("stuck", "30s"), sleeps("hung", "1h"), sleeps("never", "0s"))
		b.Timeout, b.Concurrency, b.Retry.Attempts = time.Second, 1, 1
		b.run(sleep)
		time.Sleep(30 * time.Second)
		b.saw("late 1, stuck 1")
		if err := <-b.ended; !errors.Is(err, messaging.ErrStuck) {
			t.Error(err)
		}
		b.saw("late 1, stuck 1, hung 1")
		if dead := b.broker.Published("orders.dead"); len(dead) != 2 {
			t.Errorf("dead letters: %v", dead)
		}
		time.Sleep(time.Hour)
	})
}

func TestShutdownDoesNotUseUpTheLastAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, sleeps("a", "0s"))
		b.Retry.Attempts = 1
		b.Handler = func(ctx context.Context, _ messaging.Message) error {
			<-ctx.Done()
			return ctx.Err()
		}
		b.start()
		synctest.Wait()
		b.end()
		b.run(sleep)
		synctest.Wait()
		b.end()
		b.saw("a 1")
	})
}

func TestSlowMessageKeepsNoFinishedOnesInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		msgs := []messaging.Message{sleeps("slow", "5s")}
		for i := range 200 {
			msgs = append(msgs, sleeps(fmt.Sprint(i), "0s"))
		}
		b := newBench(t, msgs...)
		var all []weak.Pointer[messaging.Delivery]
		b.Broker = &jobBroker{Broker: b.broker, received: func(d *messaging.Delivery) { all = append(all, weak.Make(d)) }}
		b.Concurrency = 2
		b.run(sleep)
		synctest.Wait()
		runtime.GC()
		kept := 0
		for _, d := range all {
			if d.Value() != nil {
				kept++
			}
		}
		if kept > 40 {
			t.Errorf("%d of %d messages are in memory", kept, len(all))
		}
		b.end()
	})
}

func TestProgressIsCoalescedAndStaysInItsAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, messaging.Message{})
		var got []string
		recovers := time.Now().Add(10 * time.Second)
		b.Broker = &jobBroker{Broker: b.broker, report: func(r messaging.Report) error {
			if time.Now().Before(recovers) {
				return errors.New("outage")
			}
			got = append(got, fmt.Sprint(r.Err, " ", *r.Progress))
			return nil
		}}
		attempts := make(chan context.Context, 2)
		b.Handler = func(ctx context.Context, m messaging.Message) error {
			attempts <- ctx
			for i := range 100 {
				_ = messaging.SetProgress(ctx, fmt.Sprint(m.Attempt, ":", i))
			}
			if m.Attempt == 1 {
				return messaging.SetProgress(ctx, strings.Repeat("x", 1025))
			}
			defer time.Sleep(20 * time.Second)
			return messaging.SetProgress(<-attempts, "stale")
		}
		b.start()
		time.Sleep(time.Minute)
		b.end()
		if len(got) != 1 || got[0] != "the progress has 1025 bytes; the limit is 1024 2:99" {
			t.Errorf("reports: %q", got)
		}
	})
}

// cancellingSource reports each renewed message whose ID begins with C as cancelled.
type cancellingSource struct{ messaging.Source }

func (s cancellingSource) Renew(ctx context.Context, ds ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	lost, err := s.Source.Renew(ctx, ds...)
	for _, d := range ds {
		if strings.HasPrefix(d.ID, "C") {
			d.Cancelled = true
			lost, err = append(lost, d), errors.Join(err, s.Ack(ctx, d))
		}
	}
	return lost, err
}

type cancellingBroker struct{ messaging.Broker }

func (b cancellingBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := b.Broker.Subscribe(ctx, s)
	return cancellingSource{source}, err
}

func TestCancelledHandlersThatHangAttractNoMessages(t *testing.T) {
	for _, row := range []struct {
		second   string
		prefetch int
	}{{"C2", 2}, {"C2", 8}, {"slow", 2}} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, sleeps("C1", "1h"), sleeps(row.second, "1h"), sleeps("a", "0s"), sleeps("b", "0s"), sleeps("c", "0s"))
			b.Broker, b.Concurrency, b.Prefetch = cancellingBroker{b.broker}, 2, row.prefetch
			b.run(sleep)
			time.Sleep(5 * time.Minute)
			if free := receiveAll(t, b); free != 3 {
				t.Errorf("%+v: another member has received %d messages", row, free)
			}
			must.OK(t, b.broker.Publish(t.Context(), messaging.Message{Topic: "orders", ID: "later", Value: []byte("0s")}))
			time.Sleep(3 * time.Hour)
			b.end()
			if !slices.Contains(b.seen, "later 1") {
				t.Errorf("%+v: the consumer has not resumed: %v", row, b.seen)
			}
		})
	}
}

// ackTimingBroker is a cancellingBroker that sends the time of each acknowledgment of its consumer.
type ackTimingBroker struct {
	cancellingBroker
	acked chan time.Time
}

func (b ackTimingBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := b.cancellingBroker.Subscribe(ctx, s)
	return ackTimingSource{source, b.acked}, err
}

type ackTimingSource struct {
	messaging.Source
	acked chan time.Time
}

func (s ackTimingSource) Ack(context.Context, ...*messaging.Delivery) error {
	s.acked <- time.Now()
	return nil
}

func TestCancelledMessageIsAcknowledgedWhenItsHandlerReturns(t *testing.T) {
	for _, timeout := range []time.Duration{0, 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, messaging.Message{ID: "C1"})
			acked := make(chan time.Time, 2)
			b.Broker = ackTimingBroker{cancellingBroker{b.broker}, acked}
			b.Timeout = timeout
			b.Handler = func(ctx context.Context, _ messaging.Message) error {
				time.Sleep(time.Minute)
				return context.Cause(ctx)
			}

			began := time.Now()
			b.start()
			if after := (<-acked).Sub(began); after != time.Minute {
				t.Errorf("with the timeout %v, the acknowledgment comes after %v, want 1m", timeout, after)
			}
			time.Sleep(time.Minute)
			b.end()
		})
	}
}
