package api

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

const (
	// clientName is the name of the API's connections in CLIENT LIST.
	clientName = "api"
	// maxPipes is the maximum number of shared connections per user and address. One is enough as long as replies keep arriving. New
	// calls avoid a connection that has been stalled for longer than slowAfter, for example by a partition without a leader.
	maxPipes  = 16
	slowAfter = 50 * time.Millisecond
	// idleTimeout is how long an unused shared connection is kept open.
	idleTimeout = 30 * time.Second
)

// pool holds the shared, pipelined connections (pipes) through which API calls run commands on the node.
type pool struct {
	node loopback.Node

	mu      sync.Mutex
	callers map[callerKey]*caller
	closed  bool
	running sync.WaitGroup // one goroutine per pipe
}

// callerKey identifies a caller. Calls with the same key share pipes.
type callerKey struct {
	loopback.Login
	hasLogin  bool // whether Login is set
	host      string
	forwarded bool
	certified string // name in the client's certificate
	lane      lane
}

// lane is a class of commands that has its own connections.
type lane int

const (
	common lane = iota
	// reads of stream entries may wait for the disk, and must not delay other commands.
	reads
	// writes are the commands that producers and workers send for each entry.
	writes
)

func laneOf(cmd redis.Cmder) lane {
	switch cmd.Args()[0] {
	case "XRANGE", "XREVRANGE", "XREAD", "XQ.RANGE", "XQ.SCHEDULED", "XQ.JOB", "XQ.JOBS", "XQ.WORKFLOW":
		return reads
	case "XADD", "EVAL", "XACK", "XQ.ACK", "XQ.NACK", "XQ.TOUCH", "XQ.SCHEDULE", "PUBLISH":
		return writes
	}
	return common
}

func keyOf(v loopback.Client, in lane) callerKey {
	k := callerKey{hasLogin: v.Login != nil, forwarded: v.Forwarded, certified: v.CertifiedName(), lane: in}
	if k.hasLogin {
		k.Login = *v.Login
	}
	if host, _, err := net.SplitHostPort(v.From.String()); err == nil {
		k.host = host
	}
	return k
}

// caller holds the shared connections of one user at one address.
type caller struct {
	mu      sync.Mutex
	pipes   []*pipe
	opening *opening // nil unless a pipe is being opened
	gone    bool     // removed from the pool
}

// opening is a pipe that is being opened. All calls that need a pipe wait for it and share its error, so a thousand calls with a wrong
// password count as one failed login.
type opening struct {
	done chan struct{}
	err  error
}

// pipe returns a shared connection for a client's commands, and opens one if necessary.
func (p *pool) pipe(ctx context.Context, v loopback.Client, in lane) (*pipe, error) {
	for {
		c, err := p.caller(keyOf(v, in))
		if err != nil {
			return nil, err
		}
		one, o, mine := c.pipe(p.node.UserChanges())
		switch {
		case one != nil:
			return one, nil
		case mine:
			p.open(ctx, c, o, v, in)
			p.forget(keyOf(v, in), c) // removes the caller only if it has no connection, so that failed logins do not accumulate
		case o != nil:
			select {
			case <-o.done:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if o != nil && o.err != nil && (mine || !isContextError(o.err)) {
			return nil, o.err
		}
	}
}

// isContextError reports whether a call failed only because its own client canceled it or timed out.
func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

func (p *pool) caller(key callerKey) (*caller, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, loopback.ErrUnavailable
	}
	c := p.callers[key]
	if c == nil {
		c = new(caller)
		p.callers[key] = c
	}
	return c, nil
}

// pipe returns either a connection that accepts new calls, or the connection attempt to wait for. If mine is true, the calling
// goroutine must make that attempt. Both are nil if c has been removed from the pool.
func (c *caller) pipe(changes uint64) (one *pipe, o *opening, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gone {
		return nil, nil, false
	}
	now := time.Now().UnixNano()
	var last *pipe
	good := 0
	for _, one := range c.pipes {
		since, idle := one.idle()
		switch {
		case one.changes != changes: // a user has changed since the pipe was opened, so its login may no longer be valid
			one.closeIdle()
			continue
		case idle || now-since < int64(slowAfter):
			return one, nil, false
		}
		last = one
		good++
	}
	if good >= maxPipes {
		return last, nil, false
	}
	mine = c.opening == nil
	if mine {
		c.opening = &opening{done: make(chan struct{})}
	}
	return nil, c.opening, mine
}

// open opens a shared connection for c, and reports the result through o.
func (p *pool) open(ctx context.Context, c *caller, o *opening, v loopback.Client, in lane) {
	changes := p.node.UserChanges() // read first, so that a change during the login forces another login
	conn, err := loopback.Open(ctx, p.node, v, clientName)
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(o.done)
	c.opening = nil
	if err == nil && c.gone {
		_ = conn.Close() // nothing was sent
		err = loopback.ErrUnavailable
	}
	o.err = err
	if err != nil {
		return
	}
	conn.Redis.SetTimeout(0) // calls have their own deadlines
	one := newPipe(conn.Redis, changes)
	c.pipes = append(c.pipes, one)
	p.running.Go(func() {
		one.run(in)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.pipes = slices.DeleteFunc(c.pipes, func(other *pipe) bool { return other == one })
	})
}

// dial opens a dedicated connection for a client that has been admitted.
func (p *pool) dial(ctx context.Context, v loopback.Client) (*redisconn.Conn, error) {
	conn, err := loopback.OpenUnprobed(ctx, p.node, v, clientName)
	if err != nil {
		return nil, err
	}
	conn.Redis.SetTimeout(0) // commands may block
	return conn.Redis, nil
}

// run closes idle pipes until ctx is done, and then closes all pipes.
func (p *pool) run(ctx context.Context) {
	tick := time.NewTicker(idleTimeout)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			p.closeUnused(now.Add(-idleTimeout).UnixNano())
		case <-ctx.Done():
			p.mu.Lock()
			p.closed = true
			p.mu.Unlock()
			p.closeUnused(time.Now().UnixNano())
			p.running.Wait()
			return
		}
	}
}

// closeUnused closes the pipes that have been idle since the given time, and removes callers without pipes. Once the pool is closed,
// it closes all pipes.
func (p *pool) closeUnused(since int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, c := range p.callers {
		c.mu.Lock()
		for _, one := range c.pipes {
			if p.closed {
				one.close()
			} else if last, idle := one.idle(); idle && last < since {
				one.closeIdle()
			}
		}
		c.mu.Unlock()
		p.forgetLocked(key, c)
	}
}

func (p *pool) forget(key callerKey, c *caller) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forgetLocked(key, c)
}

func (p *pool) forgetLocked(key callerKey, c *caller) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gone && (len(c.pipes) == 0 && c.opening == nil || p.closed) {
		c.gone = true
		delete(p.callers, key)
	}
}
