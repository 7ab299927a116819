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

// readRedis parses an address of millrace.Open, which may also have the option remember, and those of a Redis Cluster.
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
	publisher := newRedisAddress(*a.URL, a.options)
	if !a.options.Has("pool_size") {
		a.options.Set("pool_size", sourcePoolSize)
	}
	source := newRedisAddress(*a.URL, a.options)
	clear(a.options) // the client parses the other options
	if err := millrace.CheckURL(publisher.library); err != nil {
		return nil, err
	}
	return func(Options) (*Connection, error) {
		r := &redisPools{
			publisher: publisher.open(func(b *millrace.Broker) { b.Remember = remember }),
			source:    source.open(func(b *millrace.Broker) { b.Remember, b.ChangeFeeds, b.Serial = remember, true, true }),
		}
		return &Connection{Broker: r, Ping: r.ping, Topics: r.topics}, nil
	}, nil
}

// sourcePoolSize is the size of the connection pool shared by all routes that read from one address. Connections are opened on demand.
// A route uses at most two: one for a blocking read, and one for acknowledgements.
const sourcePoolSize = "4096"

// redisPools publishes through a separate connection pool, which blocking reads cannot exhaust. That pool keeps the default size,
// because a route may publish to many topics at a time.
type redisPools struct{ source, publisher *lazyBroker }

// Publish implements messaging.Broker.
func (r *redisPools) Publish(ctx context.Context, msgs ...messaging.Message) error {
	b, err := r.publisher.get(ctx)
	if err != nil {
		return err
	}
	err = b.Publish(ctx, msgs...)
	if partial := new(messaging.PartialError); errors.As(err, &partial) {
		partial.Broker = r
	}
	return err
}

// Subscribe implements messaging.Broker.
func (r *redisPools) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	b, err := r.source.get(ctx)
	if err != nil {
		return nil, err
	}
	return b.Subscribe(ctx, s)
}

// Close implements messaging.Broker.
func (r *redisPools) Close() error { return errors.Join(r.source.close(), r.publisher.close()) }

func (r *redisPools) ping(ctx context.Context) error {
	b, err := r.publisher.get(ctx)
	if err != nil {
		return err
	}
	return b.Client().Ping(ctx).Err()
}

func (r *redisPools) topics(ctx context.Context, pattern string) ([]string, error) {
	b, err := r.publisher.get(ctx)
	if err != nil {
		return nil, err
	}
	topics, err := streams(ctx, b.Client(), pattern)
	return filter(topics, pattern), err
}

// glob escapes the special characters of a SCAN pattern.
var glob = strings.NewReplacer(`\`, `\\`, `[`, `\[`, `]`, `\]`, `?`, `\?`, `*`, `\*`)

// streams returns the streams on all servers whose names start with the literal prefix of pattern.
func streams(ctx context.Context, c redis.UniversalClient, pattern string) (found []string, err error) {
	begin := glob.Replace(pattern[:strings.IndexAny(pattern+"*", "*>")]) + "*"
	var mu sync.Mutex // guards found: the servers of a cluster are scanned concurrently
	scan := func(ctx context.Context, c redis.UniversalClient) error {
		names := c.ScanType(ctx, 0, begin, 1000, "stream").Iterator()
		for name := range names.Vals(ctx) {
			mu.Lock()
			found = append(found, name)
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
