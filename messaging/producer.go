package messaging

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Producer publishes messages. All methods may be called from several goroutines.
type Producer struct {
	Broker  Broker
	Source  string        // of events without a source, such as "/shop"
	Timeout time.Duration // used if ctx has no deadline; 0: 30 s
}

const usualTimeout = 30 * time.Second

// How long Try waits between two calls.
const (
	firstPause = 20 * time.Millisecond
	maxPause   = 2 * time.Second
)

// Publish returns nil once the broker has acknowledged each message. Until then it tries again, under the same IDs. It writes
// the IDs into msgs: after ErrUnconfirmed, publishing the same slice again adds no message twice.
func (p *Producer) Publish(ctx context.Context, msgs ...Message) error {
	if len(msgs) == 0 {
		return nil
	}
	for i := range msgs {
		if msgs[i].Topic == "" {
			return Permanent(errors.New("a message without a topic"))
		}
		if msgs[i].ID == "" {
			msgs[i].ID = rand.Text()
		}
		if msgs[i].Time.IsZero() {
			msgs[i].Time = time.Now()
		}
	}
	err := Try(ctx, p.Timeout, func(ctx context.Context) error { return p.Broker.Publish(ctx, msgs...) })
	if err != nil && Classify(err) != Hopeless {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return err
}

// PublishEach publishes messages together, and calls done with the outcome of each. When another try would not help them together, one
// message may be the cause, so each goes alone then. Those that the system has stored already come under the same IDs. The error joins
// the failures.
func (p *Producer) PublishEach(ctx context.Context, msgs []Message, done func(i int, err error)) (failed error) {
	err := p.Publish(ctx, msgs...)
	alone := err != nil && Classify(err) == Hopeless && len(msgs) > 1
	if !alone {
		failed = err
	}
	for i := range msgs {
		if alone {
			err = p.Publish(ctx, msgs[i])
			failed = errors.Join(failed, err)
		}
		done(i, err)
	}
	return failed
}

// Try calls f until it succeeds, or Classify says Hopeless for its error. If ctx ends first, the error wraps its cause and the
// last error of f. timeout is used if ctx has no deadline; 0: 30 s.
func Try(ctx context.Context, timeout time.Duration, f func(ctx context.Context) error) error {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(timeout, usualTimeout))
		defer cancel()
	}
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := f(ctx)
		if err == nil || Classify(err) == Hopeless {
			return err
		}
		select {
		case <-ctx.Done():
			if errors.Is(err, context.Cause(ctx)) {
				return err
			}
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(pause):
		}
	}
}

// PublishJSON publishes the JSON of v.
func (p *Producer) PublishJSON(ctx context.Context, topic, key string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return Permanent(err)
	}
	return p.Publish(ctx, Message{Topic: topic, Key: key, Value: data})
}

// PublishEvent publishes an event with the JSON of data, or with e.Data if data is nil.
func (p *Producer) PublishEvent(ctx context.Context, topic string, e Event, data any) error {
	if data != nil {
		var err error
		if e.Data, err = json.Marshal(data); err != nil {
			return Permanent(err)
		}
	}
	if e.Source == "" {
		e.Source = p.Source
	}
	if e.ID == "" {
		e.ID = rand.Text()
	}
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	if err := e.check(); err != nil {
		return Permanent(err)
	}
	return p.Publish(ctx, e.Message(topic))
}
