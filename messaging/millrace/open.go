package millrace

import (
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// Open returns a Broker for the server or cluster at url. It connects lazily. The URL has one of
// these forms, with rediss:// for TLS:
//
//	redis://user:password@host:6379/0
//	redis://user:password@node1:6379/0?addr=node2:6379&addr=node3:6379
//	redis://:sentinelpassword@node1:26379/0?addr=node2:26379&master_name=mymaster&username=user&password=password
//
// With the second form the broker uses one node at a time, and moves to the next if that node fails.
// With the third it uses the master that the Sentinels name. A cluster with "routing: redirect" needs
// no option.
//
// The options ssl_ca_certs, ssl_certfile and ssl_keyfile name the PEM files of a private CA and of a
// client certificate. All others, such as pool_size, are those of redis.ParseURL.
func Open(url string) (*Broker, error) {
	o, cluster, err := parseURL(url)
	if err != nil {
		return nil, fmt.Errorf("invalid URL: %w", err)
	}
	o.MaxRetries = -1 // package messaging retries, with the same IDs
	o.ContextTimeoutEnabled = true
	route := new(routing)
	o.OnConnect = route.requestForwarding
	if cluster != nil {
		route.dialer = failover.New(*cluster)
		o.Dialer = route.dial
	}
	client := redis.NewClient(o)
	client.AddHook(route)
	return New(client), nil
}
