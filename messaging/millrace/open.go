package millrace

import (
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// Open returns a Broker for the server or cluster at url. It connects lazily. The URL has one of
// these forms, with special characters in passwords percent-encoded:
//
//	redis://user:password@host:6379/0
//	redis://user:password@node1:6379/0?addr=node2:6379&addr=node3:6379
//	redis://:sentinelpassword@node1:26379/0?addr=node2:26379&master_name=mymaster&username=user&password=password
//
// A user without a password, as in redis://ann@host, logs in with an empty one. With a client
// certificate it does not log in, so the certificate determines the user.
//
// With the second and third form, the broker uses one node at a time, and checks it every second.
// With the second, it moves to the next node if its node is silent for a second, is down, or has
// lost its quorum. With the third, it moves when the Sentinels name another master; Publish and
// Consumer.Run fail at once if all Sentinels reject the login or the name. Commands on the old node
// get 1.5 s to finish, and are then retried.
//
// A cluster with "routing: redirect" needs no option: the broker sends MILLRACE PROXY, so that its
// node forwards commands. The user needs +millrace|proxy, which +@connection includes. See New to
// save that network hop.
//
// rediss:// selects TLS, for Sentinels and nodes. Each certificate must match the host name under
// which the server is listed or announced. The options are:
//
//   - ssl_ca_certs: the PEM file of a private CA, which is trusted instead of the system's.
//   - ssl_certfile and ssl_keyfile: the PEM files of a client certificate.
//   - pool_size: the size of the pool, by default 10 connections per CPU. Each consumer occupies
//     one.
//   - read_timeout: the longest wait for a reply, such as 10s; default 5 s.
//   - The other options of redis.ParseURL.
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
