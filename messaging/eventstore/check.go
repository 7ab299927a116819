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

// Check returns the permanent error with which Append would reject the store. It wraps ErrLayout if
// the store was created with other Partitions, and errors.ErrUnsupported if a topic is sharded or has
// UNIQUEBY, or if the Broker creates sharded topics. Check does not retry.
//
// If a partitioned store does not exist, Check stores its layout, so that no later program can choose
// one with other Topics.
func (s *Store) Check(ctx context.Context) error {
	if err := s.checkFields(); err != nil {
		return err
	}
	if err := s.openLayout(ctx); err != nil {
		return err
	}
	for _, topic := range s.Topics() {
		if err := s.checkTopic(ctx, topic); err != nil {
			return err
		}
	}
	return nil
}

// checkFields returns an error if no server would accept an append.
func (s *Store) checkFields() error {
	if s.Broker.Shards != 0 {
		return s.shardedError()
	}
	return s.validate()
}

func (s *Store) openLayout(ctx context.Context) error {
	if s.partitioned() {
		return s.claimLayout(ctx)
	}
	return s.checkLayout(ctx, s.Topic)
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
	if errcode.Is(err, errcode.NoSuchKey, errcode.NoPerm) || errcode.IsUnknown(err) {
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
	return messaging.Permanent(fmt.Errorf("%w: the event store %q needs a plain stream: use a topic that is not sharded, and a Broker without Shards; to scale, set Partitions",
		errors.ErrUnsupported, s.Topic))
}

func uniqueError(topic string) error {
	return messaging.Permanent(fmt.Errorf("%w: topic %q has UNIQUEBY, which would drop events: remove it with XQ.ALTER and UNSET",
		errors.ErrUnsupported, topic))
}
