package eventstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Append adds events to an aggregate if it has the expected version, which is 0 before the first event. It returns the new version, or
// ErrConflict if other events were added meanwhile. It retries until the server replies. After ErrUnconfirmed the events may or may
// not be stored.
//
// While the events do not fit within the topic's REFUSE or REFUSEBYTES, Append stores none of them,
// and retries. It rejects a topic with UNIQUEBY with an error that wraps errors.ErrUnsupported.
//
// Append modifies events in place: an empty ID, Source, Subject or Time is set to a random ID, the store's Topic, the aggregate's ID or the
// current time, respectively. It is therefore safe to append the same slice again after ErrUnconfirmed. The extension "version" is
// reserved.
func (s *Store) Append(ctx context.Context, id string, expected int64, events ...messaging.Event) (version int64, err error) {
	return s.append(ctx, id, expected, wholeLimits, events)
}

// Begin is like Append for a new aggregate, but uses only half of the topic's REFUSE and REFUSEBYTES.
// Use it if a consumer of the topic appends the later events: in a topic that new aggregates have
// filled, it could neither append nor acknowledge.
func (s *Store) Begin(ctx context.Context, id string, events ...messaging.Event) (version int64, err error) {
	return s.append(ctx, id, 0, halfOfLimits, events)
}

func (s *Store) append(ctx context.Context, id string, expected int64, divisor int, events []messaging.Event) (version int64, err error) {
	if id == "" || expected < 0 {
		return 0, messaging.Permanent(fmt.Errorf("append to aggregate %q after version %d: the ID must not be empty, and the version must not be negative",
			id, expected))
	}
	if err := s.checkFields(); err != nil {
		return 0, err
	}
	if len(events) == 0 {
		return expected, nil
	}
	version = expected + int64(len(events))
	msgs := make([]messaging.Message, len(events))
	for i := range events {
		n := expected + int64(i) + 1
		if msgs[i], err = s.complete(id, n, &events[i]); err != nil {
			return 0, messaging.Permanent(fmt.Errorf("append event %d to %s: %w", n, id, err))
		}
	}
	args, err := scriptArgs(expected, divisor, msgs)
	if err != nil {
		return 0, messaging.Permanent(fmt.Errorf("append to %s: %w", id, err))
	}
	var found []redis.XMessage
	added := false
	err = messaging.Try(ctx, 0, func(ctx context.Context) error {
		added, found, err = s.attempt(ctx, id, args)
		return err
	})
	switch {
	case errcode.Is(err, errcode.TopicInScript):
		return 0, s.shardedError()
	case errcode.Is(err, codeUnique):
		return 0, uniqueError(s.TopicOf(id))
	case err != nil && messaging.Classify(err) == messaging.Hopeless:
		return 0, fmt.Errorf("append to %s: %w", id, err)
	case err != nil:
		return 0, fmt.Errorf("append to %s: %w: %w", id, messaging.ErrUnconfirmed, err)
	case !added && !s.same(msgs, found):
		return 0, fmt.Errorf("append to %s after version %d: %w", id, expected, ErrConflict)
	}
	return version, nil
}

// attempt runs the script, and reports whether it added the events. If not, it returns the events
// that have their versions.
func (s *Store) attempt(ctx context.Context, id string, args []any) (added bool, found []redis.XMessage, err error) {
	mode := acceptEmpty
	if s.partitioned() {
		mode = rejectEmpty // see verifyLayout
	}
	found, err = s.run(ctx, id, mode, args)
	if errcode.Is(err, codeEmpty) {
		if err := s.claimLayout(ctx); err != nil {
			return false, nil, err
		}
		found, err = s.run(ctx, id, acceptEmpty, args)
	}
	if errors.Is(err, redis.Nil) {
		return true, nil, nil
	}
	if errcode.Is(err, errcode.WrongType) {
		if err := s.checkLayout(ctx, s.TopicOf(id)); err != nil {
			return false, nil, err
		}
	}
	return false, found, s.Broker.Failure(err)
}

// complete fills in the defaults of an event, and returns its message.
func (s *Store) complete(id string, version int64, e *messaging.Event) (messaging.Message, error) {
	if e.ID == "" {
		e.ID = rand.Text()
	}
	if e.Source == "" {
		e.Source = s.Topic
	}
	if e.Subject == "" {
		e.Subject = id
	}
	if e.Subject != id { // the subject is the message key, which preserves the order in the topic
		return messaging.Message{}, fmt.Errorf("subject %q differs from the aggregate ID", e.Subject)
	}
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	m := e.Message(s.Topic)
	m.Headers["ce-"+extension] = strconv.FormatInt(version, 10)
	_, err := m.Event()
	return m, err
}

// same reports whether the entries match msgs, which means that an earlier attempt added them. Comparing IDs is not enough: a program
// that chooses its IDs may reuse one.
func (s *Store) same(msgs []messaging.Message, entries []redis.XMessage) bool {
	return slices.EqualFunc(msgs, entries, func(m messaging.Message, entry redis.XMessage) bool {
		stored := millrace.Message(s.Topic, &entry)
		return stored.ID == m.ID && bytes.Equal(stored.Value, m.Value) && maps.Equal(stored.Headers, m.Headers)
	})
}
