package millrace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// TopicSettings are the retention, uniqueness and compaction of one topic. A zero field keeps the
// topic's setting. In a sharded topic, limits of length and size apply to each shard.
type TopicSettings struct {
	// MaxLen, MaxAge and MaxBytes limit the retention. Millrace deletes only messages that all groups
	// have acknowledged, and none while there is no group.
	MaxLen   int64
	MaxAge   time.Duration
	MaxBytes int64
	// DeleteAcked deletes each message as soon as all groups have acknowledged it. It excludes MaxLen.
	//
	// Combine it with Refuse for backpressure.
	DeleteAcked bool
	// At Refuse messages or RefuseBytes, the topic rejects new messages, and Producer retries them.
	// Acknowledged messages count until retention has deleted them.
	Refuse, RefuseBytes int64
	// UniqueBy names a field: "key" for Message.Key, or a header. Publishing adds nothing while a message
	// with the same value waits for its first delivery.
	UniqueBy string
	// CompactBy names a field too. The topic then keeps only the latest message for each value, those that
	// are younger than CompactAfter (by default 10 minutes), and those that a group still needs. A message
	// with a true value in the header that Tombstone names deletes its key. They exclude UniqueBy.
	CompactBy, Tombstone string
	CompactAfter         time.Duration
	// Unset turns off settings, by their names in XQ.SET, such as "MAXAGE".
	Unset []string
}

// Configure changes the settings of a topic, which it creates if necessary. It retries as
// Producer.Publish does. A program can call it at each start. It rejects a change that combines
// compaction with a retention limit, so that keys would lose their values, unless the call names both.
//
// Redis supports only MaxLen. There it applies while this broker publishes, and deletes the oldest
// messages even if they are unread.
func (b *Broker) Configure(ctx context.Context, topic string, s TopicSettings) error {
	if min(s.MaxLen, int64(s.MaxAge), s.MaxBytes, s.Refuse, s.RefuseBytes, int64(s.CompactAfter)) < 0 {
		return messaging.Permanent(fmt.Errorf("configure topic %q: a setting is negative; use Unset to turn it off", topic))
	}
	if s.DeleteAcked && s.MaxLen != 0 {
		return messaging.Permanent(fmt.Errorf("configure topic %q: DeleteAcked cannot be combined with MaxLen", topic))
	}
	if s.words(layout{}) == nil {
		return nil
	}
	err := messaging.Try(ctx, 0, func(ctx context.Context) error { return b.configure(ctx, topic, &s) })
	if err != nil {
		return fmt.Errorf("configure topic %q: %w", topic, err)
	}
	return nil
}

func (b *Broker) configure(ctx context.Context, topic string, s *TopicSettings) error {
	has, err := b.capabilities(ctx)
	if err != nil {
		return err
	}
	if !has.millrace {
		return b.configureRedis(topic, s)
	}
	l, err := b.ensureTopic(ctx, has, topic)
	if err != nil {
		return err
	}
	if s.limitWords() != nil || s.CompactBy != "" {
		former, err := b.streamSettings(ctx, topic)
		if err != nil {
			return err
		}
		if err := s.checkKeysSurvive(former); err != nil {
			return messaging.Permanent(err)
		}
	}
	return b.Failure(b.onStream(ctx, topic, append([]any{"XQ.ALTER", topic}, s.words(l)...)))
}

// checkKeysSurvive rejects a change that combines compaction with a retention limit, unless it names both.
func (s *TopicSettings) checkKeysSurvive(former []string) error {
	const loss = "would delete the latest values of keys"
	compacted := hasAny(former, "COMPACTBY") && !s.unsets("COMPACTBY")
	if compacted && s.CompactBy == "" {
		return errors.New("it is compacted, and a retention limit " + loss + "; set CompactBy too if you intend that")
	}
	if compacted || s.CompactBy == "" {
		return nil
	}
	for _, limit := range []string{"MAXLEN", "MAXAGE", "MAXBYTES"} {
		if hasAny(former, limit) && !s.unsets(limit) && !slices.Contains(s.limitWords(), any(limit)) {
			return fmt.Errorf("it has %s, which after CompactBy %s; Unset that limit, or set it too if you intend that", limit, loss)
		}
	}
	return nil
}

