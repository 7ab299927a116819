package redisconn

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// ErrClosed means that a command was not sent, because either side had closed the connection.
var ErrClosed = errors.New("the connection is closed")

// bufferSize is an eighth of go-redis' default, as many connections serve only one request.
const bufferSize = 4 << 10

// Conn is a go-redis client with exactly one connection. One goroutine at a time may run commands;
// any may call Close and Err. A context does not interrupt a command that was sent, but Close does.
type Conn struct {
	// Client has the typed commands. Embedding it would add 0.8 MB of wrappers to the binary.
	Client    redis.Cmdable
	client    client
	subscribe func(ctx context.Context, channels []string) Subscription
	socket    *socket
}

// client is the rest of what Conn uses of a *redis.Client. See invariant 4.
type client interface {
	Do(ctx context.Context, args ...any) *redis.Cmd
	Process(ctx context.Context, cmd redis.Cmder) error
	Close() error
}

// Subscription is the part of a *redis.PubSub that callers use. See invariant 4.
type Subscription interface {
	PSubscribe(ctx context.Context, patterns ...string) error
	Receive(ctx context.Context) (any, error)
	ReceiveMessage(ctx context.Context) (*redis.Message, error)
}

// Subscribe subscribes to the channels, if there are any. Receive reports an error. Afterwards, only
// the Subscription may send commands.
func (c *Conn) Subscribe(ctx context.Context, channels ...string) Subscription {
	return c.subscribe(ctx, channels)
}

// Do runs a command.
func (c *Conn) Do(ctx context.Context, args ...any) *redis.Cmd { return c.client.Do(ctx, args...) }

// Process runs a typed command.
func (c *Conn) Process(ctx context.Context, cmd redis.Cmder) error { return c.client.Process(ctx, cmd) }

// Pipeline begins a pipeline.
func (c *Conn) Pipeline() redis.Pipeliner { return c.Client.Pipeline() }

// New returns a client that owns nc. It sends nothing. timeout is as in SetTimeout.
func New(nc net.Conn, timeout time.Duration) *Conn {
	s := &socket{Conn: nc, timeout: timeout}
	client := redis.NewClient(&redis.Options{
		Addr:                     "socket", // only a label
		Dialer:                   s.lend,
		Protocol:                 2,
		DisableIdentity:          true,
		MaxRetries:               -1,
		PoolSize:                 1,
		PipelinePoolSize:         -1, // pipelines use the same connection
		ConnMaxIdleTime:          -1,
		DialTimeout:              -1,
		ReadTimeout:              -2, // the socket sets the deadlines
		WriteTimeout:             -2,
		ReadBufferSize:           bufferSize,
		WriteBufferSize:          bufferSize,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	client.AddHook(hook{s})
	subscribe := func(ctx context.Context, channels []string) Subscription { return client.Subscribe(ctx, channels...) }
	return &Conn{Client: client, client: client, subscribe: subscribe, socket: s}
}

// SetTimeout limits each read and write on the socket; 0 means no limit. A long pipeline therefore
// does not time out while replies keep arriving.
func (c *Conn) SetTimeout(timeout time.Duration) {
	c.socket.timeout = timeout
	_ = c.socket.SetDeadline(time.Time{}) // if the socket is closed, the next command fails too
}

// Err returns the error that ended the connection, or nil if it is usable.
func (c *Conn) Err() error { return c.socket.err() }

// Close closes the connection. It may be called more than once.
func (c *Conn) Close() error {
	c.socket.fail(ErrClosed)
	_ = c.client.Close() // fails only if it is already closed
	return nil
}

// hook implements redis.Hook.
type hook struct{ socket *socket }

func (hook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook omits the HELLO with which go-redis starts. go-redis ignores its error reply, and so
// would hide why a server rejects the connection, as with DENIED or at maxclients.
func (h hook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if _, typed := cmd.(*redis.MapStringInterfaceCmd); typed && cmd.Name() == "hello" {
			return nil
		}
		return h.socket.afterCommand(next(ctx, cmd))
	}
}

func (h hook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return h.socket.afterCommand(next(ctx, cmds))
	}
}

// Args converts texts to arguments of a command.
func Args[T ~string](texts []T) []any {
	args := make([]any, len(texts))
	for i, text := range texts {
		args[i] = string(text)
	}
	return args
}
