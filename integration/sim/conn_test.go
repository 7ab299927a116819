package sim

import (
	"cmp"
	"context"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// opTimeout is how long a client waits for a reply.
const opTimeout = 10 * time.Second

// conn is a RESP2 client connection.
type conn struct {
	*resptest.Conn
	patience time.Duration // 0 means opTimeout
}

// connect opens a connection to a member.
func (w *world) connect(i int) (*conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), opTimeout)
	defer cancel()
	c, err := w.network.Dial(clientAddr)(ctx, w.members[i].addr)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: resptest.NewConn(c)}, nil
}

// Do implements workload.Conn.
func (c *conn) Do(commands ...[]string) (replies []any, err error) { return c.Stream(0, commands...) }

// Stream is like Do, but sends the commands at intervals.
func (c *conn) Stream(every time.Duration, commands ...[]string) (replies []any, err error) {
	if err := c.SetDeadline(time.Now().Add(cmp.Or(c.patience, opTimeout))); err != nil {
		return nil, err
	}
	var b []byte
	for i, args := range commands {
		b = append(b, resptest.Encode(args)...)
		if every > 0 || i == len(commands)-1 {
			if _, err := c.Write(b); err != nil {
				return nil, err
			}
			b = b[:0]
			time.Sleep(every)
		}
	}
	for range commands {
		r, err := c.Receive()
		if err != nil {
			return replies, err
		}
		replies = append(replies, r)
	}
	return replies, nil
}

// ask sends one command to a member, on a new connection.
func (w *world) ask(i int, args ...string) (any, error) {
	c, err := w.connect(i)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return workload.One(c, args...)
}
