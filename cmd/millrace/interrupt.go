package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// untilInterrupt cancels the command's context on SIGINT, SIGTERM or SIGHUP, so that the command can remove unfinished files. A second
// signal terminates the process immediately.
func untilInterrupt(cmd *cobra.Command) (stop func()) {
	before := cmd.Context()
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // ignored under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, end := signal.NotifyContext(before, signals...)
	context.AfterFunc(ctx, end)
	cmd.SetContext(ctx)
	return func() {
		end()
		cmd.SetContext(before)
	}
}

// survivePipe makes a write to a closed pipe fail, instead of ending the process before it has cleaned up.
// Unlike with signal.Ignore, child processes are not affected.
func survivePipe() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// interruptible is a reader that returns an error once its context is done.
type interruptible struct {
	io.Reader
	ctx context.Context
}

// Read implements io.Reader.
func (i interruptible) Read(b []byte) (int, error) {
	if i.ctx.Err() != nil {
		return 0, context.Cause(i.ctx)
	}
	return i.Reader.Read(b)
}
