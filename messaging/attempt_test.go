package messaging_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/millrace-io/millrace/messaging"
)

// hidingError omits its cause from its text.
type hidingError struct{ cause error }

func (hidingError) Error() string   { return "boom" }
func (e hidingError) Unwrap() error { return e.cause }

type textError struct{ text string }

func (e *textError) Error() string { return e.text }

func TestDeadLetterExplainsTheFailure(t *testing.T) {
	root := errors.New("root cause")
	for want, handler := range map[string]func(context.Context) error{
		"boom\ncaused by: root cause": func(context.Context) error { return hidingError{root} },
		"x\ncaused by: root cause":    func(context.Context) error { return fmt.Errorf("%s: %w", strings.Repeat("x", 9000), root) },
		"<nil>":                       func(context.Context) error { return (*textError)(nil) },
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
