package millrace

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// This file applies the Broker's deprecated fields to the topics that it publishes to.

// applyFields sends the fields to a message's topic, unless Configure has exempted that.
func (b *Broker) applyFields(ctx context.Context, has *capabilities, m *messaging.Message, l layout) error {
	b.mu.Lock()
	_, exempt := b.exempt[m.Topic]
	b.mu.Unlock()
	if exempt {
		return nil
	}
	s := TopicSettings{MaxLen: b.MaxLen, MaxAge: b.MaxAge, MaxBytes: b.MaxBytes, Refuse: b.Refuse, RefuseBytes: b.RefuseBytes}
	if _, isDeadLetter := m.Headers["dead-group"]; !isDeadLetter { // a dead-letter topic must keep every message
		s.UniqueBy, s.CompactBy, s.Tombstone, s.CompactAfter = b.UniqueBy, b.CompactBy, b.Tombstone, b.CompactAfter
	}
	if err := b.setRetention(ctx, has, m.Topic, l, &s); err != nil {
		return err
	}
	return b.setKeys(ctx, has, m.Topic, &s)
}

// setRetention replaces the limits of a topic. One that another program has made compacted keeps its
// own, and gets only the limits that delete nothing.
func (b *Broker) setRetention(ctx context.Context, has *capabilities, topic string, l layout, s *TopicSettings) error {
	limits, refusals := s.limitWords(), s.refuseWords(l)
	if !has.queues || len(limits)+len(refusals) == 0 {
		return nil
	}
	compacted, err := b.isCompacted(ctx, has, topic)
	if err != nil {
		return err
	}
	if !compacted || s.CompactBy != "" {
		return b.Failure(b.client.Do(ctx, slices.Concat([]any{"XQ.SET", topic}, limits, refusals)...).Err())
	}
	if limits != nil {
		b.warnOnce("the broker's MaxLen, MaxAge and MaxBytes are skipped for a compacted topic; use Broker.Configure for each topic", topic)
	}
	if refusals == nil {
		return nil
	}
	return b.Failure(b.client.Do(ctx, append([]any{"XQ.ALTER", topic}, refusals...)...).Err())
}

// setKeys sends UniqueBy or the settings of compaction, and keeps the topic's others.
func (b *Broker) setKeys(ctx context.Context, has *capabilities, topic string, s *TopicSettings) error {
	options := s.keyWords()
	switch {
	case options == nil:
		return nil
	case !has.keys:
		return b.Failure(errNoKeys) // the level may still rise
	}
	err := b.client.Do(ctx, append([]any{"XQ.ALTER", topic}, options...)...).Err()
	if errcode.Is(err, errcode.NoSuchKey) {
		err = b.client.Do(ctx, append([]any{"XQ.SET", topic}, options...)...).Err()
	}
	if err != nil {
		return b.Failure(err)
	}
	b.mu.Lock()
	b.firstKeyed = cmp.Or(b.firstKeyed, topic)
	first := b.firstKeyed
	b.mu.Unlock()
	if topic != first {
		b.warnOnce("the broker's UniqueBy or CompactBy now applies to another topic, which drops messages that share a value; use Broker.Configure for each topic",
			topic, "first", first)
	}
	return nil
}

// redisMaxLen returns the MAXLEN for an XADD to Redis, or 0.
func (b *Broker) redisMaxLen(topic string) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if maxLen, exempt := b.exempt[topic]; exempt {
		return maxLen
	}
	return max(b.MaxLen, 0)
}

// warnOnce logs a message once for a topic, although each failure configures the topic again.
func (b *Broker) warnOnce(message, topic string, attributes ...any) {
	if _, logged := b.warned.LoadOrStore([2]string{message, topic}, true); !logged {
		cmp.Or(b.Logger, slog.Default()).Warn(message, append([]any{"topic", topic}, attributes...)...)
	}
}
