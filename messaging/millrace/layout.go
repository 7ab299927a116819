package millrace

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// layout describes how the server stores a topic. The zero value is a plain stream.
type layout struct {
	shards int
	key    string // the field that selects the shard; empty if there is none

	window     time.Duration // the deduplication window that the broker has asked for
	compaction compaction    // set only by a member that reads the topic as a change feed
}

func (l layout) sharded() bool { return l.shards > 0 }

// orderField returns the field by which a group can order the messages, or "" if there is none.
func (l layout) orderField() string {
	if l.sharded() {
		return l.key
	}
	return cmp.Or(l.compaction.key, fieldKey)
}

// dropsOrder reports whether the messages of a key spread over the shards, or run concurrently.
func (l layout) dropsOrder() bool { return l.sharded() && l.key == "" }

// fields returns the entry for a message. Message.Key is the default for the field that selects the shard.
func (l layout) fields(m *messaging.Message) []any { return l.withKey(Fields(m), m.Key) }

// withKey appends the field that selects the shard, unless the entry has it or key is empty.
func (l layout) withKey(fields []any, key string) []any {
	if _, found := l.keyOf(fields); !found && l.key != "" && key != "" {
		return append(fields, l.key, key)
	}
	return fields
}

// addOptions returns the options of XADD. A deleted topic must not come back as a plain stream.
func (l layout) addOptions() []any {
	if l.sharded() {
		return []any{"NOMKSTREAM"}
	}
	return nil
}

// keyOf returns the value that selects the shard of an entry.
func (l layout) keyOf(fields []any) (key string, found bool) {
	for i := 0; l.key != "" && i < len(fields); i += 2 {
		if fields[i] == l.key {
			text, _ := fields[i+1].(string)
			data, _ := fields[i+1].([]byte)
			return text + string(data), true
		}
	}
	return "", false
}

// shardModulus yields the shard of an entry from the sequence number in its ID.
const shardModulus = 1000

// locate sets the shard of a received message, and its key if another program wrote the entry.
func (l layout) locate(m *messaging.Message, e *entry) {
	if !l.sharded() {
		return
	}
	_, text, _ := strings.Cut(e.id, "-")
	sequence, _ := strconv.ParseUint(text, 10, 64) // the server has assigned the ID
	m.Shard = int(sequence % shardModulus)
	if m.Key == "" {
		m.Key, _ = e.first(l.key)
	}
}

// ShardsOf returns the number of shards of a topic. It returns 0 if the topic is a plain stream or does not exist, or if the user may
// not run XQ.LAYOUT.
func (b *Broker) ShardsOf(ctx context.Context, topic string) (int, error) {
	has, err := b.capabilities(ctx)
	if err != nil || !has.millrace {
		return 0, err
	}
	l, _, err := b.readLayout(ctx, topic)
	return l.shards, err
}

// readLayout asks the server for the layout of a topic. found is false if the topic does not exist, or the user may not ask.
func (b *Broker) readLayout(ctx context.Context, topic string) (l layout, found bool, err error) {
	reply, err := b.client.Do(ctx, "XQ.LAYOUT", topic).Result()
	if errcode.Is(err, errcode.NoSuchKey, errcode.NoPerm) {
		return l, false, nil
	}
	if err != nil {
		return l, false, b.Failure(err)
	}
	info := xqreply.InfoOf(reply)
	return layout{shards: info.Layout.Shards, key: info.Layout.Key}, true, nil
}

// ensureTopic returns the layout of a topic. It creates a missing topic if that must have shards.
func (b *Broker) ensureTopic(ctx context.Context, has *capabilities, topic string) (layout, error) {
	if !has.millrace && b.Shards == 0 {
		return layout{}, nil
	}
	l, found, err := b.readLayout(ctx, topic)
	if err != nil || found {
		return l, err
	}
	l, err = b.newLayout(ctx, topic)
	if err != nil || l.shards == 0 {
		return l, err
	}
	args := []any{"XQ.TOPIC", topic, "SHARDS", l.shards}
	if l.key != "" {
		args = append(args, "KEY", l.key)
	}
	return l, b.Failure(b.client.Do(ctx, args...).Err())
}

// newLayout returns the layout for a missing topic. The server requires that a dead-letter topic has the layout of its source.
func (b *Broker) newLayout(ctx context.Context, topic string) (layout, error) {
	for _, source := range []string{tag(topic), strings.TrimSuffix(topic, ".dead")} {
		if (&member{}).deadLetterTopic(source) != topic {
			continue
		}
		l, found, err := b.readLayout(ctx, source)
		if err != nil || found {
			return l, err
		}
	}
	if b.Shards == 0 {
		return layout{}, nil
	}
	return layout{shards: b.Shards, key: cmp.Or(marks.ShardKey(ctx, topic), fieldKey)}, nil
}
