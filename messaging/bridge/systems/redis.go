package systems

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// maxRemember is the longest deduplication window that any server accepts.
const maxRemember = 30 * 24 * time.Hour

// readRedis parses a Redis or Millrace address. An addr option selects cluster mode.
func readRedis(a *address) (opener, error) {
	var remember time.Duration
	if text := a.option("remember"); text != "" {
		var err error
		if remember, err = duration.Parse(text); err != nil {
			return nil, errors.New("remember must be a duration such as 1h")
		}
		if remember > 0 && (remember < time.Second || remember > maxRemember) {
			return nil, fmt.Errorf("remember is %s, but must be between 1s and 720h (30 days)", text)
		}
	}
	u := *a.URL
	u.RawQuery = a.options.Encode()
	address, cluster := u.String(), a.options.Has("addr")
	if !a.options.Has("pool_size") {
		a.options.Set("pool_size", sourcePoolSize)
	}
	u.RawQuery = a.options.Encode()
	sourceAddress := u.String()
	clear(a.options) // the client parses the other options
	var err error
	if cluster {
		_, err = redis.ParseClusterURL(address)
	} else {
		_, err = redis.ParseURL(address)
	}
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), address, "the address"))
	}
	return func(Options) (*Connection, error) {
		broker, err := openRedis(address, cluster)
		if err != nil {
			return nil, err
		}
		source, err := openRedis(sourceAddress, cluster)
		if err != nil {
			_ = broker.Close() // it has not connected yet
			return nil, err
		}
		broker.Remember = remember
		source.Remember = remember
		source.ChangeFeeds = true
		client := broker.Client()
		return &Connection{
			Broker: redisPools{source, broker},
			Ping:   func(ctx context.Context) error { return client.Ping(ctx).Err() },
			Topics: func(ctx context.Context, pattern string) ([]string, error) {
				topics, err := streams(ctx, client, pattern)
				return filter(topics, pattern), err
			},
		}, nil
	}, nil
}

// sourcePoolSize is the size of the connection pool shared by all routes that read from one address. Connections are opened on demand.
// A route uses at most two: one for a blocking read, and one for acknowledgements.
const sourcePoolSize = "4096"

// redisPools publishes through a separate connection pool, which blocking reads cannot exhaust. That pool keeps the default size,
// because a route may publish to many topics at a time.
type redisPools struct {
	messaging.Broker
	publisher messaging.Broker
}

// Publish implements messaging.Broker.
func (r redisPools) Publish(ctx context.Context, msgs ...messaging.Message) error {
	err := r.publisher.Publish(ctx, msgs...)
	if partial := new(messaging.PartialError); errors.As(err, &partial) {
		partial.Broker = r
	}
	return err
}

// Close implements messaging.Broker.
func (r redisPools) Close() error { return errors.Join(r.Broker.Close(), r.publisher.Close()) }

func openRedis(address string, cluster bool) (*millrace.Broker, error) {
	if !cluster {
		return millrace.Open(address)
	}
	o, err := redis.ParseClusterURL(address)
	if err != nil {
		return nil, err
	}
	o.MaxRetries, o.ContextTimeoutEnabled = -1, true // no retries in the client: package messaging retries, with the same message IDs
	return millrace.New(redis.NewClusterClient(o)), nil
}

// glob escapes the special characters of a SCAN pattern.
var glob = strings.NewReplacer(`\`, `\\`, `[`, `\[`, `]`, `\]`, `?`, `\?`, `*`, `\*`)

// streams returns the streams on all servers whose names start with the literal prefix of pattern.
func streams(ctx context.Context, c redis.UniversalClient, pattern string) (found []string, err error) {
	begin := glob.Replace(pattern[:strings.IndexAny(pattern+"*", "*>")]) + "*"
	var mu sync.Mutex // guards found: the servers of a cluster are scanned concurrently
	scan := func(ctx context.Context, c redis.UniversalClient) error {
		names := c.ScanType(ctx, 0, begin, 1000, "stream").Iterator()
		for names.Next(ctx) {
			mu.Lock()
			found = append(found, names.Val())
			mu.Unlock()
		}
		return names.Err()
	}
	if cluster, is := c.(*redis.ClusterClient); is {
		err = cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error { return scan(ctx, c) })
	} else if err = redisconn.RequireForwarding(ctx, c); err == nil {
		err = scan(ctx, c)
	}
	return found, err
}
