package resp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/internal/syncx"
)

// ErrClosed is returned by methods of a server that was shut down.
var ErrClosed = errors.New("server is shut down")

// Server serves clients. Call NewServer, Listen and Run in that order. Shutdown makes Run return.
type Server struct {
	options    Options
	table      *commands.Table
	node       commands.Node
	router     Router
	resolver   Resolver // the router, if it knows topics
	log        *slog.Logger
	pubsub     *pubsub.Registry
	tracked    *tracking.Table
	pause      pauses
	limits     atomic.Pointer[Limits]
	monitors   monitors
	lasting    lasting
	handshakes handshakeCounts
	errors     errorStats

	clients    registry
	lastID     atomic.Uint64
	received   atomic.Uint64
	rejected   atomic.Uint64
	evicted    atomic.Uint64 // clients disconnected because of Limits.Memory or Options.Memory
	pushed     atomic.Int64  // bytes of messages since the last shedSubscribers
	shedding   sync.Mutex    // held by shedSubscribers
	postponed  atomic.Int64  // connections with a request postponed by a pause
	stopping   atomic.Bool
	dismissing atomic.Bool                   // see DismissBlocked
	waits      atomic.Pointer[func() string] // returns the text of the LOADING error; set by SetWaiting

	open  atomic.Int64  // connections, including rejected ones
	idle  chan struct{} // closed when the server stops and no connection is left
	idled sync.Once

	// frontends and owners are immutable after NewServer. A listener is served by the first frontend that supports it.
	frontends []frontend
	owners    []*ownerStats
	inProcess *inProcessListener // also in listeners

	mu        sync.Mutex
	listeners []net.Listener
	running   bool
	stop      chan struct{} // closed by Shutdown
	stopOnce  sync.Once
	done      chan struct{} // closed when Run returns
}

// NewServer returns a server without starting it. A nil logger discards all output.
func NewServer(o Options, table *commands.Table, node commands.Node, router Router, log *slog.Logger) (*Server, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	resolver, _ := router.(Resolver)
	srv := &Server{
		options: o.withDefaults(), table: table, node: node, router: router, resolver: resolver, log: log,
		pubsub: pubsub.New(), tracked: tracking.New(o.TrackedKeys), lasting: lastingOf(table),
		clients:   registry{byID: make(map[uint64]*Session)},
		inProcess: newInProcessListener(),
		idle:      make(chan struct{}), stop: make(chan struct{}), done: make(chan struct{}),
	}
	srv.listeners = append(srv.listeners, srv.inProcess)
	srv.SetLimits(srv.options.Limits)
	if err := srv.makeFrontends(); err != nil {
		return nil, err
	}
	return srv, nil
}

// CountClientsFrom makes client IDs start at first+1. It must be called before Run.
func (srv *Server) CountClientsFrom(first uint64) { srv.lastID.Store(first) }

// SetLimits changes the limits, effective immediately.
func (srv *Server) SetLimits(l Limits) { srv.limits.Store(&l) }

// Run serves clients until Shutdown completes or ctx is done. In the latter case, connections are closed immediately. Run returns
// after all of the server's goroutines have exited.
func (srv *Server) Run(ctx context.Context) error {
	srv.mu.Lock()
	if srv.running || srv.stopping.Load() {
		srv.mu.Unlock()
		return ErrClosed
	}
	srv.running = true
	listeners := srv.listeners
	srv.mu.Unlock()
	defer close(srv.done)
	defer srv.discardFrontends()
	defer closeAll(listeners)
	defer srv.stopping.Store(true)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, ln := range listeners {
		if secure, ok := ln.(*tlsListener); ok {
			wg.Go(secure.run)
		}
	}
	frontends := srv.assign(listeners)
	ended := make(chan error, len(frontends))
	for f, own := range frontends {
		go func() {
			ended <- f.run(ctx, own)
			cancel() // the server cannot run without all of its frontends
		}()
	}
	wg.Go(func() { srv.limitMemory(ctx) })
	srv.awaitStop(ctx, frontends)
	cancel()
	var errs []error
	for range frontends {
		errs = append(errs, <-ended)
	}
	return errors.Join(errs...)
}

// awaitStop blocks until ctx is done, or until Shutdown was called and all connections are closed.
func (srv *Server) awaitStop(ctx context.Context, frontends map[frontend][]net.Listener) {
	select {
	case <-ctx.Done():
		return
	case <-srv.stop:
	}
	for _, own := range frontends {
		closeAll(own)
	}
	for f := range frontends {
		f.drain()
	}
	srv.connsClosed(0)
	select {
	case <-ctx.Done():
	case <-srv.idle:
	}
}

// Shutdown stops accepting and reading, waits until all received requests are answered and the replies sent, and closes the
// connections. It ends the waits of blocked clients. If ctx is done first, Shutdown returns its error, and the caller must cancel
// Run's context. If the server never ran, Shutdown only closes the listeners.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.mu.Lock()
	srv.stopping.Store(true)
	running, listeners := srv.running, srv.listeners
	srv.mu.Unlock()
	if !running {
		closeAll(listeners)
		srv.discardFrontends()
		return nil
	}
	srv.stopOnce.Do(func() { close(srv.stop) })
	select {
	case <-srv.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Flush wakes the goroutines that must send the replies completed since the last flush. A goroutine that completes requests calls it
// once per batch; see invariant 3 in doc.go.
func (srv *Server) Flush() {
	for _, f := range srv.frontends {
		f.flush()
	}
}

// Resumed notifies the server that the partitions' queues are no longer full, so that throttled sessions continue.
func (srv *Server) Resumed() {
	for _, f := range srv.frontends {
		f.resume()
	}
}

// tick is how often the event loops wake up to run timers and to send replies for which Flush was not called.
const tick = syncx.Tick

// sweepEvery is how often timeouts are checked.
const sweepEvery = 500 * time.Millisecond

// acceptBackoff is the delay after a failed Accept, for example when the process is out of descriptors. It grows with each failure, so
// that the log is not flooded.
type acceptBackoff time.Duration

func (b *acceptBackoff) wait(end <-chan struct{}) {
	*b = min(max(2**b, acceptBackoff(10*time.Millisecond)), acceptBackoff(time.Second))
	t := time.NewTimer(time.Duration(*b))
	defer t.Stop()
	select {
	case <-end:
	case <-t.C:
	}
}

const (
	// maxKeptOutput is the largest output buffer that a connection keeps for reuse. While its replies
	// are large, maxKeptForLarge applies.
	maxKeptOutput   = 256 << 10
	maxKeptForLarge = 8 << 20
	// lingerFor and lingerBytes limit how long and how much a connection is still read after it was shut down. Closing with unread
	// input sends a reset, so without lingering, late input could destroy the last reply in transit.
	lingerFor   = time.Second
	lingerBytes = 1 << 20
	// lingerStopping replaces lingerFor when the server is stopping.
	lingerStopping = 50 * time.Millisecond
)

func (srv *Server) lingerTime() time.Duration {
	if srv.stopping.Load() {
		return lingerStopping
	}
	return lingerFor
}
