package eventstore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Store holds the aggregates of a topic. It is safe for concurrent use.
type Store struct {
	Broker *millrace.Broker
	Topic  string
	// Partitions, if not 0, spreads the aggregates over this many topics, which a server can place in
	// different partitions of its own. Topic then only names the store; see Topics. The number is
	// stored at the first Append or Check, and cannot be changed: with another, methods return ErrLayout.
	Partitions int
}

// ErrConflict is returned by Append if the aggregate does not have the expected version.
var ErrConflict = errors.New("version conflict: the aggregate is not at the expected version")

// extension is the CloudEvents attribute that holds the version of an event.
const extension = "version"

// Version returns the aggregate's version after event e, which comes from a Store or its topic. It returns 0 for other events.
func Version(e messaging.Event) int64 {
	n, err := strconv.ParseInt(e.Extensions[extension], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (s *Store) stream(id string) string { return millrace.Tagged(s.TopicOf(id)) + ".events." + id }

// entryID returns the stream entry ID for an event version.
func entryID(version int64) string { return strconv.FormatInt(version, 10) + "-0" }

// page is how many events are read at a time.
const page = 100

// Events iterates over the events of an aggregate after a version; 0 selects all events. An unknown aggregate has none. The iteration
// ends after an error.
func (s *Store) Events(ctx context.Context, id string, after int64) iter.Seq2[messaging.Event, error] {
	return func(yield func(messaging.Event, error) bool) {
		for version := after; ; {
			entries, err := s.read(ctx, id, version)
			if err != nil {
				yield(messaging.Event{}, fmt.Errorf("read the events of %s: %w", id, err))
				return
			}
			for i := range entries {
				version++
				e, err := s.event(id, version, &entries[i])
				if !yield(e, err) || err != nil {
					return
				}
			}
			if len(entries) < page {
				return
			}
		}
	}
}

// Expire deletes an aggregate after the given duration, or at once if that is 0. Its events stay in the topic. Append then starts at
// version 0 again.
func (s *Store) Expire(ctx context.Context, id string, after time.Duration) error {
	if err := s.validate(); err != nil {
		return err
	}
	return messaging.Try(ctx, 0, func(ctx context.Context) error {
		if err := s.checkLayout(ctx, s.TopicOf(id)); err != nil {
			return err
		}
		err := s.Broker.Transaction(ctx, s.stream(id), func(p redis.Pipeliner) {
			p.PExpire(ctx, s.stream(id), after)
			p.PExpire(ctx, s.snapshots(id), after)
		})
		return s.Broker.Failure(err)
	})
}

// read returns a page of events. With the wrong layout, every aggregate would seem to have none, so
// an empty page is returned only if the layout is right.
func (s *Store) read(ctx context.Context, id string, after int64) (entries []redis.XMessage, err error) {
	if err := s.validate(); err != nil {
		return nil, err
	}
	err = messaging.Try(ctx, 0, func(ctx context.Context) error {
		p := s.Broker.Client().Pipeline()
		events := p.XRangeN(ctx, s.stream(id), entryID(after+1), "+", page)
		length := p.XLen(ctx, s.TopicOf(id))
		_, err = p.Exec(ctx)
		if err != nil && length.Err() == nil { // verifyLayout handles the errors of XLEN
			return s.Broker.Failure(err)
		}
		entries, err = events.Result()
		if err != nil || len(entries) > 0 {
			return s.Broker.Failure(err)
		}
		return s.verifyLayout(ctx, length)
	})
	return entries, err
}

func (s *Store) event(id string, version int64, entry *redis.XMessage) (messaging.Event, error) {
	if entry.ID != entryID(version) {
		return messaging.Event{}, messaging.Permanent(fmt.Errorf("event %d of %s is missing: the next one is %s", version, id, entry.ID))
	}
	e, err := millrace.Message(s.TopicOf(id), entry).Event()
	if err != nil {
		return messaging.Event{}, messaging.Permanent(fmt.Errorf("event %d of %s: %w", version, id, err))
	}
	return e, nil
}
