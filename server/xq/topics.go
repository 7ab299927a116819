package xq

import (
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// CreateTopic creates a topic. The server chooses the number of shards if it is 0.
func (c Client) CreateTopic(name string, shards int, keyField string) error {
	args := []any{"XQ.TOPIC", name}
	if shards != 0 {
		args = append(args, "SHARDS", shards)
	}
	if keyField != "" {
		args = append(args, "KEY", keyField)
	}
	return c.Do(args...).Err()
}

// Trimmed returns an ID above which a topic has trimmed nothing. For a plain stream, the error is redis.Nil.
func (c Client) Trimmed(stream string) (string, error) { return c.Do("XQ.TRIMMED", stream).Text() }

// Layout returns the SHARDS and KEY of a topic, or the zero value for a plain stream.
func (c Client) Layout(stream string) (topic.Spec, error) {
	reply := c.Do("XQ.LAYOUT", stream)
	return SpecOf(xqreply.InfoOf(reply.Val()).Layout), reply.Err()
}

// SpecOf converts a layout to the type that routes values to shards. The ID stays empty.
func SpecOf(l xqreply.Layout) topic.Spec { return topic.Spec{Shards: l.Shards, Key: l.Key} }

// Shard is a row of XQ.SHARDS.
type Shard struct {
	Shard, Slot, Partition, Length int64
	Tag                            string
}

// Shards lists the shards of a topic. With a value of its KEY, it lists only that value's shard.
func (c Client) Shards(stream, value string) (shards []Shard, _ error) {
	args := []any{"XQ.SHARDS", stream}
	if value != "" {
		args = append(args, value)
	}
	rows, err := c.Do(args...).Slice()
	for _, row := range rows {
		f := redisconn.FieldsOf(row)
		shards = append(shards, Shard{f.Int("shard"), f.Int("slot"), f.Int("partition"), f.Int("length"), f.Text("tag")})
	}
	return shards, err
}
