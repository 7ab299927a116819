package assembly

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/config"
)

// Web is the implementation of a node's HTTP server. A nil Web serves nothing.
type Web struct {
	// New returns the server of a node.
	New func(WebNode, *slog.Logger) WebServer
	// ServeWaiting answers health checks while the node searches for its cluster. It closes ln and returns when ctx ends.
	ServeWaiting func(ctx context.Context, ln net.Listener, secure func() *tls.Config)
}

// WebServer is the part of *web.Server that a node uses.
type WebServer interface {
	Run(ctx context.Context, ln net.Listener, secure func() *tls.Config) error
	EndStreams(ctx context.Context)
}

// httpServer is the node's HTTP server. It is nil if the node does not listen for HTTP.
type httpServer struct {
	WebServer
	listener net.Listener
	logger   *slog.Logger
}

// listen binds the address for the console, metrics and health checks. first is the main client address.
func (w *Web) listen(c *config.Config, first string, n *Node, logger *slog.Logger) (*httpServer, error) {
	addr, chosen := c.HTTPAddress(first)
	if w == nil || addr == "" {
		return nil, nil
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil && chosen {
		return nil, noHTTP(err)
	}
	if err != nil {
		logger.Warn("cannot listen for HTTP, so the console, metrics and health checks are unavailable: set http-addr",
			"code", "http-listen-failed", "addr", addr, "err", err)
		return nil, nil
	}
	return &httpServer{w.New(WebNode{n}, logger), ln, logger}, nil
}

func noHTTP(err error) error {
	return fmt.Errorf("listen for HTTP: %w: stop the process that is using the address, or choose another with --http-addr", err)
}

// tryAddr returns an error if an explicitly configured HTTP address cannot be bound.
func (w *Web) tryAddr(c *config.Config) error {
	addr, chosen := c.HTTPAddress(c.FirstAddr())
	if w == nil || !chosen {
		return nil
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return noHTTP(err)
	}
	return ln.Close()
}

// serveWaiting answers health checks while the node searches for its cluster, until stop is called.
func (w *Web) serveWaiting(ctx context.Context, c *config.Config, secure func() *tls.Config) (stop func()) {
	addr, _ := c.HTTPAddress(c.FirstAddr())
	if w == nil || addr == "" || c.Join == "" {
		return func() {}
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return func() {} // listen reports the error
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { w.ServeWaiting(ctx, ln, secure) })
	return func() {
		cancel()
		serving.Wait()
	}
}

// addr returns the listening address, or "" if there is none.
func (h *httpServer) addr() string {
	if h == nil {
		return ""
	}
	return h.listener.Addr().String()
}

// run serves HTTP in a goroutine of wg. It is called at the beginning of startup, so that health checks also work during log replay,
// and the address is logged before the node reports that it is ready. secure returns the client TLS configuration, and is nil without
// TLS.
func (h *httpServer) run(ctx context.Context, wg *sync.WaitGroup, secure func() *tls.Config) {
	if h == nil {
		return
	}
	h.logger.Info("serving the console, API, metrics and health checks over HTTP", "addr", h.addr())
	wg.Go(func() {
		if err := h.Run(ctx, h.listener, secure); err != nil {
			h.logger.Error("HTTP server failed", "code", "http-server-failed", "err", err)
		}
	})
}

// endStreams ends long-running requests, so that a consumer's entries go to other consumers before the node stops.
func (h *httpServer) endStreams(ctx context.Context) {
	if h == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	h.EndStreams(ctx)
}

// close closes the listener of a node that did not run.
func (h *httpServer) close() {
	if h != nil {
		_ = h.listener.Close()
	}
}
