package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/supervisor"
)

// checkStart is the hidden command with which a node asks the binary on disk whether it accepts the
// node's arguments and settings. Other versions call it, so its name and exit codes must not change.
const checkStart = "check-start"

func newCheckStart() *cobra.Command {
	return &cobra.Command{
		Use:                checkStart,
		Short:              "Check the arguments and settings of a node without starting it",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			root := &cobra.Command{Use: "millrace"}
			skip := func(context.Context, *config.Config, *slog.Logger, func(string)) error { return nil }
			root.AddCommand(newServe(skip), newRedisServer(skip))
			root.SetArgs(withRedisServer(cmd.Root(), args))
			root.SetOut(io.Discard)
			root.SetErr(io.Discard)
			if err := root.Execute(); err != nil {
				return errors.New(err.Error()) // not exitUsage, which 0.8.0 takes for a binary without this command
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), thisBuild().String())
			return err
		},
	}
}

// previewRestart returns what reexec would start. The binary at path decides whether the settings are
// valid, because a newer version knows more of them.
func previewRestart(path string, load func() (*config.Config, error)) supervisor.Preview {
	return func(ctx context.Context) (next supervisor.NextStart, err error) {
		out, err := outputOf(ctx, path, append([]string{checkStart}, argumentsOf(os.Args)...)...)
		if exit, exited := errors.AsType[*exec.ExitError](err); exited && len(exit.Stderr) > 0 {
			return next, errors.New(strings.TrimPrefix(string(exit.Stderr), "millrace: "))
		}
		if err != nil {
			return next, fmt.Errorf("run %s: %w", path, err)
		}
		if _, err := fmt.Sscanf(out, "millrace %s", &next.Version); err != nil {
			return next, fmt.Errorf("%s is not a Millrace binary", path)
		}
		next.Config, _ = load() // nil if only that binary can read them
		return next, nil
	}
}

func outputOf(ctx context.Context, path string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Args[0] = "millrace" // path may be a link named redis-server
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return string(out), err
}
