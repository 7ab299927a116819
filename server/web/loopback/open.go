package loopback

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// Node is the node that clients connect to. Its methods may be called from any goroutine, including during startup and shutdown.
type Node interface {
	// Serves reports whether the node is serving clients: it has started and is not shutting down.
	Serves() bool
	// CheckLogin returns an error if the credentials are wrong. The error is delayed after many failed logins from the same address.
	CheckLogin(ctx context.Context, from, to net.Addr, user, password string) error
	// UserChanges returns a counter that increases whenever a user changes, which may invalidate earlier logins.
	UserChanges() uint64
	// May reports whether a user may run a command. user is "" for a client without a login; certified is the name in the client's
	// certificate, if any.
	May(user, certified string, command [][]byte) bool
	// Dial opens a client connection with the given remote and local addresses.
	Dial(ctx context.Context, from, to net.Addr) (net.Conn, error)
	// IsHost reports whether browsers may address the node by this host name without a login.
	IsHost(name string) bool
	// WantsCertificate reports whether TLS clients must present a certificate.
	WantsCertificate() bool
}

// replyTimeout is how long the node may take to reply to a command.
const replyTimeout = 30 * time.Second

// Login is a client's user name and password.
type Login struct {
	User, Password string
	// ByToken is set if the caller has verified a read token, so no password is needed. The caller
	// must restrict the commands to what the token permits.
	ByToken bool
}

func (l *Login) user() string { return cmp.Or(l.User, "default") }

// Client is a client that uses a protocol other than RESP.
type Client struct {
	From, To net.Addr // remote and local address of its connection
	Login    *Login   // nil if the client sent no credentials
	// Forwarded is set if From is a proxy; see IsForwarded. The client then counts as remote.
	Forwarded bool
}

// Conn is a connection to the node. Callers may also bypass the Redis client library and use Wire directly.
type Conn struct {
	Redis *redisconn.Conn
	Wire  net.Conn

	node    Node
	client  Client
	changes uint64 // Node.UserChanges before the login
}

// Close closes the connection. It may be called more than once.
func (c *Conn) Close() error { return c.Redis.Close() }

// May reports whether the user may run a command. Unlike ACL DRYRUN, it requires no permission.
func (c *Conn) May(command ...[]byte) bool {
	user := ""
	if c.client.Login != nil {
		user = c.client.Login.user()
	}
	return c.node.May(user, c.client.CertifiedName(), command)
}

// IsStale reports whether any user has changed since the connection was opened, in which case its login may no longer be valid.
func (c *Conn) IsStale() bool { return c.node.UserChanges() != c.changes }

// Refused is the error for a client or request that is rejected.
type Refused struct {
	Status int // HTTP status code
	Reason string
}

// Refuse returns a *Refused with the given HTTP status and reason.
func Refuse(status int, reason string) *Refused { return &Refused{status, reason} }

func (r *Refused) Error() string { return r.Reason }

// ErrUnavailable is returned to all clients while the node is starting or shutting down.
var ErrUnavailable = Refuse(http.StatusServiceUnavailable, "the node is starting or shutting down")

var errTokenUser = Refuse(http.StatusForbidden, "the user in http-token-user is disabled or does not exist: set it to an enabled read-only user")

// Open connects to the node as a client that CLIENT LIST shows under name. A *Refused error describes what the client must do to be
// accepted. If ctx is done first, Open returns ctx.Err(). A client that may not run any command is rejected.
func Open(ctx context.Context, node Node, v Client, name string) (*Conn, error) {
	return open(ctx, node, v, name, true)
}

// OpenUnprobed is like Open, but saves a round trip: a client that may not run any command is
// rejected only at its first one.
func OpenUnprobed(ctx context.Context, node Node, v Client, name string) (*Conn, error) {
	return open(ctx, node, v, name, false)
}

func open(ctx context.Context, node Node, v Client, name string, probe bool) (*Conn, error) {
	if !node.Serves() {
		return nil, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	changes := node.UserChanges()
	if v.Login != nil && !v.Login.ByToken { // before Dial, so that delayed failed logins hold no file descriptors
		if err := node.CheckLogin(ctx, v.From, v.To, v.Login.user(), v.Login.Password); err != nil {
			return nil, AsRefused(err)
		}
	}
	nc, err := node.Dial(ctx, clientAddr{v.From, v, name}, v.To)
	if err != nil {
		return nil, err
	}
	c := &Conn{Redis: redisconn.New(nc, replyTimeout), Wire: nc, node: node, client: v, changes: changes}
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() }) // aborts the login
	err = c.authenticate(ctx, v.Login, probe)
	if !stop() { // the connection was closed, so any other error is only a consequence
		err = ctx.Err()
	}
	if err != nil {
		_ = c.Close() // the client was rejected
		return nil, err
	}
	return c, nil
}

// authenticate logs in. If probe is set, it also sends PING to detect whether the node rejects the client.
func (c *Conn) authenticate(ctx context.Context, login *Login, probe bool) error {
	if login != nil && !login.ByToken {
		if err := c.Redis.Do(ctx, "AUTH", login.user(), login.Password).Err(); err != nil {
			return AsRefused(err)
		}
	}
	if !probe {
		return nil
	}
	err := c.Redis.Client.Ping(ctx).Err()
	var refused *Refused
	err = AsRefused(err)
	if errors.As(err, &refused) && refused.Status == http.StatusUnauthorized && login != nil && login.ByToken {
		return errTokenUser
	}
	if refused != nil || c.Redis.Err() != nil {
		return cmp.Or(err, c.Redis.Err())
	}
	return nil // a user who may not run PING may still run other commands
}

// AsRefused converts an error that rejects the client itself, regardless of the command, to a *Refused. It returns other errors
// unchanged.
func AsRefused(err error) error {
	if err == nil {
		return nil
	}
	switch reply := redisconn.Error(err.Error()); { // CheckLogin returns a reply as a plain error
	case errcode.Is(reply, errcode.NoAuth, errcode.WrongPass):
		return Refuse(http.StatusUnauthorized, "authentication required: provide a valid user name and password, as for AUTH")
	case errcode.Is(reply, errcode.Denied):
		return Refuse(http.StatusForbidden, "no password is set, so only local clients are accepted: set requirepass, or set protected-mode to no")
	}
	return err
}
