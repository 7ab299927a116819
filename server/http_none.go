//go:build nohttp

package server

import (
	"context"
	"crypto/tls"
	"log/slog"
	"sync"

	"github.com/millrace-io/millrace/server/config"
)

// httpServer is a stub for builds without HTTP.
type httpServer struct{}

func listenForHTTP(*config.Config, string, *Node, *slog.Logger) (*httpServer, error) { return nil, nil }

func tryHTTP(*config.Config) error { return nil }

func serveWaiting(context.Context, *config.Config, func() *tls.Config) (stop func()) {
	return func() {}
}

func (*httpServer) addr() string { return "" }

func (*httpServer) run(context.Context, *sync.WaitGroup, func() *tls.Config) {}

func (*httpServer) endStreams(context.Context) {}

func (*httpServer) close() {}
