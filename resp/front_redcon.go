package resp

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/tidwall/redcon"
)

// redconFront serves connections through redcon's server, which accepts them and has a
// goroutine per connection, the home of the session. Our parser reads the requests and
// applies the limits: redcon's reader has no limits, and copies a large argument several
// times. So what redcon reads is one short command, a call, whenever there is something to
// do for the session.
type redconFront struct {
	server *Server
	stats  *homeStats
	wg     sync.WaitGroup // goroutines of connections
	done   chan struct{}  // closed when run's context has ended

	mu    sync.Mutex
	conns map[*redconConn]struct{}
}

// call is what redcon gets to read. Its handler takes the session's turn.
const call = "*1\r\n$4\r\nturn\r\n"

func newRedconFront(srv *Server) front {
	return &redconFront{
		server: srv, stats: srv.newHomeStats(), done: make(chan struct{}),
		conns: make(map[*redconConn]struct{}),
	}
}

func (f *redconFront) suits(net.Listener) bool { return true }

func (f *redconFront) run(ctx context.Context, listeners []net.Listener) error {
	var serving sync.WaitGroup
	f.wg.Add(len(listeners)) // added before any starts, so that no listener waits for the end of all connections while another adds the first
	for _, ln := range listeners {
		wrapped := &redconListener{Listener: ln, front: f}
		server := redcon.NewServerNetwork(ln.Addr().Network(), ln.Addr().String(), f.handle, nil, f.closed)
		serving.Go(func() { _ = server.Serve(wrapped) }) // returns when the listener is closed, without an error
	}
	f.sweep(ctx)
	closeAll(listeners)
	close(f.done)
	f.each((*redconConn).force)
	serving.Wait()
	f.wg.Wait()
	return nil
}

// handle is redcon's handler. It runs a turn of the session.
func (f *redconFront) handle(rc redcon.Conn, _ redcon.Command) {
	rc.NetConn().(*redconConn).turn()
}

// closed is called by redcon at the end of a connection's goroutine.
func (f *redconFront) closed(rc redcon.Conn, _ error) {
	c := rc.NetConn().(*redconConn)
	f.mu.Lock()
	delete(f.conns, c)
	f.mu.Unlock()
	f.server.gone(1)
	f.wg.Done()
}

func (f *redconFront) each(fn func(*redconConn)) {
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

func (f *redconFront) drain() { f.each((*redconConn).signal) }

// flush has nothing to do: a touched connection has its own goroutine, which is already
// awake.
func (f *redconFront) flush() {}

// discard has nothing to give back.
func (f *redconFront) discard() {}

// submitGathered has nothing to do: a connection submits its requests at once.
func (f *redconFront) submitGathered() {}

func (f *redconFront) relieve() {}

func (f *redconFront) resume() { f.each((*redconConn).signal) }

// sweep checks the time-outs of all connections until ctx ends.
func (f *redconFront) sweep(ctx context.Context) {
	t := time.NewTicker(tick)
	defer t.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			f.each((*redconConn).noticeNotReading)
			if now.Sub(last) >= sweepEvery || f.server.stopping.Load() {
				last = now
				f.each((*redconConn).sweep)
			}
		}
	}
}

// redconListener makes sessions of accepted connections.
type redconListener struct {
	net.Listener
	front *redconFront
	pause acceptPause
	ended sync.Once // it accepts no more
}

// Accept returns an error only when the listener is closed and no connection is left, as
// redcon then closes all connections at once.
func (l *redconListener) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		switch {
		case err == nil:
			l.pause = 0
			return l.front.take(nc), nil
		case errors.Is(err, net.ErrClosed):
			<-l.front.done
			l.ended.Do(l.front.wg.Done)
			l.front.wg.Wait()
			return nil, err
		default:
			l.front.server.log.Warn("connection not accepted", "err", err)
			l.pause.wait(l.front.done)
		}
	}
}

// take admits a connection. A refused connection gets its line from its home, and is
// closed.
func (f *redconFront) take(nc net.Conn) *redconConn {
	f.server.tune(belowTLS(nc))
	c := newRedconConn(f, nc)
	if refusal := f.server.admit(c.session, nc.RemoteAddr()); refusal != "" {
		c.refused = true
		c.session.out.add([]byte(refusal))
		c.session.end = closing
	}
	if c.refused && f.server.crowded() {
		_ = nc.Close() // its home sees the end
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
