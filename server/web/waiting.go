package web

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// ServeWaiting answers the health checks of a node that has no data directory yet, because it waits for its
// cluster. It closes ln and returns when ctx ends. secure is nil without TLS.
func ServeWaiting(ctx context.Context, ln net.Listener, secure func() *tls.Config) {
	state := overview.Writes{State: overview.WritesStart, Why: "the node is waiting to join a cluster", Do: "Start the other nodes"}
	pages := http.NewServeMux()
	pages.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { serveHealthz(w, state) })
	pages.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		writeText(w, http.StatusServiceUnavailable, state.String())
	})
	srv := &http.Server{
		Handler: pages, MaxHeaderBytes: maxHeader, ReadTimeout: headerTimeout, WriteTimeout: responseTimeout,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
	}
	srv.SetKeepAlivesEnabled(false)
	mux := newDemux(ln, secure)
	_ = mux.grpc.Close() // the demux then closes such connections
	var serving sync.WaitGroup
	serving.Go(func() { _ = srv.Serve(mux.http) }) // returns when the demux stops
	serving.Go(func() { _ = mux.run(ctx) })        // returns when ln is closed
	<-ctx.Done()
	_ = ln.Close()
	serving.Wait()
	_ = srv.Close()
}
