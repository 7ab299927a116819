package web

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/api"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// Node is the interface that the package needs from the node. Its methods may be called from any goroutine, including during startup
// and shutdown.
type Node interface {
	api.Node
	// Stats collects the node's statistics. It may be called only while the node is serving clients.
	Stats(stats.Kinds) *stats.Node
	// Faults returns the faulty disks and links of the cluster.
	Faults() overview.Faults
	// MaxClients returns the maximum number of concurrent clients.
	MaxClients() int
	// MayRead returns a function that reports whether a client may read a key. user is the client's login name, and certified is the
	// name in its certificate; either is "" if absent.
	MayRead(user, certified string) func(key string) bool
}

// Console serves the pages for browsers. It is passed in, so that the tests of the API, the metrics
// and the health checks do not depend on it.
type Console interface {
	http.Handler
	// Login returns the credentials of a request, or nil.
	Login(*http.Request) *loopback.Login
	// WhileLoggedIn cancels the requests of a browser when it logs out.
	WhileLoggedIn(http.Handler) http.Handler
}

const (
	// maxHeader and headerTimeout limit the size of a request header and the time to send it.
	maxHeader     = 16 << 10
	headerTimeout = 10 * time.Second
	// responseTimeout limits the duration of a response, including the time that the client takes to read it.
	responseTimeout = 30 * time.Second
	idleTimeout     = 2 * time.Minute
	// shutdownTimeout is how long in-flight responses may take once the node is shutting down.
	shutdownTimeout = time.Second
)

// Server serves HTTP and gRPC.
type Server struct {
	host   host
	logger *slog.Logger
	calls  *api.API
	pages  Console
}

// host combines the node with its connection limit.
type host struct {
	Node
	*connLimit
}

// New returns the server of a node, with the console that newConsole creates.
func New[C Console](node Node, newConsole func(loopback.Opener, *slog.Logger) C, logger *slog.Logger) *Server {
	h := host{node, newConnLimit(node.MaxClients)}
	pages := newConsole(func(r *http.Request, login *loopback.Login, name string) (*loopback.Conn, error) {
		return open(h, r, login, name)
	}, logger)

	return &Server{h, logger, api.New(node, h.Admit, logger), pages}
}

// EndStreams ends the API's streaming calls. The node must still be serving clients, because these calls return their unacknowledged
// entries to the consumer groups as they end.
func (s *Server) EndStreams(ctx context.Context) { s.calls.EndStreams(ctx) }

// Run serves connections from ln until ctx is done. t returns the TLS configuration for the next connection, the same as for Redis
// clients. A nil t disables TLS.
func (s *Server) Run(ctx context.Context, ln net.Listener, t func() *tls.Config) error {
	mux := newDemux(limitedListener{ln, s.host.connLimit}, t)
	srv := &http.Server{
		Handler: withBodyTimeout(handler(s.host, s.calls, s.pages, s.logger)), MaxHeaderBytes: maxHeader, ReadHeaderTimeout: headerTimeout, WriteTimeout: responseTimeout, IdleTimeout: idleTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx }, // ends the event streams of open pages
		ErrorLog:    slog.NewLogLogger(s.logger.Handler(), slog.LevelDebug),
	}
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		_ = ln.Close()
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if srv.Shutdown(late) != nil {
			_ = srv.Close() // a client that stops reading must not block shutdown
		}
	})
	var serving sync.WaitGroup
	serving.Go(func() { _ = srv.Serve(mux.http) }) // returns when the demux stops
	serving.Go(func() { _ = s.calls.Run(ctx, mux.grpc) })
	err := mux.run(ctx)
	serving.Wait()
	if !stop() {
		<-stopped
		return nil
	}
	return err
}

func handler(node host, calls *api.API, pages Console, logger *slog.Logger) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { serveHealthz(w, node.Writes()) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) { serveReadyz(w, r, node) })
	mux.Handle("GET /metrics", requireInfo(node, metrics(node, logger)))
	mux.Handle("/", pages)
	mux.Handle("GET /v1", pages) // the human-readable API reference
	plain := calls.Handler(pages.Login)
	mux.Handle("/v1", plain)
	mux.Handle("/v1/", plain)
	return pages.WhileLoggedIn(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if api.IsWeb(r) {
			plain.ServeHTTP(w, r)
			return
		}
		mux.ServeHTTP(w, r)
	}))
}

// writeText writes a plain-text response.
func writeText(w http.ResponseWriter, status int, line string) {
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(line + "\n")) // fails if the client has disconnected
}
