package sentinel

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/internal/clients/logins"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Access determines which clients a Server accepts.
type Access struct {
	Password string // empty if clients need none
	// TLS returns the configuration for the next TLS connection. It is nil if the node does not accept TLS.
	TLS        func() *tls.Config
	RequireTLS bool
	MaxClients int
}

// Server serves the Sentinel port, with one goroutine per connection and a second one per subscriber.
type Server struct {
	o       Options
	access  Access
	started time.Time
	logins  logins.Guard
	view    atomic.Pointer[View]

	mu       sync.Mutex // guards the fields below
	sessions map[*session]struct{}
	lastID   int64
	named    *View // the last view with a master, or nil
}

// NewServer returns a Server that names no master until Announce is called.
func NewServer(o Options, access Access) *Server {
	srv := &Server{o: o, access: access, started: time.Now(), sessions: map[*session]struct{}{}}
	srv.view.Store(&View{NoMaster: whyStarting})
	return srv
}

// Run serves the clients of ln until ctx ends. It then closes ln and all connections.
func (srv *Server) Run(ctx context.Context, ln net.Listener) {
	var running sync.WaitGroup // redcon's goroutines, which it does not wait for, and the publishers
	defer running.Wait()
	context.AfterFunc(ctx, func() { _ = ln.Close() })
	accepted := func(redcon.Conn) bool {
		running.Add(1)
		return true
	}
	handle := func(rc redcon.Conn, cmd redcon.Command) {
		s := rc.NetConn().(*guardedConn).session
		if !s.respond(ctx, cmd) {
			_ = rc.Close()
		} else if s.subscribed.Load() {
			s.publisher.Do(func() { running.Go(s.sendEvents) })
		}
	}
	closed := func(rc redcon.Conn, _ error) {
		srv.remove(rc.NetConn().(*guardedConn).session)
		running.Done()
	}
	admitting := listener{ln, func() (net.Conn, error) { return srv.accept(ctx, ln) }}
	_ = redcon.Serve(admitting, handle, accepted, closed) // returns nil when the listener is closed
}

// listener replaces the Accept method of a net.Listener.
type listener struct {
	net.Listener
	accept func() (net.Conn, error)
}

func (l listener) Accept() (net.Conn, error) { return l.accept() }

// accept returns the next admitted connection. Its only error is net.ErrClosed, because redcon
// retries any other without a delay.
func (srv *Server) accept(ctx context.Context, ln net.Listener) (net.Conn, error) {
	for ctx.Err() == nil {
		nc, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			break
		}
		if err != nil {
			syncx.Sleep(ctx, syncx.Tick) // the process may be out of file descriptors
			continue
		}
		if s := srv.admit(nc); s != nil {
			return &guardedConn{Conn: nc, session: s}, nil
		}
		_ = nc.SetDeadline(time.Now().Add(syncx.Tick))
		_, _ = io.WriteString(nc, "-ERR max number of clients reached\r\n")
		_ = nc.Close()
	}
	return nil, net.ErrClosed
}

// admit returns a session for a new connection, or nil if there are too many.
func (srv *Server) admit(nc net.Conn) *session {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if len(srv.sessions) >= srv.access.MaxClients {
		return nil
	}
	srv.lastID++
	s := newSession(srv, nc, srv.lastID)
	srv.sessions[s] = struct{}{}
	return s
}

func (srv *Server) remove(s *session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.sessions, s)
	close(s.events)
}

func (srv *Server) clients() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.sessions)
}

// Announce replaces the view, and publishes the differences. When the Server stops naming a master, it disconnects its subscribers,
// so that they subscribe to a Sentinel that knows one. Announce never blocks.
func (srv *Server) Announce(v *View) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	old := srv.view.Swap(v)
	if v.NoMaster != "" {
		if old.NoMaster == "" {
			srv.eachSubscriberLocked((*session).close)
		}
		return
	}
	if events := eventsBetween(srv.named, v); len(events) > 0 {
		srv.eachSubscriberLocked(func(s *session) { s.enqueue(events) })
	}
	srv.named = v
}

func (srv *Server) eachSubscriberLocked(f func(*session)) {
	for s := range srv.sessions {
		if s.subscribed.Load() {
			f(s)
		}
	}
}
