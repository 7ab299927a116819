package resp

import (
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/redcon"
)

// redconFrontend serves connections through redcon's server, which accepts them and runs a
// goroutine per connection. That goroutine owns the session: it reads the client's commands through
// a guard, and dispatches them.
type redconFrontend struct {
	server *Server
	handle redcon.HandlerFunc // dispatchRedcon; tests wrap it
	stats  *ownerStats
	wg     sync.WaitGroup // per-connection goroutines
	done   chan struct{}  // closed when run's context is done
	woken  atomic.Bool    // a session was notified since the last flush

	mu    sync.Mutex
	conns map[*redconConn]struct{}
}

func newRedconFrontend(srv *Server) frontend {
	return &redconFrontend{
		server: srv, handle: dispatchRedcon, stats: srv.newOwnerStats(), done: make(chan struct{}),
		conns: make(map[*redconConn]struct{}),
	}
}

func (f *redconFrontend) adopt(ln net.Listener) net.Listener { return ln }

func (f *redconFrontend) run(ctx context.Context, listeners []net.Listener) error {
	var serving sync.WaitGroup
	f.wg.Add(len(listeners)) // added up front, so that one listener cannot call Wait while another adds the first connection
	for _, ln := range listeners {
		wrapped := &redconListener{Listener: ln, frontend: f}
		server := redcon.NewServerNetwork(ln.Addr().Network(), ln.Addr().String(), f.handle, nil, f.closed)
		serving.Go(func() { _ = server.Serve(wrapped) }) // returns nil when the listener is closed
	}
	f.sweep(ctx)
	closeAll(listeners)
	close(f.done)
	f.each((*redconConn).forceClose)
	serving.Wait()
	f.wg.Wait()
	return nil
}

// dispatchRedcon is redcon's command handler.
func dispatchRedcon(rc redcon.Conn, cmd redcon.Command) {
	rc.NetConn().(*redconConn).dispatch(cmd)
}

// closed is called by redcon when a connection's goroutine exits.
func (f *redconFrontend) closed(rc redcon.Conn, _ error) {
	c := rc.NetConn().(*redconConn)
	f.mu.Lock()
	delete(f.conns, c)
	f.mu.Unlock()
	f.server.connsClosed(1)
	f.wg.Done()
}

func (f *redconFrontend) each(fn func(*redconConn)) {
	f.mu.Lock()
	all := make([]*redconConn, 0, len(f.conns))
	for c := range f.conns {
		all = append(all, c)
	}
	f.mu.Unlock()
	for _, c := range all {
		fn(c)
	}
}

func (f *redconFrontend) drain() { f.each((*redconConn).signal) }

// flush yields to the goroutines that notify has woken. They are queued on the caller's thread,
// which would otherwise block in its next sync before they have sent their replies.
func (f *redconFrontend) flush() {
	if f.woken.Swap(false) {
		runtime.Gosched()
	}
}

// discard is a no-op.
func (f *redconFrontend) discard() {}

// submitGathered is a no-op: each connection submits its requests immediately.
func (f *redconFrontend) submitGathered() {}

func (f *redconFrontend) handOff() {}

func (f *redconFrontend) resume() { f.each((*redconConn).signal) }

// sweep checks the timeouts of all connections until ctx is done.
func (f *redconFrontend) sweep(ctx context.Context) {
	t := time.NewTicker(tick)
	defer t.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			f.each((*redconConn).checkNotReading)
			if now.Sub(last) >= sweepEvery || f.server.stopping.Load() {
				last = now
				f.each((*redconConn).sweep)
			}
		}
	}
}

// redconListener creates a session for each accepted connection.
type redconListener struct {
	net.Listener
	frontend *redconFrontend
	backoff  acceptBackoff
	ended    sync.Once // marks the end of accepting
}

// Accept returns an error only when the listener is closed and no connection is left, because redcon reacts to the error by closing
// all connections.
func (l *redconListener) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		switch {
		case err == nil:
			l.backoff = 0
			return l.frontend.register(nc), nil
		case errors.Is(err, net.ErrClosed):
			<-l.frontend.done
			l.ended.Do(l.frontend.wg.Done)
			l.frontend.wg.Wait()
			return nil, err
		default:
			l.frontend.server.log.Warn("cannot accept client connection", "code", "node-accept-failed", "err", err)
			l.backoff.wait(l.frontend.done)
		}
	}
}

// register creates the session for a new connection. If the connection is rejected, its goroutine sends the error and closes it.
func (f *redconFrontend) register(nc net.Conn) *redconConn {
	f.server.setKeepAlive(belowTLS(nc))
	c := newRedconConn(f, nc)
	if refusal := f.server.admit(c.session, nc.RemoteAddr()); refusal != "" {
		c.refused = true
		c.session.replies.refuse(refusal)
		c.session.end = closing
	}
	if c.refused && f.server.crowded() {
		_ = nc.Close() // the owner then sees EOF
	}
	f.server.open.Add(1)
	f.mu.Lock()
	f.conns[c] = struct{}{}
	f.mu.Unlock()
	f.wg.Add(2)
	go c.readAhead()
	c.signal()
	return c
}
