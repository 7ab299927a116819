package goredis

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Client has the commands of a go-redis client.
type Client interface {
	redis.Cmdable
	Do(ctx context.Context, args ...any) *redis.Cmd
	Process(ctx context.Context, cmd redis.Cmder) error
	Close() error
}

// Options are those of redis.Options that most tests need.
type Options struct {
	Addr               string
	Username, Password string
	Protocol, PoolSize int
}

// New returns a client that never retries a command. It is closed when the test ends.
func New(t testing.TB, o Options) Client {
	c := Patient(&redis.Options{
		Addr: o.Addr, Username: o.Username, Password: o.Password, Protocol: o.Protocol, PoolSize: o.PoolSize, MaxRetries: -1,
	})
	t.Cleanup(func() { _ = c.Close() }) // the test may have closed it
	return c
}

// Patient returns a client whose timeout suits a busy machine. The default of 5 s would be a timed assertion.
func Patient(o *redis.Options) *redis.Client {
	o.ReadTimeout = waittest.Patience
	return redis.NewClient(o)
}

// Full returns the client that New has created, for subscriptions, WATCH and single connections.
func Full(c Client) *redis.Client { return c.(*redis.Client) }

// Addr returns the address of a client that New has created. An inlined call would reach redis.Client.
//
//go:noinline
func Addr(c Client) string { return Full(c).Options().Addr }
