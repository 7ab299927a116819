package millrace

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// recheckAfter is how long the permission for transactions is cached. Checking it for every batch
// would double the round trips.
const recheckAfter = time.Second

// Transaction runs commands on the hash slot of key in MULTI/EXEC. Unlike the client's TxPipelined,
// it runs none of them if the user lacks the permission for MULTI. If the server rejects a command,
// it returns that command's error, because the reply of EXEC does not give the reason.
func (b *Broker) Transaction(ctx context.Context, key string, commands func(p redis.Pipeliner)) error {
	return b.transaction(ctx, b.client, key, commands)
}

func (b *Broker) transaction(ctx context.Context, client redis.Cmdable, key string, commands func(p redis.Pipeliner)) error {
	if err := b.checkTransactions(ctx, key); err != nil {
		return err
	}
	sent, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		commands(p)
		return nil
	})
	for _, c := range sent {
		if why := c.Err(); why != nil && !errcode.Is(why, errcode.ExecAbort) {
			return why
		}
	}
	return err
}

// checkTransactions runs an empty transaction on the server of a key. If MULTI is rejected, the
// commands that are pipelined after it run one by one.
func (b *Broker) checkTransactions(ctx context.Context, key string) error {
	b.mu.Lock()
	checked := b.transactionsChecked
	b.mu.Unlock()
	if time.Since(checked) < recheckAfter {
		return nil
	}
	server, err := serverOf(ctx, b.client, key)
	if err != nil {
		return err
	}
	p := server.Pipeline()
	p.Do(ctx, "MULTI")
	p.Do(ctx, "EXEC")
	switch _, err := p.Exec(ctx); {
	case err == nil:
	case errcode.Is(err, errcode.NoPerm, errcode.DeniedExec):
		return messaging.Permanent(fmt.Errorf("%w: the user needs +@transaction", err))
	default:
		b.reloadSlots(ctx)
		return err
	}
	b.mu.Lock()
	b.transactionsChecked = time.Now()
	b.mu.Unlock()
	return nil
}
