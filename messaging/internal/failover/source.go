package failover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// askTimeout limits a request to one address, including the connection and the login.
const askTimeout = 3 * time.Second

var (
	errUnknownMaster = errors.New("unknown name: compare master_name with the setting sentinel-name")
	errSilent        = fmt.Errorf("no reply within %s", askTimeout)
)

// source is a Sentinel, or a node that is asked about itself.
type source struct {
	addr string
	conn *redisconn.Conn // nil before the first request
}

// close does nothing if s is nil.
func (s *source) close() {
	if s != nil && s.conn != nil {
		_ = s.conn.Close() // never fails
	}
}

// ask returns the answer of a source. After a failure, the source is closed.
func (d *Dialer) ask(ctx context.Context, s *source) answer {
	ctx, cancel := context.WithTimeoutCause(ctx, askTimeout, errSilent)
	defer cancel()
	addr, err := d.exchange(ctx, s)
	if err == nil {
		return answer{addr: addr, source: s}
	}
	s.close()
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return answer{err: fmt.Errorf("%s: %w", s.addr, err)}
}

func (d *Dialer) exchange(ctx context.Context, s *source) (addr string, err error) {
	isNew := s.conn == nil
	if isNew {
		socket, err := d.connect(ctx, s.addr)
		if err != nil {
			return "", err
		}
		s.conn = redisconn.New(socket, 0)
	}
	stop := context.AfterFunc(ctx, s.close)
	defer stop()
	var denied error
	if isNew {
		denied = d.logIn(ctx, s.conn)
	}
	if redisconn.IsFailure(denied) {
		return "", denied
	}
	if d.options.Master == "" {
		return s.addr, ping(ctx, s.conn)
	}
	addr, err = masterAddr(ctx, s.conn, d.options.Master)
	// A rejected login matters only if the Sentinel requires one.
	if denied != nil && errcode.Is(err, errcode.NoAuth) {
		return "", denied
	}
	return addr, err
}

func (d *Dialer) logIn(ctx context.Context, c *redisconn.Conn) error {
	switch o := &d.options; {
	case o.Username != "" && (o.Password != "" || o.AuthEmptyPassword):
		return c.Do(ctx, "AUTH", o.Username, o.Password).Err()
	case o.Password != "":
		return c.Do(ctx, "AUTH", o.Password).Err()
	}
	return nil
}

// ping accepts an error that any other node would return too, such as NOAUTH. The client's own
// connection then reports it.
func ping(ctx context.Context, c *redisconn.Conn) error {
	err := c.Do(ctx, "PING").Err()
	if redisconn.IsFailure(err) || errcode.RuleOf(err).Reconnect {
		return err
	}
	return nil
}

func masterAddr(ctx context.Context, c *redisconn.Conn, name string) (string, error) {
	reply, err := c.Do(ctx, "SENTINEL", "get-master-addr-by-name", name).StringSlice()
	switch {
	case errcode.IsUnknown(err):
		return "", fmt.Errorf("not a Sentinel: %w", err)
	case redisconn.IsFailure(err), redisconn.IsReply(err):
		return "", err
	case len(reply) != 2:
		return "", errUnknownMaster
	}
	return net.JoinHostPort(reply[0], reply[1]), nil
}
