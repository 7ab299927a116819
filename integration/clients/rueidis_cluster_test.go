//go:build gate

package clients

import (
	"context"
	"errors"
	"testing"

	"github.com/redis/rueidis"

	"github.com/millrace-io/millrace/integration/node"
)

func TestRueidisRedirectUnderKill(t *testing.T) {
	redirectUnderKill(t, func(addrs []string) (clusterLibrary, error) {
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addrs})
		return rueidisCluster{&rueidisClient{c: c}}, err
	})
}

// With proxy routing, rueidis treats its node as a single server, and so allows a command to have keys in several slots.
func TestRueidisTakesAProxyForOneServer(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "3")
	for _, m := range c.Nodes {
		ru, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{m.Addr}})
		if err != nil {
			t.Fatal(err)
		}
		defer ru.Close()
		if ru.Mode() != rueidis.ClientModeStandalone {
			t.Fatalf("rueidis takes it for %s", ru.Mode())
		}
		if err := ru.Do(t.Context(), ru.B().Mget().Key("foo", "bar", "b").Build()).Error(); err != nil {
			t.Errorf("MGET: %v", err)
		}
	}
	c.Stop()
}

type rueidisCluster struct{ *rueidisClient }

func (r rueidisCluster) pending(ctx context.Context, stream, consumer string) (entries []delivered, err error) {
	streams, err := r.c.Do(ctx, r.c.B().Xreadgroup().Group("crew", consumer).Streams().Key(stream).Id("0").Build()).AsXRead()
	for _, e := range streams[stream] {
		entries = append(entries, delivered{e.ID, e.FieldValues["n"]})
	}
	return entries, err
}

func (r rueidisCluster) set(ctx context.Context, key, value string) error {
	return r.c.Do(ctx, r.c.B().Set().Key(key).Value(value).Build()).Error()
}

func (r rueidisCluster) get(ctx context.Context, key string) (string, error) {
	value, err := r.c.Do(ctx, r.c.B().Get().Key(key).Build()).ToString()
	if rueidis.IsRedisNil(err) {
		return "", nil
	}
	return value, err
}

func (r rueidisCluster) setAll(ctx context.Context, keys []string, value string) (err error) {
	var all []rueidis.Completed
	for _, k := range keys {
		all = append(all, r.c.B().Set().Key(k).Value(value).Build())
	}
	for _, reply := range r.c.DoMulti(ctx, all...) {
		err = errors.Join(err, reply.Error())
	}
	return err
}

func (r rueidisCluster) both(ctx context.Context, tag string) (a, b int64, err error) {
	err = r.c.Dedicated(func(c rueidis.DedicatedClient) error {
		replies := c.DoMulti(ctx, c.B().Multi().Build(), c.B().Incr().Key("{"+tag+"}a").Build(), c.B().Incr().Key("{"+tag+"}b").Build(), c.B().Exec().Build())
		sums, err := replies[3].AsIntSlice()
		if err != nil {
			return err
		}
		a, b = sums[0], sums[1]
		return nil
	})
	return a, b, err
}

func (r rueidisCluster) publish(ctx context.Context, channel, text string) error {
	return r.c.Do(ctx, r.c.B().Publish().Channel(channel).Message(text).Build()).Error()
}

func (r rueidisCluster) publishShard(ctx context.Context, channel, text string) error {
	return r.c.Do(ctx, r.c.B().Spublish().Channel(channel).Message(text).Build()).Error()
}

func (r rueidisCluster) subscribeShard(ctx context.Context, channel string) (<-chan string, error) {
	return r.receive(ctx, func() rueidis.Completed { return r.c.B().Ssubscribe().Channel(channel).Build() })
}
