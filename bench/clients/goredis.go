//go:build linux

package main

import (
	"context"
	"errors"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/bench/payload"
)

func (w *program) goRedisPipeline(ctx context.Context) (int, error) {
	client := redis.NewClient(&redis.Options{Addr: w.Addr})
	defer client.Close()
	return w.Call(func(_ int, id string) error { return execUnit(ctx, client.Pipeline(), id) })
}

func (w *program) goRedisMulti(ctx context.Context) (int, error) {
	client := redis.NewClient(&redis.Options{Addr: w.Addr})
	defer client.Close()
	return w.Call(func(_ int, id string) error { return execUnit(ctx, client.TxPipeline(), id) })
}

// goRedisWatch gives each caller its own key, so that no transaction is aborted.
func (w *program) goRedisWatch(ctx context.Context) (int, error) {
	client := redis.NewClient(&redis.Options{Addr: w.Addr})
	defer client.Close()
	return w.Call(func(caller int, id string) error {
		key := "counter:" + strconv.Itoa(caller)
		return client.Watch(ctx, func(tx *redis.Tx) error {
			n, err := tx.Get(ctx, key).Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				return err
			}
			pipe := tx.TxPipeline()
			pipe.Set(ctx, key, n+1, 0)
			return execUnit(ctx, pipe, id)
		}, key)
	})
}

// execUnit adds the commands of a unit to a pipeline, and runs the pipeline.
func execUnit(ctx context.Context, pipe redis.Pipeliner, id string) error {
	pipe.XAdd(ctx, &redis.XAddArgs{Stream: "stream", Values: []string{"f", payload.Small()}})
	pipe.HSet(ctx, "hash", id, "done")
	_, err := pipe.Exec(ctx)
	return err
}
