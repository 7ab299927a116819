package failover

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	checkInterval = time.Second
	// gracePeriod lets commands on a replaced node finish, including reads that block for a second.
	gracePeriod = 1500 * time.Millisecond
)

// Options describes a cluster.
type Options struct {
	// Addrs are the Sentinels if Master is set, and otherwise the nodes. It must not be empty.
	Addrs  []string
	Master string
	// Username and Password are the login at Addrs.
	Username, Password string
	// AuthEmptyPassword makes a Username log in even without a Password.
	AuthEmptyPassword bool
	// TLS is nil for plain TCP. Without a ServerName, each host is verified against its own name.
	TLS *tls.Config
}

// Dialer opens connections to the current node. It is safe for concurrent use.
type Dialer struct {
	options Options
	finding syncx.Mutex // held by the dial that finds a node, so that concurrent dials share its result

	mu      sync.Mutex // guards the fields below, and node.users
	order   []string   // options.Addrs, in the order in which they are asked
	current *node      // nil if there are no connections
	suspect bool       // the next dial must check current
	demoted time.Time  // when Suspect last changed order
}

// node is a server with the connections to it.
type node struct {
	addr     string
	users    int // connections, and dials in progress
	replaced atomic.Bool
	// lifetime ends when the node has no users, or after the grace period. That closes its connections.
	lifetime context.Context
	end      context.CancelFunc
}

// New returns a Dialer. It does not connect.
func New(o Options) *Dialer {
	return &Dialer{options: o, finding: syncx.NewMutex(), order: slices.Clone(o.Addrs)}
}

// Dial connects to the current node. The error is permanent, as in messaging.Permanent, if all
// Sentinels reject the login or the master's name.
func (d *Dialer) Dial(ctx context.Context) (net.Conn, error) {
	n, err := d.acquire(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(n.lifetime, cancel) // a frozen node never completes a TLS handshake
	defer stop()
	socket, err := d.connect(ctx, n.addr)
	if err != nil {
		d.Suspect()
		d.release(n)
		return nil, err
	}
	return newConn(socket, n, func() { d.release(n) }), nil
}

// Suspect reports that the current node cannot serve commands. The node, or the Sentinel that named
// it, is asked last from now on. That order changes at most once a second, because all commands in
// progress report the same failure.
func (d *Dialer) Suspect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.suspect = true
	if time.Since(d.demoted) >= checkInterval {
		d.demoted = time.Now()
		d.order = slices.Concat(d.order[1:], d.order[:1])
	}
}

func (d *Dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	if d.options.TLS == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return (&tls.Dialer{Config: d.options.TLS}).DialContext(ctx, "tcp", addr)
}

// acquire returns the node for a new connection. The caller must release it.
func (d *Dialer) acquire(ctx context.Context) (*node, error) {
	if err := d.finding.LockContext(ctx); err != nil {
		return nil, d.notFound([]error{err})
	}
	defer d.finding.Unlock()
	if n := d.acquireTrusted(); n != nil {
		return n, nil
	}
	found, err := d.find(ctx, nil)
	if err != nil {
		return nil, err
	}
	found.source.close()

	d.mu.Lock()
	defer d.mu.Unlock()
	d.acceptLocked(found)
	if d.current == nil {
		n := &node{addr: found.addr}
		n.lifetime, n.end = context.WithCancel(context.Background())
		d.current = n
		go d.watch(n)
	}
	d.current.users++
	return d.current, nil
}

// acquireTrusted returns the current node, or nil if there is none or it needs a check.
func (d *Dialer) acquireTrusted() *node {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current == nil || d.suspect {
		return nil
	}
	d.current.users++
	return d.current
}

func (d *Dialer) release(n *node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n.users--
	if n.users > 0 {
		return
	}
	n.end()
	if d.current == n {
		d.current = nil
	}
}

// acceptLocked prefers the source of an answer from now on, and replaces the current node if the
// answer names another.
func (d *Dialer) acceptLocked(found answer) {
	first := slices.Index(d.order, found.source.addr)
	d.order = slices.Concat(d.order[first:], d.order[:first])
	d.suspect = false
	if old := d.current; old != nil && old.addr != found.addr {
		d.current = nil
		old.replaced.Store(true)
		time.AfterFunc(gracePeriod, old.end)
	}
}

// watch checks the choice of a node until the node is replaced or has no connections.
func (d *Dialer) watch(n *node) {
	var kept *source
	for syncx.Sleep(n.lifetime, checkInterval) && !n.replaced.Load() {
		began := time.Now()
		found, err := d.find(n.lifetime, kept)
		kept = found.source
		if err != nil {
			continue // invariant 4
		}
		d.mu.Lock()
		if d.current == n && d.demoted.Before(began) { // otherwise the answer is out of date
			d.acceptLocked(found)
		}
		d.mu.Unlock()
	}
	kept.close()
}
