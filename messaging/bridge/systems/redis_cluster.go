package systems

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// The option addr names further nodes, of Millrace or of a Redis Cluster. Only the latter needs a
// client that follows redirections, so the first use asks the server which one it is.

// redisAddress is an address in the forms for both kinds of client.
type redisAddress struct {
	library string // for millrace.Open
	cluster string // for redis.ParseClusterURL; empty unless it can name a Redis Cluster
}

func newRedisAddress(u url.URL, options url.Values) redisAddress {
	without := func(names ...string) string {
		kept := maps.Clone(options)
		for _, name := range names {
			kept.Del(name)
		}
		u.RawQuery = kept.Encode()
		return u.String()
	}
	if !options.Has("addr") || options.Has("master_name") {
		return redisAddress{library: without()}
	}
	return redisAddress{
		library: without("max_redirects", "read_only", "route_by_latency", "route_by_latency_tolerance", "route_randomly", "failing_timeout_seconds"),
		cluster: without("ssl_ca_certs", "ssl_certfile", "ssl_keyfile", "skip_verify", "db"),
	}
}

func (a redisAddress) open(configure func(*millrace.Broker)) *lazyBroker {
	return &lazyBroker{address: a, configure: configure, mu: syncx.NewMutex()}
}

// connect returns the broker that suits the server.
func (a redisAddress) connect(ctx context.Context) (*millrace.Broker, error) {
	b, err := millrace.Open(a.library)
	if err != nil || a.cluster == "" {
		return b, err
	}
	is, err := isRedisCluster(ctx, b.Client())
	if err == nil && !is {
		return b, nil
	}
	defer b.Close()
	if err != nil {
		return nil, err
	}
	o, err := redis.ParseClusterURL(a.cluster)
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), a.cluster, "the address"))
	}
	library := b.Client().(*redis.Client).Options()
	o.TLSConfig, o.AuthEmptyPassword = library.TLSConfig, library.AuthEmptyPassword
	o.MaxRetries, o.ContextTimeoutEnabled = -1, true // no retries in the client: package messaging retries, with the same message IDs
	o.ClusterStateReloadInterval = time.Second       // a failed node sends no redirection that would cause a reload
	return millrace.New(redis.NewClusterClient(o)), nil
}

// isRedisCluster needs no permission: HELLO has none, and neither has the error of a command without its arguments.
func isRedisCluster(ctx context.Context, c redis.UniversalClient) (bool, error) {
	hello := redis.NewMapStringInterfaceCmd(ctx, "HELLO")
	if err := c.Process(ctx, hello); err != nil || hello.Val()["mode"] != "cluster" {
		return false, err
	}
	err := c.Do(ctx, "MILLRACE").Err()
	if errcode.Is(err, errcode.WrongArity, errcode.UnknownCommand) {
		return errcode.Is(err, errcode.UnknownCommand), nil
	}
	return false, err
}

// lazyBroker connects at its first use.
type lazyBroker struct {
	address   redisAddress
	configure func(*millrace.Broker)

	mu     syncx.Mutex
	broker *millrace.Broker // nil before the first use
}

func (l *lazyBroker) get(ctx context.Context) (*millrace.Broker, error) {
	if err := l.mu.LockContext(ctx); err != nil {
		return nil, err
	}
	defer l.mu.Unlock()
	if l.broker == nil {
		b, err := l.address.connect(ctx)
		if err != nil {
			return nil, err
		}
		l.configure(b)
		l.broker = b
	}
	return l.broker, nil
}

func (l *lazyBroker) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broker == nil {
		return nil
	}
	return l.broker.Close()
}
