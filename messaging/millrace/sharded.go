package millrace

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

var errTopicDeleted = errors.New("the sharded topic was deleted, and the next attempt recreates it")

// addSharded adds messages to a sharded topic in one pipeline. The messages of each key are a transaction: otherwise one could fail
// while a later one succeeds, and the retry would reverse their order.
func (b *Broker) addSharded(ctx context.Context, client redis.UniversalClient, l layout, msgs []messaging.Message, stored []string) error {
	topic := msgs[0].Topic
	server, err := serverOf(ctx, client, topic)
	if err != nil {
		return b.Failure(err)
	}
	p := server.Pipeline()
	groups := addsByKey(l, msgs)
	replies := make([]*redis.Cmd, len(groups))
	for i, adds := range groups {
		if len(adds) == 1 {
			replies[i] = p.Do(ctx, adds[0].command...)
			continue
		}
		if err := b.checkTransactions(ctx, topic); err != nil {
			return b.Failure(err)
		}
		p.Do(ctx, "MULTI")
		for _, add := range adds {
			p.Do(ctx, add.command...)
		}
		replies[i] = p.Do(ctx, "EXEC")
	}
	err = pipelineError(p.Exec(ctx))
	for i, adds := range groups {
		ids, several := replies[i].Val().([]any)
		if !several {
			ids = []any{replies[i].Val()}
		}
		for j := range min(len(ids), len(adds)) {
			stored[adds[j].index], _ = ids[j].(string)
		}
	}
	if err != nil {
		b.reloadSlots(ctx)
	}
	return b.shardedFailure(topic, err)
}

// shardedFailure is Failure for an add to a sharded topic, whose layout Failure keeps.
func (b *Broker) shardedFailure(topic string, err error) error {
	if errors.Is(err, redis.Nil) {
		err = errTopicDeleted
	}
	err = b.Failure(err)
	if errors.Is(err, errTopicDeleted) || messaging.Classify(err) == messaging.Hopeless {
		b.forgetTopic(topic)
	}
	return err
}

// serverOf returns the client for the server of a topic. A client of several servers would send MULTI and EXEC to any of them.
func serverOf(ctx context.Context, client redis.UniversalClient, topic string) (redis.Cmdable, error) {
	switch c := client.(type) {
	case *redis.ClusterClient:
		return c.MasterForKey(ctx, topic)
	case *redis.Ring:
		return c.GetShardClientForKey(topic)
	}
	return client, nil
}

// reloadSlots must follow a failure of a client from serverOf, which follows no redirection.
func (b *Broker) reloadSlots(ctx context.Context) {
	if cluster, is := b.client.(*redis.ClusterClient); is {
		cluster.ReloadState(ctx)
	}
}

// shardedAdd is the XADD command for the message at an index.
type shardedAdd struct {
	index   int
	command []any
}

// addsByKey returns the XADD commands for each key. A message without a key is a group of its own.
func addsByKey(l layout, msgs []messaging.Message) (groups [][]shardedAdd) {
	groupOf := map[string]int{}
	for i := range msgs {
		fields := l.fields(&msgs[i])
		key, keyed := l.keyOf(fields)
		at, seen := groupOf[key]
		if !keyed || !seen {
			at = len(groups)
			groups = append(groups, nil)
		}
		if keyed {
			groupOf[key] = at
		}
		groups[at] = append(groups[at], shardedAdd{i, addMessage(&msgs[i], fields, l.addOptions()...)})
	}
	return groups
}

// pipelineError returns err, or else the first error or null within the reply to an EXEC.
func pipelineError(sent []redis.Cmder, err error) error {
	if err != nil {
		return err
	}
	for _, c := range sent {
		replies, _ := c.(*redis.Cmd).Val().([]any)
		for _, reply := range replies {
			switch reply := reply.(type) {
			case nil:
				return redis.Nil
			case error:
				return reply
			}
		}
	}
	return nil
}
