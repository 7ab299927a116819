package eventstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// Check returns a permanent error that wraps errors.ErrUnsupported if the topic is sharded or has
// UNIQUEBY, or if the Broker creates sharded topics. Append would fail with the same error.
func (s *Store) Check(ctx context.Context) error {
	if s.Broker.Shards != 0 {
		return s.shardedError()
	}
	return s.checkTopic(ctx, s.Topic)
}

// checkTopic returns an error if the script cannot write to a topic. It skips the checks that the
// user or the server does not support.
func (s *Store) checkTopic(ctx context.Context, topic string) error {
	shards, err := s.Broker.ShardsOf(ctx, topic)
	if err != nil {
		return err
	}
	if shards != 0 {
		return s.shardedError()
	}
	reply, err := s.Broker.Client().Do(ctx, "XQ.INFO", topic).Result()
	if errcode.Is(err, errcode.NoSuchKey, errcode.NoPerm) || errcode.IsUnknown(err) || errcode.IsBelowLevel(err) {
		return nil
	}
	if err != nil {
		return s.Broker.Failure(err)
	}
	if _, unique := queueopts.Get(xqreply.InfoOf(reply).Settings, "UNIQUEBY"); unique {
		return uniqueError(topic)
	}
	return nil
}

func (s *Store) shardedError() error {
	return messaging.Permanent(fmt.Errorf("%w: the event store %q needs a plain stream: use a topic that is not sharded, and a Broker without Shards",
		errors.ErrUnsupported, s.Topic))
}

func uniqueError(topic string) error {
	return messaging.Permanent(fmt.Errorf("%w: topic %q has UNIQUEBY, which would drop events: remove it with XQ.ALTER and UNSET",
		errors.ErrUnsupported, topic))
}
