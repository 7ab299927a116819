package redisimport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Source is the running Redis or Valkey to import: a standalone server, a Sentinel, or any node of a Redis Cluster.
type Source struct {
	Name             string // for messages
	Network, Addr    string
	TLS              *tls.Config // nil disables TLS
	User, Password   string
	Master           string // master name in the Sentinel; may be empty if there is only one
	SentinelPassword string // if empty, Password and no password are tried

	monitored atomic.Bool // the address is that of a Sentinel
}

// server is one process of a source.
type server struct {
	source         *Source
	network, addr  string
	user, password string
}

func (s *Source) seed() server { return server{s, s.Network, s.Addr, s.User, s.Password} }

// at returns the server at an address that another server has reported.
func (s *Source) at(addr string) server { return server{s, "tcp", addr, s.User, s.Password} }

func (s server) String() string {
	if s.addr == s.source.Addr {
		return s.source.Name
	}
	return s.addr
}

func (s server) dial(ctx context.Context) (net.Conn, error) {
	plain := &net.Dialer{Timeout: 5 * time.Second}
	if s.source.TLS == nil {
		return plain.DialContext(ctx, s.network, s.addr)
	}
	secure := &tls.Dialer{NetDialer: plain, Config: s.source.TLS}
	conn, err := secure.DialContext(ctx, s.network, s.addr)
	if s.addr == s.source.Addr || !errors.As(err, new(x509.HostnameError)) {
		return conn, err
	}
	// Servers report each other's IP addresses, but often share a certificate for the host name that clients use.
	secure.Config = s.source.TLS.Clone()
	secure.Config.ServerName, _, _ = net.SplitHostPort(s.source.Addr)
	return secure.DialContext(ctx, s.network, s.addr)
}

// login returns the command that authenticates, or nil.
func (s server) login() []string {
	switch {
	case s.user != "":
		return []string{"AUTH", s.user, s.password}
	case s.password != "":
		return []string{"AUTH", s.password}
	}
	return nil
}

// ioTimeout is how long a Redis may be silent. A master pings its replicas every 10 s.
const ioTimeout = 60 * time.Second

// clientName is the name of the import's connections to the Redis.
const clientName = "millrace-import"

// client runs ordinary commands on a server. It reconnects when the connection breaks, so every command must be idempotent. It is not
// safe for concurrent use.
type client struct {
	server
	// retryForever makes the client retry until its context is done, instead of once.
	retryForever bool
	conn         *redisconn.Conn   // nil if not connected
	duplex       *redisconn.Duplex // extends conn
	database     int
}

// batch runs commands in a database and returns their replies. Error replies appear in the result as redis.Error values.
func (c *client) batch(ctx context.Context, database int, calls []call) ([]any, error) {
	if len(calls) == 0 {
		return nil, nil
	}
	var replies []any
	err := c.retry(ctx, database, func() (err error) {
		replies, err = roundTrip(c.duplex, calls)
		if i := slices.IndexFunc(replies, isTemporary); i >= 0 {
			return replies[i].(error)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return replies, nil
}

// process runs a command that does not depend on the database, and stores the result in cmd.
func (c *client) process(ctx context.Context, cmd redis.Cmder) {
	err := c.retry(ctx, c.database, func() error {
		err := c.conn.Process(ctx, cmd)
		if err == redis.Nil || redisconn.IsReply(err) && !isTemporary(err) {
			return nil
		}
		return err
	})
	if err != nil {
		cmd.SetErr(err)
	}
}

// do is like process for a reply that needs no special type.
func (c *client) do(ctx context.Context, args ...any) *redis.Cmd {
	cmd := redis.NewCmd(ctx, args...)
	c.process(ctx, cmd)
	return cmd
}

// retry calls run once the client is authenticated and has selected the database. If run fails, it
// is repeated on a new connection.
func (c *client) retry(ctx context.Context, database int, run func() error) error {
	for try := 0; ; try++ {
		connected := c.conn != nil
		err := c.try(ctx, database, run)
		if err == nil {
			return nil
		}
		c.close()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case redisconn.IsReply(err) && !isTemporary(err), !c.retryForever && !connected:
			return err
		case try > 0:
			syncx.Sleep(ctx, 200*time.Millisecond)
		}
	}
}

// isTemporary reports whether an error reply means that the server is temporarily unable to run commands.
func isTemporary(reply any) bool {
	err, _ := reply.(redis.Error)
	rule := errcode.RuleOf(err)
	return rule.Retry == errcode.Soon && !rule.MayHaveRun
}

func (c *client) try(ctx context.Context, database int, run func() error) error {
	fresh := c.conn == nil
	if fresh {
		conn, err := c.dial(ctx)
		if err != nil {
			return c.explainConnectError(err)
		}
		c.conn = redisconn.New(conn, ioTimeout)
		c.duplex = redisconn.NewDuplex(c.conn)
		c.database = 0
	}
	conn := c.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if fresh {
		if err := c.handshake(ctx); err != nil {
			return c.explainConnectError(err)
		}
	}
	if database != c.database {
		if err := conn.Do(ctx, "SELECT", database).Err(); err != nil {
			return err
		}
		c.database = database
	}
	return run()
}

func (c *client) handshake(ctx context.Context) error {
	if login := c.login(); login != nil {
		if err := c.conn.Do(ctx, toAny(login)...).Err(); err != nil {
			return err
		}
	}
	// Errors of both commands are ignored. The name hides the import from the web console's client list. NO-TOUCH keeps the import's
	// reads from affecting eviction.
	c.conn.Do(ctx, "CLIENT", "SETNAME", clientName)
	c.conn.Do(ctx, "CLIENT", "NO-TOUCH", "ON")
	return c.conn.Err()
}

// explainConnectError adds the likely cause to an error from dialing or from the handshake.
func (s server) explainConnectError(err error) error {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
	case s.source.TLS == nil && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, redisconn.ErrClosed)):
		return fmt.Errorf("%w: the server closed the connection; if the port uses TLS, use rediss://", err)
	case s.source.TLS != nil && !redisconn.IsReply(err):
		return fmt.Errorf("%w: check that the port uses TLS, and whether the server requires a client certificate (--from-cert)", err)
	}
	return err
}

func (c *client) close() {
	if c.conn != nil {
		_ = c.conn.Close() // no writes are pending
		c.conn, c.duplex = nil, nil
	}
}

// with calls f with a client that is closed afterwards.
func (s server) with(f func(*client) error) error {
	c := &client{server: s}
	defer c.close()
	return f(c)
}
