package eventstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/messaging"
)

// Aggregate loads and updates states of type S, which are built by applying the events of an aggregate.
type Aggregate[S any] struct {
	Store *Store
	// Apply applies an event to the state, which starts as the zero S. It must be deterministic: it must not read a clock or call a
	// service.
	Apply func(s *S, e messaging.Event) error
	// Snapshots, if not empty, is the name under which the state is stored every 100 events, so that Load reads only the later events.
	// Each Apply function needs its own name, and a new name whenever it or S changes. If empty, Load always reads all events.
	Snapshots string
}

// Load returns the state and the version of an aggregate: the zero S and 0 if it has no events.
func (a Aggregate[S]) Load(ctx context.Context, id string) (state S, version int64, err error) {
	from := a.loadSnapshot(ctx, id)
	to, err := a.replay(ctx, id, from)
	if errors.Is(err, errStaleSnapshot) {
		from = snapshot[S]{}
		to, err = a.replay(ctx, id, from)
	}
	if err != nil {
		return state, 0, err
	}
	if a.Snapshots != "" && to.Version-from.Version >= snapshotEvery {
		a.saveSnapshot(ctx, id, to)
	}
	return to.State, to.Version, nil
}

// Update loads an aggregate and appends the events that decide returns. After a conflict it retries both steps with the new state. If
// decide returns no events or an error, nothing is appended, and Update returns that error.
func (a Aggregate[S]) Update(ctx context.Context, id string, decide func(state S) ([]messaging.Event, error)) error {
	for {
		state, version, err := a.Load(ctx, id)
		if err != nil {
			return err
		}
		events, err := decide(state)
		if err != nil {
			return err
		}
		_, err = a.Store.Append(ctx, id, version, events...)
		if !errors.Is(err, ErrConflict) {
			return err
		}
	}
}

// errStaleSnapshot means that a snapshot does not match the aggregate's events.
var errStaleSnapshot = errors.New("the snapshot does not match the events")

// replay applies the events after a snapshot. It first checks that the snapshot's last event is still in the stream: the aggregate may
// have been deleted, or a Redis may have lost its latest events, and other events may have been appended since.
func (a Aggregate[S]) replay(ctx context.Context, id string, s snapshot[S]) (snapshot[S], error) {
	fits := s.Version == 0
	for e, err := range a.Store.Events(ctx, id, max(s.Version-1, 0)) {
		if err != nil {
			return s, err
		}
		if !fits {
			fits = e.ID == s.Event && e.Time.UnixNano() == s.Time
			if !fits {
				break
			}
			continue
		}
		s.Version, s.Event, s.Time = s.Version+1, e.ID, e.Time.UnixNano()
		if err := a.Apply(&s.State, e); err != nil {
			return s, fmt.Errorf("apply event %d of %s, %s: %w", s.Version, id, e.Type, err)
		}
	}
	if !fits {
		return s, errStaleSnapshot
	}
	return s, nil
}
