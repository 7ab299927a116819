//go:build gate

package clients

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Tests client-side caching with rueidis and its defaults. rueidis sends CLIENT TRACKING ON OPTIN when it connects, and reads in a
// transaction after CLIENT CACHING YES.
func TestRueidisCaches(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		dial := func() rueidis.Client {
			c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{p.Addr}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(c.Close)
			return c
		}
		ctx, reader, writer := t.Context(), dial(), dial()
		cached := func(key string) (string, bool) {
			r := reader.DoCache(ctx, reader.B().Get().Key(key).Cache(), time.Minute)
			s, err := r.ToString()
			if err != nil {
				t.Fatal(err)
			}
			return s, r.IsCacheHit()
		}
		set := func(key, value string) {
			if err := writer.Do(ctx, writer.B().Set().Key(key).Value(value).Build()).Error(); err != nil {
				t.Fatal(err)
			}
		}
		for round := range 30 {
			want := fmt.Sprint(round)
			set("k", want)
			// The invalidation may not have reached the client's other goroutine yet.
			waittest.Until(t, "the new value shows", func() bool { s, _ := cached("k"); return s == want })
			if s, hit := cached("k"); s != want || !hit {
				t.Fatalf("round %d: %q, from the cache: %v", round, s, hit)
			}
		}
		keys := []string{"k", "l", "m"}
		set("l", "1")
		set("m", "1")
		cachedMany(ctx, t, reader, keys)
		if err := writer.Do(ctx, writer.B().Flushall().Build()).Error(); err != nil {
			t.Fatal(err)
		}
		waittest.Until(t, "nothing is there", func() bool {
			all, err := rueidis.MGetCache(reader, ctx, time.Minute, keys)
			none := err == nil
			for _, m := range all {
				none = none && m.IsNil()
			}
			return none
		})
	})
}

// cachedMany reads keys concurrently from many goroutines.
func cachedMany(ctx context.Context, t *testing.T, c rueidis.Client, keys []string) {
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			all, err := rueidis.MGetCache(c, ctx, time.Minute, keys)
			if err != nil || len(all) != len(keys) {
				t.Errorf("MGetCache: %v, %v", all, err)
			}
		})
	}
	wg.Wait()
}

// A caching client runs on each node while the next node writes. Each client is notified of every change.
func TestRueidisCachesOnAnyNode(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "4", "--notify-keyspace-events", "KEA")
	for i, m := range c.Nodes {
		cache, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{m.Addr}, ForceSingleClient: true})
		if err != nil {
			t.Fatal(err)
		}
		defer cache.Close()
		writer, hits := c.Nodes[(i+1)%3].Client(), 0
		for n := range 21 {
			key, want := fmt.Sprint("cached", n%7), strconv.Itoa(n)
			node.MustDo(t, writer, "SET", key, want)
			waittest.Until(t, fmt.Sprintf("node %d hears that %s has changed", i, key), func() bool {
				reply := cache.DoCache(t.Context(), cache.B().Get().Key(key).Cache(), time.Hour)
				got, err := reply.ToString()
				return err == nil && got == want
			})
			if cache.DoCache(t.Context(), cache.B().Get().Key(key).Cache(), time.Hour).IsCacheHit() {
				hits++
			}
		}
		if hits == 0 {
			t.Errorf("node %d: nothing came from the cache", i)
		}
	}
	c.Stop()
}
