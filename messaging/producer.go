package messaging

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"
)

// Producer publishes messages. It is safe for concurrent use.
type Producer struct {
	Broker  Broker
	Source  string        // default source of events, such as "/shop"
	Timeout time.Duration // used if ctx has no deadline; default 30 s
}

const defaultTimeout = 30 * time.Second

// The range of Try's backoff.
const (
	firstPause = 20 * time.Millisecond
	maxPause   = 2 * time.Second
)

// Publish returns nil once the broker has acknowledged every message. Until then it retries with the same IDs. It writes the IDs into
// msgs, so publishing the same slice again after ErrUnconfirmed adds no duplicates within the
// broker's deduplication window. If some messages are confirmed, the error wraps a PartialError.
//
// It retries until the deadline of ctx, or else for Timeout. If the broker reports a lost reply
// with an UncertainError, as Millrace's does, Publish stops before the deduplication window ends,
// because a later retry could add a duplicate, and returns ErrUnconfirmed.
func (p *Producer) Publish(ctx context.Context, msgs ...Message) error {
	if len(msgs) == 0 {
		return nil
	}
	for i := range msgs {
		if msgs[i].Topic == "" {
			return Permanent(errors.New("the message has no topic"))
		}
		if msgs[i].ID == "" {
			msgs[i].ID = rand.Text()
		}
		if msgs[i].Time.IsZero() {
			msgs[i].Time = time.Now()
		}
	}
	var stored []bool
	err := Try(ctx, p.Timeout, func(ctx context.Context) (err error) {
		stored, err = p.publishRest(ctx, msgs, stored)
		return err
	})
	if err != nil && stored != nil {
		err = &PartialError{Broker: p.Broker, Stored: stored, Err: err}
	}
	if err != nil && Classify(err) != Hopeless {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return err
}

// publishRest makes one attempt for the messages that are not stored, and returns which are stored
// now, or nil if none is. Resending all would add duplicates once the broker has forgotten the IDs.
func (p *Producer) publishRest(ctx context.Context, msgs []Message, stored []bool) ([]bool, error) {
	if stored == nil {
		err := p.Broker.Publish(ctx, msgs...)
		return p.stored(err, len(msgs)), err
	}
	var rest []Message
	var indexes []int
	for i := range msgs {
		if !stored[i] {
			rest, indexes = append(rest, msgs[i]), append(indexes, i)
		}
	}
	err := p.Broker.Publish(ctx, rest...)
	for i, is := range p.stored(err, len(rest)) {
		stored[indexes[i]] = is
	}
	return stored, err
}

// stored returns which of n messages are confirmed despite err, or nil if none is.
func (p *Producer) stored(err error, n int) []bool {
	var partial *PartialError
	if err != nil && errors.As(err, &partial) && partial.Broker == p.Broker && len(partial.Stored) == n {
		return partial.Stored
	}
	return nil
}

// PublishEach publishes messages as a batch, and calls done with the outcome of each. If the batch fails permanently, a single message
// may be the cause, so each is then published individually. Unconfirmed messages are resent with the same IDs.
// The returned error joins all failures.
func (p *Producer) PublishEach(ctx context.Context, msgs []Message, done func(i int, err error)) (failed error) {
	err := p.Publish(ctx, msgs...)
	alone := err != nil && Classify(err) == Hopeless && len(msgs) > 1
	if !alone {
		failed = err
	}
	stored := p.stored(err, len(msgs))
	for i := range msgs {
		if stored != nil && stored[i] {
			done(i, nil)
			continue
		}
		if alone {
			err = p.Publish(ctx, msgs[i])
			failed = errors.Join(failed, err)
		}
		done(i, err)
	}
	return failed
}

var errWindow = errors.New("the outage was too long for the deduplication window, which for a delayed job is its delay")

// Try calls f until it succeeds or returns an error that Classify reports as Hopeless. If ctx is done first, the error wraps both the
// cause of ctx and the last error of f. timeout is used if ctx has no deadline; 0 means 30 s.
// After an UncertainError, it gives up before a retry could add a duplicate, and a
// later permanent error also wraps ErrUnconfirmed.
func Try(ctx context.Context, timeout time.Duration, f func(ctx context.Context) error) error {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(timeout, defaultTimeout))
		defer cancel()
	}
	limited := false
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		sent := time.Now()
		err := f(ctx)
		rejected := Classify(err) == Hopeless
		if rejected && limited {
			return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
		}
		if err == nil || rejected {
			return err
		}
		if uncertain, is := errors.AsType[*UncertainError](err); is && !limited {
			// The last fifth is for the retry to be applied.
			within, cancel := context.WithDeadlineCause(ctx, sent.Add(uncertain.Window/5*4), errWindow)
			defer cancel()
			ctx, limited = within, true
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

// PublishJSON publishes v, encoded by EncodeJSONStrict.
func (p *Producer) PublishJSON(ctx context.Context, topic, key string, v any) error {
	data, err := EncodeJSONStrict(v)
	if err != nil {
		return Permanent(err)
	}
	return p.Publish(ctx, Message{Topic: topic, Key: key, Value: data})
}

// PublishEvent publishes an event whose data is data encoded by EncodeJSONStrict, or e.Data if data is nil.
func (p *Producer) PublishEvent(ctx context.Context, topic string, e Event, data any) error {
	if data != nil {
		var err error
		if e.Data, err = EncodeJSONStrict(data); err != nil {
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
