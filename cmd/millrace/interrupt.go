package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/child"
	"github.com/millrace-io/millrace/internal/syncx"
)

// untilInterrupt cancels the command's context on SIGINT, SIGTERM or SIGHUP, so that the command can remove unfinished files. A second
// signal terminates the process immediately.
func untilInterrupt(cmd *cobra.Command) (stop func()) {
	before := cmd.Context()
	ctx, end := signal.NotifyContext(before, stopSignals()...)
	context.AfterFunc(ctx, end)
	cmd.SetContext(ctx)
	return func() {
		end()
		cmd.SetContext(before)
	}
}

func stopSignals() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // ignored under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// twoInterrupts returns contexts that end at the first and the second signal. Further signals are
// ignored until child processes have had time to be stopped.
func twoInterrupts(parent context.Context) (first, second context.Context, stop func()) {
	ctx, stop := context.WithCancel(parent)
	first, endFirst := context.WithCancel(ctx)
	second, endSecond := context.WithCancel(ctx)
	received := make(chan os.Signal, 2)
	signal.Notify(received, stopSignals()...)
	go func() {
		defer signal.Stop(received)
		for _, end := range []func(){endFirst, endSecond} {
			select {
			case <-received:
			case <-ctx.Done():
			}
			end()
		}
		syncx.Sleep(ctx, child.Grace+time.Second)
	}()
	return first, second, stop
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
