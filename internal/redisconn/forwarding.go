package redisconn

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// Doer runs commands on a server.
type Doer interface {
	Do(ctx context.Context, args ...any) *redis.Cmd
}

// RequireForwarding returns an error if the server redirects clients and declines to forward commands
// instead. SCAN and DBSIZE would then silently cover only that node's keys.
func RequireForwarding(ctx context.Context, c Doer) error {
	hello, err := c.Do(ctx, "HELLO").Result() // needs no permission
	if IsFailure(err) {
		return err
	}
	if FieldsOf(hello).Text("mode") != "cluster" {
		return nil
	}
	err = c.Do(ctx, "MILLRACE", "PROXY").Err()
	if IsReply(err) {
		return fmt.Errorf("the node serves only a part of the cluster's keys: on Millrace, grant the user +millrace|proxy: %w", err)
	}
	return err
}
