package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// opTimeout is the clients' reply timeout. patience is the timeout for commands that must succeed.
const (
	opTimeout = 5 * time.Second
	patience  = waittest.Patience
)

// session is a client connection that uses go-redis.
type session struct {
	client  *redis.Client
	timeout time.Duration
}

// connect returns a session with one node. Its first command dials the node.
func (c *cluster) connect(i int) session {
	o := c.options(i, c.timeout)
	o.Protocol = 2
	return session{redis.NewClient(o), c.timeout}
}

// Close implements workload.Conn.
func (s session) Close() error { return s.client.Close() }

// Do implements workload.Conn.
func (s session) Do(commands ...[]string) (replies []any, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), s.timeout)
	defer cancel()
	p := s.client.Pipeline()
	for _, words := range commands {
		args := make([]any, len(words))
		for i, word := range words {
			args[i] = word
		}
		p.Do(ctx, args...)
	}
	all, _ := p.Exec(ctx) // errors are checked per reply
	for _, one := range all {
		value, err := one.(*redis.Cmd).Result()
		var reply redis.Error
		var network *net.OpError
		switch {
		case err == nil || errors.Is(err, redis.Nil):
			replies = append(replies, value)
		case errors.As(err, &network) && network.Op == "dial":
			return replies, fmt.Errorf("%w: %w", workload.ErrNotSent, err)
		case errors.As(err, &reply):
			replies = append(replies, workload.Error(err.Error()))
		default:
			return replies, err
		}
	}
	return replies, nil
}
