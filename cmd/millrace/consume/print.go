package consume

import (
	"context"
	"errors"
	"io"

	"github.com/millrace-io/millrace/cmd/millrace/client"
)

// Print returns a handler that writes each job to out. On a pipe, it succeeds once the reader has taken the job.
func Print(out io.Writer, format client.Format) Handler {
	isPipe := client.IsPipe(out)
	return func(ctx context.Context, a *Attempt) error {
		if err := write(ctx, out, format(&a.Entry, nil)); err != nil || !isPipe {
			return err
		}
		return client.AwaitReader(ctx, out)
	}
}

func write(ctx context.Context, out io.Writer, line []byte) error {
	written := make(chan error, 1)
	go func() { // a blocked write cannot be interrupted, only abandoned
		_, err := out.Write(line)
		written <- err
	}()
	select {
	case err := <-written:
		return err
	case <-ctx.Done():
	}
	if errors.Is(context.Cause(ctx), errLost) { // the worker continues, so the line must be finished
		return <-written
	}
	return ctx.Err()
}
