package millrace

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// Once changes data on the server exactly once per message, however often its handler runs. change queues commands, which run
// atomically together with a marker that m is done. If m is already done, Once does nothing and returns nil.
//
// key is one of the keys that change writes; all of them must be in the same hash slot. The marker expires after keep, which must be
// longer than the longest possible time until a message is acknowledged.
//
// Once recognizes a message by its topic and ID. If other programs give several messages the same ID, append m.Origin to m.ID.
func (b *Broker) Once(ctx context.Context, key string, m messaging.Message, keep time.Duration, change func(tx redis.Pipeliner) error) error {
	if m.ID == "" {
		return messaging.Permanent(errors.New("cannot deduplicate a message without an ID"))
	}
	if err := b.checkTransactions(ctx, key); err != nil {
		return err
	}
	marker := "{" + tag(key) + "}.done." + m.Topic + "." + m.ID
	for {
		err := b.client.Watch(ctx, func(tx *redis.Tx) error {
			n, err := tx.Exists(ctx, marker).Result()
			if err != nil || n > 0 {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, marker, "1", keep)
				return change(p)
			})
			return err
		}, marker)
		if !errors.Is(err, redis.TxFailedErr) {
			return err
		}
	}
}