// configureRedis records MaxLen for the XADDs to Redis.
func (b *Broker) configureRedis(topic string, s *TopicSettings) error {
	others := *s
	others.MaxLen = 0
	others.Unset = slices.DeleteFunc(slices.Clone(s.Unset), func(name string) bool { return strings.EqualFold(name, "MAXLEN") })
	if others.words(layout{}) != nil {
		return messaging.Permanent(fmt.Errorf("%w: topic settings other than MaxLen need Millrace", errors.ErrUnsupported))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.maxLens[topic] = s.MaxLen
	return nil
}

// redisMaxLen returns the MAXLEN for an XADD to Redis, or 0.
func (b *Broker) redisMaxLen(topic string) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.maxLens[topic]
}

func (s *TopicSettings) unsets(option string) bool {
	return slices.ContainsFunc(s.Unset, func(name string) bool { return strings.EqualFold(name, option) })
}

// words returns the arguments of XQ.ALTER, or nil if the settings are empty.
func (s *TopicSettings) words(l layout) []any {
	words := slices.Concat(s.limitWords(), s.refuseWords(l), s.keyWords())
	if len(s.Unset) > 0 {
		words = slices.Concat(words, []any{"UNSET"}, redisconn.Args(s.Unset))
	}
	return words
}

func (s *TopicSettings) limitWords() []any {
	words := slices.Concat(number("MAXLEN", s.MaxLen), number("MAXAGE", millis(s.MaxAge)), number("MAXBYTES", s.MaxBytes))
	if s.DeleteAcked {
		words = append(words, "MAXLEN", 0)
	}
	if words == nil {
		return nil
	}
	return append(words, "ACKED")
}

func (s *TopicSettings) refuseWords(l layout) []any {
	words := slices.Concat(number("REFUSE", s.Refuse), number("REFUSEBYTES", s.RefuseBytes))
	if words == nil || !l.sharded() {
		return words
	}
	return append(words, "PERSHARD")
}

func (s *TopicSettings) keyWords() (words []any) {
	for _, o := range [][2]string{{"UNIQUEBY", s.UniqueBy}, {"COMPACTBY", s.CompactBy}, {"TOMBSTONE", s.Tombstone}} {
		if o[1] != "" {
			words = append(words, o[0], o[1])
		}
	}
	return append(words, number("COMPACTAFTER", millis(s.CompactAfter))...)
}

// number returns an option with its value, or nil unless that is positive.
func number(option string, value int64) []any {
	if value <= 0 {
		return nil
	}
	return []any{option, value}
}

// streamSettings returns the settings of a topic. They are empty if the topic is
// missing, or the user may not ask.
func (b *Broker) streamSettings(ctx context.Context, topic string) ([]string, error) {
	reply, err := b.client.Do(ctx, "XQ.INFO", topic).Result()
	if err != nil && !errcode.Is(err, errcode.NoSuchKey, errcode.NoPerm) {
		return nil, b.Failure(err)
	}
	return xqreply.InfoOf(reply).Settings, nil
}

// groupSettings is like streamSettings, for a group.
func (b *Broker) groupSettings(ctx context.Context, topic, name string) ([]string, error) {
	reply, err := b.client.Do(ctx, "XQ.INFO", topic, name).Result()
	if err != nil && !errcode.Is(err, errcode.NoSuchKey, errcode.NoGroup, errcode.NoPerm) {
		return nil, b.Failure(err)
	}
	group, _ := xqreply.InfoOf(reply).Group(name)
	return group.Settings, nil
}

// hasAny reports whether the settings of a stream or a group include one of the options.
func hasAny(settings []string, options ...string) bool {
	return slices.ContainsFunc(queueopts.Split(settings), func(o []string) bool { return slices.Contains(options, o[0]) })
}

// onStream runs a command that needs an existing stream. It creates a missing one with a temporary
// group, as XQ.SET would replace the settings that another client has just made. The group must not
// stay: it would keep entries from being deleted.
func (b *Broker) onStream(ctx context.Context, topic string, command []any) error {
	if err := b.client.Do(ctx, command...).Err(); !errcode.Is(err, errcode.NoSuchKey) {
		return err
	}
	const maker = "messaging.maker"
	err := b.Transaction(ctx, topic, func(p redis.Pipeliner) {
		p.XGroupCreateMkStream(ctx, topic, maker, "0")
		p.XGroupDestroy(ctx, topic, maker)
		p.Do(ctx, command...)
	})
	if errcode.Is(err, errcode.BusyGroup) {
		return nil
	}
	return err
}
