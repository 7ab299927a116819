package marks

import (
	"context"
	"time"
)

// Relay describes a Publish of messages that the library has accepted earlier: dead letters, redrives
// and the records of an outbox. Their program can no longer react to a rejection.
type Relay struct {
	// Window is the deduplication window that the messages need, unless the program has chosen one.
	Window time.Duration
}

type relayKey struct{}

// WithRelay returns the context for a Publish of relayed messages.
func WithRelay(ctx context.Context, r Relay) context.Context {
	return context.WithValue(ctx, relayKey{}, r)
}

// RelayOf returns the value of WithRelay, and whether there is one.
func RelayOf(ctx context.Context) (Relay, bool) {
	r, is := ctx.Value(relayKey{}).(Relay)
	return r, is
}

type jobTypeKey struct{}

// WithJobType returns the context for middleware that adds or runs a typed job. The type must be one
// that the program has declared, because it becomes a label of metrics.
func WithJobType(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, jobTypeKey{}, name)
}

// JobType returns the value of WithJobType, or "".
func JobType(ctx context.Context) string {
	name, _ := ctx.Value(jobTypeKey{}).(string)
	return name
}

// JobTopicKey is the key for which a handler's context has the topic of its message.
type JobTopicKey struct{}

// JobTopic returns the topic of the message whose handler has this context, or "".
func JobTopic(ctx context.Context) string {
	topic, _ := ctx.Value(JobTopicKey{}).(string)
	return topic
}

type shardKeyKey struct{ topic string }

// WithShardKey returns a context in which a missing topic gets this KEY, if it is created with shards.
func WithShardKey(ctx context.Context, topic, field string) context.Context {
	return context.WithValue(ctx, shardKeyKey{topic}, field)
}

// ShardKey returns the value of WithShardKey for a topic, or "".
func ShardKey(ctx context.Context, topic string) string {
	field, _ := ctx.Value(shardKeyKey{topic}).(string)
	return field
}
