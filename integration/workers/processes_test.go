package workers

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// process is a child process that ends with its test.
type process struct {
	t    *testing.T
	cmd  *exec.Cmd
	done chan struct{} // closed when it has exited
}

func launch(t *testing.T, cmd *exec.Cmd) *process {
	must.OK(t, cmd.Start())
	p := &process{t: t, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // ProcessState has the result
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		<-p.done
	})
	return p
}

func (p *process) hasExited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exitCode waits for the exit. It returns -1 if a signal has killed the process.
func (p *process) exitCode() int {
	p.t.Helper()
	waittest.Until(p.t, "the process exits", p.hasExited)
	return p.cmd.ProcessState.ExitCode()
}

// worker is a driver in the mode "work".
type worker struct {
	*process
	mayExit bool
}

// start starts a worker. All workers of a queue append to one file, which orders their events.
func (q *queue) start() *worker { return q.startCommand(q.driver.command(q.t, "work", q.settings)) }

func (q *queue) startCommand(cmd *exec.Cmd) *worker {
	out, err := os.OpenFile(q.outputFile(), os.O_WRONLY|os.O_APPEND, 0)
	must.OK(q.t, err)
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	w := &worker{process: launch(q.t, cmd)}
	q.workers = append(q.workers, w)
	return w
}

func (w *worker) signal(s syscall.Signal) {
	w.mayExit = true
	must.OK(w.t, w.cmd.Process.Signal(s))
}

func (w *worker) awaitExit(want int) {
	w.t.Helper()
	w.mayExit = true
	if code := w.exitCode(); code != want {
		w.t.Fatalf("the worker's exit code is %d, want %d", code, want)
	}
}

func (w *worker) stop() {
	w.t.Helper()
	w.signal(syscall.SIGTERM)
	w.awaitExit(0)
}

// await waits until check succeeds, and fails at once if a worker exits unexpectedly.
func (q *queue) await(check func() error) {
	q.t.Helper()
	waittest.NoError(q.t, func() error {
		for _, w := range q.workers {
			if !w.mayExit && w.hasExited() {
				q.t.Fatalf("a worker has ended: %v", w.cmd.ProcessState)
			}
		}
		return check()
	})
}

func (q *queue) outputFile() string { return filepath.Join(q.dir, "output") }

func (q *queue) output() string {
	text, err := os.ReadFile(q.outputFile())
	must.OK(q.t, err)
	return string(text)
}

var (
	eventLine = regexp.MustCompile(`(?m)^(START|END|CANCELLED) (\d+-\d+)(?: (\d+) (\S+))?\n`)
	// millrace consume kills a cancelled handler, and reports that itself.
	stoppedLine = regexp.MustCompile(`(?m)^Job (\S+) was stopped.*$`)
)

// events returns the events of the jobs whose names have a prefix: "START a 1", "END a", "CANCELLED a".
func (q *queue) events(prefix string) (events []string) {
	names := map[string]string{}
	for _, m := range eventLine.FindAllStringSubmatch(stoppedLine.ReplaceAllString(q.output(), "CANCELLED $1"), -1) {
		event, id, attempt := m[1], m[2], m[3]
		if event == "START" {
			names[id] = m[4]
		}
		if strings.HasPrefix(names[id], prefix) {
			events = append(events, strings.TrimSpace(event+" "+names[id]+" "+attempt))
		}
	}
	return events
}

func (q *queue) awaitEvent(event string) {
	q.t.Helper()
	q.await(func() error {
		if !slices.Contains(q.events(""), event) {
			return fmt.Errorf("no event %q", event)
		}
		return nil
	})
}

// awaitStarts waits until at least n handlers have started, and returns the names of their jobs.
func (q *queue) awaitStarts(n int) (names []string) {
	q.t.Helper()
	q.await(func() error {
		names = nil
		for _, event := range q.events("") {
			if parts := strings.Fields(event); parts[0] == "START" {
				names = append(names, parts[1])
			}
		}
		if len(names) < n {
			return fmt.Errorf("only %v have started, want %d jobs", names, n)
		}
		return nil
	})
	return names
}

func (q *queue) wantEvents(prefix string, want ...string) {
	q.t.Helper()
	if got := q.events(prefix); !slices.Equal(got, want) {
		q.t.Fatalf("the events are %q, want %q", got, want)
	}
}

// producer is a driver in the mode "add".
type producer struct {
	*process
	isPackage bool
	input     io.WriteCloser
	out, log  bytes.Buffer
	sent      int
}

func (q *queue) startProducer(d driver) *producer {
	cmd := d.command(q.t, "add", q.settings)
	input, err := cmd.StdinPipe()
	must.OK(q.t, err)
	p := &producer{isPackage: d.isPackage(), input: input}
	cmd.Stdout, cmd.Stderr = &p.out, &p.log
	p.process = launch(q.t, cmd)
	return p
}

func (p *producer) send(requests ...request) {
	for _, r := range requests {
		var line any = r
		if !p.isPackage {
			line = r.Fields
		}
		_, _ = fmt.Fprintln(p.input, jsonOf(p.t, line)) // results reports an early exit
		p.sent++
	}
}

// results waits until all jobs are added. It returns a package's result for each.
func (p *producer) results() (results []string) {
	p.t.Helper()
	p.input.Close()
	code := p.exitCode()
	for line := range strings.Lines(p.out.String()) {
		if result, ok := strings.CutPrefix(line, "OK "); ok {
			results = append(results, strings.TrimSpace(result))
		}
	}
	if code != 0 || p.isPackage && len(results) != p.sent {
		p.t.Fatalf("the producer of %d jobs exited with %d:\n%s%s", p.sent, code, &p.out, &p.log)
	}
	return results
}

func (q *queue) produce(d driver, requests ...request) []string {
	q.t.Helper()
	p := q.startProducer(d)
	p.send(requests...)
	return p.results()
}

// job returns the fields of a job that succeeds. Its name is as in queue.add.
func job(n string) map[string]any { return map[string]any{"n": n, "customer": n[:1]} }
