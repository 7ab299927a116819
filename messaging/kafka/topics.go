package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"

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
			err = createDeadLetterTopic(ctx, admin, name, s.Topics)
		}
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) && !errors.Is(err, kerr.LeaderNotAvailable) { // LeaderNotAvailable: the topic is new
			return failure(fmt.Errorf("create dead-letter topic %s: %w", name, err))
		}
	}
	return nil
}

const (
	configMaxBytes = "max.message.bytes"
	// letterHeadroom is the space for the headers that a dead letter adds.
	letterHeadroom = 64 << 10
)

// createDeadLetterTopic creates a topic that accepts what the source topics do. If the user may not read their settings, or a policy
// forbids them, the topic gets the cluster's defaults.
func createDeadLetterTopic(ctx context.Context, admin *kadm.Client, name string, sources []string) error {
	configs := map[string]*string{"cleanup.policy": new("delete")} // compaction would reject records without a key, and delete others
	if limit := maxMessageBytes(ctx, admin, sources...); limit > 0 {
		configs[configMaxBytes] = new(strconv.Itoa(min(limit, maxRecord) + letterHeadroom))
	}
	_, err := admin.CreateTopic(ctx, -1, -1, configs, name)
	if isAny(err, kerr.PolicyViolation, kerr.InvalidConfig) {
		_, err = admin.CreateTopic(ctx, -1, -1, nil, name)
	}
	return err
}

// maxMessageBytes returns the largest size limit of some topics, or 0 if none is known.
func maxMessageBytes(ctx context.Context, admin *kadm.Client, topics ...string) (limit int) {
	described, _ := admin.DescribeTopicConfigs(ctx, topics...)
	for _, topic := range described {
		for _, c := range topic.Configs {
			if c.Key == configMaxBytes {
				n, _ := strconv.Atoi(c.MaybeValue())
				limit = max(limit, n)
			}
		}
	}
	return limit
}

// makeSpaceFor raises the size limit of a dead-letter topic that has rejected a message. The topic may be older than the limit of its
// source, or the original may have been compressed better.
func (b *Broker) makeSpaceFor(ctx context.Context, deadLetter *messaging.Message) error {
	admin, size := kadm.NewClient(b.client), sizeOf(record(deadLetter))+letterHeadroom
	if maxMessageBytes(ctx, admin, deadLetter.Topic) >= size {
		return nil
	}
	raise := kadm.AlterConfig{Op: kadm.SetConfig, Name: configMaxBytes, Value: new(strconv.Itoa(size))}
	altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{raise}, deadLetter.Topic)
	if err == nil && len(altered) > 0 {
		err = altered[0].Err
	}
	if err != nil {
		return failure(fmt.Errorf("raise %s of %s to %d: %w", configMaxBytes, deadLetter.Topic, size, err))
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
