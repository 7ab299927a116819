package millrace

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// routing lets an ordinary client use a cluster. It is a redis.Hook.
type routing struct {
	dialer *failover.Dialer       // nil for a URL with one server
	advice atomic.Pointer[string] // how to avoid MOVED; nil unless a node has declined to forward
}

// dial implements redis.Options.Dialer.
func (r *routing) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	conn, err := r.dialer.Dial(ctx)
	if err != nil {
		// go-redis removes the outermost wrapper from the error of a new connection.
		return nil, fmt.Errorf("%w", err)
	}
	return conn, nil
}

// requestForwarding implements redis.Options.OnConnect. It sends MILLRACE PROXY only to a node that
// redirects, because other servers would record a denied or unknown command. HELLO needs no
// permission. A rejection is no error, as the node still serves the partitions that it leads.
func (r *routing) requestForwarding(ctx context.Context, c *redis.Conn) error {
	hello := redis.NewMapStringInterfaceCmd(ctx, "HELLO")
	err := c.Process(ctx, hello)
	if hello.Val()["mode"] == "cluster" {
		err = c.Do(ctx, "MILLRACE", "PROXY").Err()
		switch {
		case errcode.Is(err, errcode.NoPerm):
			r.advice.Store(new("the user needs +millrace|proxy"))
		case errcode.IsUnknown(err):
			r.advice.Store(new("for a Redis Cluster, pass a redis.ClusterClient to millrace.New"))
		}
	}
	if redisconn.IsFailure(err) {
		return err
	}
	return nil
}

func (*routing) DialHook(next redis.DialHook) redis.DialHook { return next }

func (r *routing) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		return r.observe(next(ctx, cmd))
	}
}

func (r *routing) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if err == nil {
			return nil
		}
		for _, cmd := range cmds {
			cmd.SetErr(r.observe(cmd.Err()))
		}
		return r.observe(err)
	}
}

// observe leaves a node that cannot serve commands, and adds the remedy to a redirection.
func (r *routing) observe(err error) error {
	if err == nil {
		return nil
	}
	rule := errcode.RuleOf(err)
	if rule.Reconnect && r.dialer != nil {
		r.dialer.Suspect()
	}
	if advice := r.advice.Load(); advice != nil && rule.Code == errcode.Moved {
		return fmt.Errorf("%w: %s", err, *advice)
	}
	return err
}
