package consume

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/child"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errtext"
)

// ExitFatal is the exit status for a job that must not be retried: EX_DATAERR of sysexits.h.
const ExitFatal = 65

// maxError is how much of the end of standard error is searched for the message of an error.
const maxError = 128 << 10

// Program is a program that processes one job per run.
type Program struct {
	Args           []string // the first is its path
	Stream, Group  string
	Timeout        time.Duration // 0 for no limit
	Stdout, Stderr io.Writer
	Result         bool // its standard output is the job's result
	Progress       bool // its lines on file descriptor 3 are the job's progress
}

// Handle is a Handler.
func (p *Program) Handle(ctx context.Context, a *Attempt) error {
	e := &a.Entry
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.Timeout, math.MaxInt64))
	defer cancel()
	stderr := &errorTail{to: p.Stderr}
	cmd := child.Command(ctx, p.Args[0], p.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(e.AppendJSON(nil)), p.Stdout, stderr
	// Not MILLRACE_: the program may run millrace, which rejects unknown variables with that prefix.
	cmd.Env = append(os.Environ(), "JOB_ID="+e.ID.String(), fmt.Sprint("JOB_ATTEMPT=", e.Attempt), "JOB_STREAM="+p.Stream, "JOB_GROUP="+p.Group)
	var output resultBuffer
	if p.Result {
		cmd.Stdout = &output
	}
	if p.Progress {
		stop, err := followProgress(cmd, a.Progress)
		if err != nil {
			return fmt.Errorf("open the pipe for --progress: %w", err)
		}
		defer stop()
	}
	stopped, err := child.Run(cmd)
	text := strings.TrimSpace(strings.ToValidUTF8(string(stderr.end), ""))
	switch state := cmd.ProcessState; {
	case (stopped || state == nil) && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return &Failure{Text: errtext.Prefixed(fmt.Sprint("timed out after ", p.Timeout), text)}
	case stopped:
		return ctx.Err()
	case state == nil:
		return fmt.Errorf("start the program of --exec: %w; check its #! line, and that its lines do not end in CRLF", err)
	case state.Success():
		a.Result, a.ResultCutOff = output.result(), output.cutOff
		return nil
	case client.CheckPipe(p.Stdout) != nil: // the job is not at fault
		return client.CheckPipe(p.Stdout)
	default:
		return &Failure{Text: cmp.Or(errtext.OfProgram(text), state.String()), Fatal: state.ExitCode() == ExitFatal, Interrupted: child.WasInterrupted(state)}
	}
}

// errorTail passes on standard error, and keeps its end.
type errorTail struct {
	to  io.Writer
	end []byte
}

// Write implements io.Writer.
func (t *errorTail) Write(b []byte) (int, error) {
	_, _ = t.to.Write(b) // a closed log must not fail the job
	t.end = append(t.end, b...)
	t.end = t.end[max(len(t.end)-maxError, 0):]
	return len(b), nil
}
