package millrace

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// Redrive implements messaging.Redriver. The server itself returns the messages to the group, from the
// default dead-letter topic and from the group's.
// If the topic's retention has no space for all, the rest remain dead letters, and the error is FULL.
func (b *Broker) Redrive(ctx context.Context, topic, group string) (moved int, err error) {
	has, err := b.capabilities(ctx)
	if err != nil {
		return 0, err
	}
	dead := (&member{}).deadLetterTopic(topic)
	if !has.millrace {
		return messaging.RedriveFrom(ctx, b, dead, topic, group)
	}
	moved, err = b.redriveFrom(ctx, dead, topic, group)
	if err != nil {
		return moved, err
	}
	settings, err := b.groupSettings(ctx, topic, group)
	if values, has := queueopts.Get(settings, "DEADLETTER"); has && values[1] != dead {
		more, err := b.redriveFrom(ctx, values[1], topic, group)
		return moved + more, err
	}
	return moved, err
}

func (b *Broker) redriveFrom(ctx context.Context, dead, topic, group string) (moved int, err error) {
	newest, err := b.client.XRevRangeN(ctx, dead, "+", "-", 1).Result()
	if err != nil || len(newest) == 0 {
		return 0, b.Failure(err)
	}
	for start := "-"; start != ""; { // stop at the current newest ID: "+" would include messages that fail again meanwhile
		n, next, err := xqreply.RedriveOf(b.client.Do(ctx, "XQ.REDRIVE", dead, topic, group, start, newest[0].ID))
		if err != nil {
			return moved, b.Failure(fmt.Errorf("redrive from %s stopped after %d messages: %w", dead, moved, err))
		}
		moved += int(n)
		start = next
	}
	return moved, nil
}

// Republish implements messaging.Republisher. It fails with FULL if MAXLEN or MAXBYTES would delete
// an unfinished message. On Redis, Republish is like Publish.
// It rejects a topic with UNIQUEBY or COMPACTBY.
func (b *Broker) Republish(ctx context.Context, m messaging.Message) error {
	has, err := b.capabilities(ctx)
	if err != nil {
		return err
	}
	if !has.millrace {
		return b.Publish(ctx, m)
	}
	ctx = marks.WithRelay(ctx, marks.Relay{})
	l, err := b.configureTopic(ctx, has, m.Topic)
	if err != nil {
		return err
	}
	if err := b.checkUnkeyed(ctx, m.Topic); err != nil {
		return err
	}
	err = b.client.Do(ctx, addMessage(&m, l.fields(&m), "NOMKSTREAM", "NOEVICT")...).Err()
	if errors.Is(err, redis.Nil) { // the topic is missing
		return b.Publish(ctx, m)
	}
	return b.Failure(err)
}

// checkUnkeyed returns an error if a topic has UNIQUEBY or COMPACTBY. A copy for one group would then
// absorb the jobs of the others, or replace a later message. A user who may not ask gets no error.
func (b *Broker) checkUnkeyed(ctx context.Context, topic string) error {
	settings, err := b.streamSettings(ctx, topic)
	for _, option := range []string{"UNIQUEBY", "COMPACTBY"} {
		if hasAny(settings, option) {
			return fmt.Errorf("%w: topic %q has %s, so only the server can redrive to it: use Redrive and the default dead-letter topic",
				errors.ErrUnsupported, topic, option)
		}
	}
	return err
}
