package eventstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/messaging"
)

// Check returns a permanent error that wraps errors.ErrUnsupported if the topic is sharded, or if the Broker creates sharded topics.
// Append would fail with the same error.
func (s *Store) Check(ctx context.Context) error {
	if s.Broker.Shards != 0 {
		return s.shardedError()
	}
	shards, err := s.Broker.ShardsOf(ctx, s.Topic)
	if shards != 0 {
		return s.shardedError()
	}
	return err
}

func (s *Store) shardedError() error {
	return messaging.Permanent(fmt.Errorf("%w: the event store %q needs a plain stream: use a topic that is not sharded, and a Broker without Shards",
		errors.ErrUnsupported, s.Topic))
}
