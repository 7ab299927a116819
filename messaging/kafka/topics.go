package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/messaging"
)

// prepare creates the dead-letter topics and, with FromNow, commits the group's start offsets. It returns the start offset for
// partitions without a committed offset.
func (b *Broker) prepare(ctx context.Context, s *messaging.Subscription) (from kgo.Offset, err error) {
	from = kgo.NewOffset().AtStart()
	if err := b.createDeadLetterTopics(ctx, s); err != nil || !s.FromNow {
		return from, err
	}
	err = b.commitEndOffsets(ctx, s)
	if errors.Is(err, kerr.UnknownMemberID) { // other members are running, and have not committed an offset yet
		return kgo.NewOffset().AtEnd(), nil
	}
	return from, failure(err)
}

// createDeadLetterTopics creates the missing dead-letter topics. A message that can't become a dead letter would block all later ones
// in its partition.
func (b *Broker) createDeadLetterTopics(ctx context.Context, s *messaging.Subscription) error {
	admin := kadm.NewClient(b.client)
	var names []string
	for _, topic := range s.Topics {
		names = append(names, s.Letters(topic))
	}
	topics, err := admin.ListTopics(ctx, names...)
	if err != nil {
		return failure(err)
	}
	for name, t := range topics {
		err := t.Err
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			_, err = admin.CreateTopic(ctx, -1, -1, nil, name) // with the cluster's defaults
		}
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) && !errors.Is(err, kerr.LeaderNotAvailable) { // LeaderNotAvailable: the topic is new
			return failure(fmt.Errorf("create dead-letter topic %s: %w", name, err))
		}
	}
	return nil
}

// commitEndOffsets commits the end offsets of each topic for which the group has no offsets. Otherwise the group would start at the
// end again after each restart until its first message is done, and miss the messages in between.
func (b *Broker) commitEndOffsets(ctx context.Context, s *messaging.Subscription) error {
	admin := kadm.NewClient(b.client)
	// Read the end offsets before the committed offsets. If another member commits in between, committing these end offsets then skips
	// no message that was published since.
	ends, err := admin.ListEndOffsets(ctx, s.Topics...)
	if err != nil {
		return err
	}
	committed, err := admin.FetchOffsets(ctx, s.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	begin := kadm.Offsets{}
	for topic, partitions := range ends {
		for number, end := range partitions {
			switch {
			case number < 0 || len(committed[topic]) > 0: // skip a topic that does not exist yet, or that has offsets: its new partitions are read from the start
			case end.Err != nil:
				return end.Err
			default:
				begin.AddOffset(topic, number, end.Offset, end.LeaderEpoch)
			}
		}
	}
	return admin.CommitAllOffsets(ctx, s.Group, begin)
}
