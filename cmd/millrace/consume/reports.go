package consume

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/xq"
)

// The server's limits, in bytes.
const (
	maxResult   = 64 << 10
	maxProgress = 1 << 10
)

// progressEvery is the least time between two updates of a job's progress.
const progressEvery = 100 * time.Millisecond

// resultBuffer keeps enough of a program's output to tell whether it exceeds maxResult.
type resultBuffer struct {
	kept   []byte
	cutOff bool // the output had not ended when the worker stopped reading
}

// ReadFrom implements io.ReaderFrom, with which exec.Cmd copies the output.
func (r *resultBuffer) ReadFrom(output io.Reader) (int64, error) {
	n, err := io.Copy(struct{ io.Writer }{r}, output)
	r.cutOff = err != nil
	return n, err
}

// Write implements io.Writer.
func (r *resultBuffer) Write(b []byte) (int, error) {
	const limit = maxResult + len("\r\n") + 1
	r.kept = append(r.kept, b[:min(len(b), limit-len(r.kept))]...)
	return len(b), nil
}

// result returns nil if there was no output. Text loses its final newline.
func (r *resultBuffer) result() []byte {
	if line, ok := bytes.CutSuffix(r.kept, []byte("\n")); ok && utf8.Valid(line) {
		return bytes.TrimSuffix(line, []byte("\r"))
	}
	return r.kept
}

// followProgress passes the lines that cmd writes to file descriptor 3 to report. It skips those that a
// later one replaces before their turn. The caller must call stop after cmd has ended.
func followProgress(cmd *exec.Cmd, report func([]byte)) (stop func(), _ error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.ExtraFiles = []*os.File{w}
	latest := make(chan []byte, 1) // closed by the reader
	running, ended := context.WithCancel(context.Background())
	var both sync.WaitGroup
	both.Go(func() { readProgress(r, latest) })
	both.Go(func() {
		for line := range latest {
			report(line)
			syncx.Sleep(running, progressEvery)
		}
	})
	return func() {
		_ = w.Close()                                        // nothing was written through it
		_ = r.SetReadDeadline(time.Now().Add(progressEvery)) // a daemon may keep the pipe open
		ended()
		both.Wait()
		_ = r.Close() // it was only read
	}, nil
}

// readProgress keeps the last line of r, truncated to maxProgress, in latest.
func readProgress(r io.Reader, latest chan []byte) {
	defer close(latest)
	lines := bufio.NewReaderSize(r, 2*maxProgress)
	for continues := false; ; {
		line, isPrefix, err := lines.ReadLine()
		if err != nil {
			return
		}
		if !continues {
			select {
			case <-latest:
			default:
			}
			latest <- []byte(clip.Text(string(line), maxProgress))
		}
		continues = isPrefix
	}
}

// reportProgress stores the progress of a job. A failure costs only that update.
func (w *worker) reportProgress(ctx context.Context, j *job, text []byte) {
	if _, err := w.results.XQ(ctx).Progress(queue{w}.jobs(j.ID.String()), text); err != nil && ctx.Err() == nil {
		w.warnOfProgress.Do(func() { w.notify("Warning: the progress of jobs is not stored: %v", err) })
	}
}

// ackWithResult acknowledges a job that has a result. It returns false if the caller must send XACK.
func (w *worker) ackWithResult(ctx context.Context, j *job) bool {
	client, jobs := w.results.XQ(ctx), xq.Jobs{Stream: w.Stream, Group: w.Group, IDs: []string{j.ID.String()}}
	if j.ResultCutOff {
		w.notify("Job %s is acknowledged without its result, because a background process kept standard output open. Wait for that process, or redirect its output.", j.ID)
	} else if len(j.Result) > maxResult {
		w.notify("Job %s is acknowledged without its result, which exceeds 64 KiB.", j.ID)
	} else if _, err := client.Ack(jobs, [][]byte{j.Result}); err != nil {
		w.notify("Job %s is acknowledged without its result: %v", j.ID, err)
	} else {
		return true
	}
	_, err := client.AckAsDropped(jobs)
	return err == nil
}
