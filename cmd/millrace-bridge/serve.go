package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/millrace-io/millrace/internal/logging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
)

// serve runs the routes until SIGTERM or SIGINT. A second signal terminates the process immediately.
func serve(o options, all []*routes.Route, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	f, isFile := stderr.(*os.File)
	b := &bridge.Bridge{Logger: logging.New(stderr, slog.LevelInfo, isFile && term.IsTerminal(int(f.Fd())))}
	if o.httpAddr != "" {
		l, err := net.Listen("tcp", o.httpAddr)
		if err != nil {
			return fmt.Errorf("--http-addr: %w", err)
		}
		web := &http.Server{Handler: b.Handler(), ReadHeaderTimeout: 10 * time.Second}
		go func() { _ = web.Serve(l) }() // returns when the server is closed
		defer web.Close()
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	changes := make(chan []*routes.Route)
	go reread(ctx, o.config, hangups, changes, b.Logger)
	return b.Run(ctx, all, changes)
}

// reread reloads the file on each signal and sends its routes to changes. A file with errors is ignored.
func reread(ctx context.Context, path string, hangups <-chan os.Signal, changes chan<- []*routes.Route, logger *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
		}
		all, err := read(path)
		if err != nil {
			logger.Error("configuration reload failed; the routes are unchanged: fix the file and send SIGHUP again",
				"code", "bridge-reload-failed", "err", strings.ReplaceAll(err.Error(), "\n", "; "))
			continue
		}
		select {
		case changes <- all:
		case <-ctx.Done():
		}
	}
}
