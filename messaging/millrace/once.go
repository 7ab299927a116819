package millrace

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// Once changes data in the server exactly once for each message, however often its handler runs. change queues commands. They
// run in one transaction with a note that m is done, or not at all. If m is done already, Once does nothing and returns nil.
//
// key is one of the keys that change writes; all of them must be in the same hash slot. The note expires after keep, which must
// be longer than it can take until a message is acknowledged.
//
// Once recognizes a message by its topic and ID. If other programs give several messages one ID, append m.Origin to m.ID.
func (b *Broker) Once(ctx context.Context, key string, m messaging.Message, keep time.Duration, change func(tx redis.Pipeliner) error) error {
	if m.ID == "" {
		return messaging.Permanent(errors.New("a message without an ID can't be recognized"))
	}
	note := "{" + tag(key) + "}.done." + m.Topic + "." + m.ID
	for {
		err := b.client.Watch(ctx, func(tx *redis.Tx) error {
			n, err := tx.Exists(ctx, note).Result()
			if err != nil || n > 0 {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, note, "1", keep)
				return change(p)
			})
			return err
		}, note)
		if !errors.Is(err, redis.TxFailedErr) {
			return err
		}
	}
}
