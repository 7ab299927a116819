package clients

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// go-redis serves reads from its cache until the server invalidates a key that another client changed. After a kill the cache starts
// empty.
func TestGoRedisClientSideCache(t *testing.T) {
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			dir := t.TempDir()
			p := node.NewServer(t, dir, "--listener", listener, "--addr", ports.Reserve(t))
			c := redis.NewClient(&redis.Options{Addr: p.Addr, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
			defer c.Close()
			cached(t, p, c, "before the kill")
			p.Kill()
			p = node.NewServer(t, dir, "--listener", listener, "--addr", p.Addr)
			sees(t, c, "before the kill, changed")
			cached(t, p, c, "after the kill")
			p.MustStop()
		})
	}
}

// cached checks that a value is served from the cache, and that a change by another client becomes visible.
func cached(t *testing.T, p *node.Server, c *redis.Client, value string) {
	t.Helper()
	other := p.Client()
	node.MustDo(t, other, "SET", "k", value)
	hits := c.CSCStats().Hits
	waittest.Until(t, fmt.Sprintf("%q comes from the cache", value), func() bool {
		got, err := c.Get(t.Context(), "k").Result()
		return err == nil && got == value && c.CSCStats().Hits > hits
	})
	node.MustDo(t, other, "SET", "k", value+", changed")
	sees(t, c, value+", changed")
	other.Close()
}

func sees(t *testing.T, c *redis.Client, value string) {
	t.Helper()
	waittest.Until(t, fmt.Sprintf("the caching client sees %q", value), func() bool {
		got, err := c.Get(t.Context(), "k").Result()
		return err == nil && got == value
	})
}
