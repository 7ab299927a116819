package clients

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// clusterLibrary adds the calls that redirectWork needs from a Redis Cluster client.
type clusterLibrary interface {
	library
	// pending returns all entries that a consumer of the group has not acknowledged.
	pending(ctx context.Context, stream, consumer string) ([]delivered, error)
	set(ctx context.Context, key, value string) error
	get(ctx context.Context, key string) (value string, err error)
	// setAll sets keys in several slots with one pipeline.
	setAll(ctx context.Context, keys []string, value string) error
	// both increments {tag}a and {tag}b in one transaction.
	both(ctx context.Context, tag string) (a, b int64, err error)
	publish(ctx context.Context, channel, text string) error
	publishShard(ctx context.Context, channel, text string) error
	subscribeShard(ctx context.Context, channel string) (<-chan string, error)
}

type goRedisCluster struct {
	*goRedis
	c *redis.ClusterClient
}

func (g goRedisCluster) pending(ctx context.Context, stream, consumer string) (entries []delivered, err error) {
	streams, err := g.c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "crew", Consumer: consumer, Streams: []string{stream, "0"}, Block: -1}).Result()
	for _, s := range streams {
		for _, m := range s.Messages {
			entries = append(entries, delivered{m.ID, m.Values["n"].(string)})
		}
	}
	return entries, err
}

func (g goRedisCluster) set(ctx context.Context, key, value string) error {
	return g.c.Set(ctx, key, value, 0).Err()
}

func (g goRedisCluster) get(ctx context.Context, key string) (string, error) {
	value, err := g.c.Get(ctx, key).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return value, err
}

func (g goRedisCluster) setAll(ctx context.Context, keys []string, value string) error {
	_, err := g.c.Pipelined(ctx, func(p redis.Pipeliner) error {
		for _, k := range keys {
			p.Set(ctx, k, value, 0)
		}
		return nil
	})
	return err
}

func (g goRedisCluster) both(ctx context.Context, tag string) (a, b int64, err error) {
	var first, second *redis.IntCmd
	_, err = g.c.TxPipelined(ctx, func(p redis.Pipeliner) error {
		first, second = p.Incr(ctx, "{"+tag+"}a"), p.Incr(ctx, "{"+tag+"}b")
		return nil
	})
	return first.Val(), second.Val(), err
}

func (g goRedisCluster) publish(ctx context.Context, channel, text string) error {
	return g.c.Publish(ctx, channel, text).Err()
}

func (g goRedisCluster) publishShard(ctx context.Context, channel, text string) error {
	return g.c.SPublish(ctx, channel, text).Err()
}

func (g goRedisCluster) subscribeShard(ctx context.Context, channel string) (<-chan string, error) {
	sub := g.c.SSubscribe(ctx, channel)
	if _, err := sub.Receive(ctx); err != nil {
		return nil, err
	}
	texts := make(chan string)
	context.AfterFunc(ctx, func() { sub.Close() })
	go func() {
		for m := range sub.Channel() {
			pass(ctx, texts, m.Payload)
		}
	}()
	return texts, nil
}
