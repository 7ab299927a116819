package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/spool"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/supervisor"
)

// serveFunc runs a node until ctx is done or the node fails. It calls ready once, with the client address.
type serveFunc func(ctx context.Context, c *config.Config, logger *slog.Logger, ready func(addr string)) error

func newServe(serve serveFunc) *cobra.Command {
	var profiles profiles
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: "Run a node until SIGTERM or SIGINT. By default, the node stores its data in ./millrace-data and listens on\n" +
			"127.0.0.1:6379. When it accepts commands, it logs the message \"ready\" with its address.",
		Example: "  millrace serve\n" +
			"  millrace serve --dir /var/lib/millrace --addr :6379 --config /etc/millrace/millrace.yaml\n" +
			"  MILLRACE_REQUIREPASS=secret millrace serve --fsync everysec",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return serveLogged(cmd, func() (*config.Config, error) { return settings(cmd) }, &profiles, serve)
		},
	}
	addFlags(cmd, config.Flags())
	_ = profiles.flags(cmd.Flags()) // cannot fail: it hides only flags that it declared
	return cmd
}

// serveLogged runs a node with the settings that load returns, and logs the error if it fails.
func serveLogged(cmd *cobra.Command, load func() (*config.Config, error), profiles *profiles, serve serveFunc) error {
	stderr := cmd.ErrOrStderr()
	var queue spool.Queue
	defer queue.Flush()
	logger := config.Default().NewLogger(queue.Writer(stderr), isTerminal(stderr))
	path := startPath()
	c, err := load()
	if err == nil {
		logger = c.NewLogger(queue.Writer(stderr), isTerminal(stderr))
		if names := cmd.Annotations[repeatedFlags]; names != "" {
			logger.Warn("a flag is given more than once: only its last value applies", "code", "config-flag-repeated", "flags", names)
		}
		if names := config.UnknownVariables(); names != nil {
			logger.Warn("ignoring environment variables that are not settings", "code", "config-variable-ignored", "names", strings.Join(names, " "))
		}
		ctx := supervisor.WithPreview(cmd.Context(), previewRestart(path, load))
		err = runNode(ctx, c, logger, profiles, serve)
	}
	if assembly.EndingOf(err) == assembly.Restarts {
		logger.Info("restarting")
		err = reexec(path)
	}
	if err != nil { // run also prints the error, but as plain text rather than a log record
		logger.Error("node exited with an error", "code", "node-exited", "err", redact.Text(oneLine(err)), "exit-code", exitCode(err))
	}
	return err
}

func runNode(parent context.Context, c *config.Config, logger *slog.Logger, profiles *profiles, serve serveFunc) (err error) {
	written, err := profiles.start()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, written()) }()
	ctx, stop := untilSignal(parent, logger, c.Reread, os.Exit)
	defer stop()
	return serve(ctx, c, logger, func(addr string) { logger.Info("ready", "addr", addr) })
}
