package main

import (
	"context"
	"io"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// untilInterrupt ends the context of a command at SIGINT or SIGTERM, so that the command can remove unfinished files. A second
// signal ends the process at once.
func untilInterrupt(cmd *cobra.Command) (stop func()) {
	before := cmd.Context()
	ctx, end := signal.NotifyContext(before, syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, end)
	cmd.SetContext(ctx)
	return func() {
		end()
		cmd.SetContext(before)
	}
}

// interruptible is a reader that returns an error once its context has ended.
type interruptible struct {
	io.Reader
	ctx context.Context
}

// Read implements io.Reader.
func (r interruptible) Read(b []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.Reader.Read(b)
}
