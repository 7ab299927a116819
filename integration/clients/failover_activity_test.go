//go:build gate && unix

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// activity records the acknowledged writes of a client, or the finished jobs of a worker.
type activity struct {
	name string
	stop func() // ends the activity, and waits for it

	mu       sync.Mutex  // guards the fields below
	keys     []string    // the completed writes or jobs
	times    []time.Time // when each of keys was completed
	failures []string    // the errors that reached the application, or the exits of a worker
}

// startActivity calls step repeatedly, at most once per interval, until stop is called or the test ends.
func startActivity(t *testing.T, name string, interval time.Duration, step func(*activity)) *activity {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	a := &activity{name: name, stop: func() {
		cancel()
		wg.Wait()
	}}
	t.Cleanup(func() {
		a.stop()
		if t.Failed() {
			t.Logf("%s: the last errors are %q", name, a.failures[max(0, len(a.failures)-3):])
		}
	})
	wg.Go(func() {
		pace := time.Tick(interval)
		for ctx.Err() == nil {
			step(a)
			<-pace
		}
	})
	return a
}

// writeFunc sets a key, or enqueues a job with that key as its argument.
type writeFunc func(key string) error

// startWriting writes a new key at each interval, one at a time. It does not repeat a write that fails.
func startWriting(t *testing.T, name string, interval time.Duration, write writeFunc) *activity {
	n := 0
	return startActivity(t, name, interval, func(a *activity) {
		n++
		key := fmt.Sprintf("%s:%d", name, n)
		a.record(key, write(key))
	})
}

func (a *activity) record(key string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.failures = append(a.failures, err.Error())
		return
	}
	a.keys = append(a.keys, key)
	a.times = append(a.times, time.Now())
}

func (a *activity) completed() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.keys)
}

func (a *activity) failed() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.failures)
}

// activeSince reports whether enough keys were completed after start to include each partition.
func (a *activity) activeSince(start time.Time) bool {
	const enough = 30
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.times) >= enough && a.times[len(a.times)-enough].After(start)
}

func awaitActivity(t *testing.T, when string, all []*activity) {
	t.Helper()
	start := time.Now()
	for _, a := range all {
		waittest.Until(t, a.name+" is active "+when, func() bool { return a.activeSince(start) })
	}
}

// awaitJobs waits until a worker has run the last of the jobs, and returns those that it has not run. The queues are FIFO.
func (a *activity) awaitJobs(t *testing.T, jobs []string) (lost []string) {
	t.Helper()
	began := time.Now()
	backlog := len(jobs) - len(a.completed())
	waittest.Until(t, a.name+" has run the last job", func() bool { return slices.Contains(a.completed(), jobs[len(jobs)-1]) })
	if backlog > 1 {
		t.Logf("%s ran its backlog of %d jobs in %.1fs", a.name, backlog, time.Since(began).Seconds())
	}
	done := a.completed()
	return slices.DeleteFunc(jobs, func(job string) bool { return slices.Contains(done, job) })
}

// summary returns one line of results. The pause is the longest time without a completed key since the fault.
func (a *activity) summary(fault time.Time, lost int) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	var pause time.Duration
	previous := fault
	for _, at := range a.times {
		if at.After(fault) {
			pause = max(pause, at.Sub(previous))
			previous = at
		}
	}
	texts := slices.Compact(slices.Sorted(slices.Values(a.failures)))
	return fmt.Sprintf("%-14s pause=%.2fs completed=%d lost=%d errors=%d %.160q",
		a.name, pause.Seconds(), len(a.keys), lost, len(a.failures), texts[:min(len(texts), 4)])
}

// sentinelProgram is a client in another language. integration/clients/README.md describes its input and output.
type sentinelProgram struct {
	dir   string
	seeds []string
	args  []string
}

// command returns a command that is killed with its child processes when the test ends.
func (p sentinelProgram) command(t *testing.T) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), p.args[0], p.args[1:]...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "SENTINELS="+strings.Join(p.seeds, ","), "PYTHONDONTWRITEBYTECODE=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// writer starts the program, and returns a function that makes it write.
func (p sentinelProgram) writer(t *testing.T) writeFunc {
	cmd := p.command(t)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		err := cmd.Wait()
		if t.Failed() {
			t.Logf("%s: %v\n%.3000s", p.args, err, &stderr)
		}
	})
	replies := bufio.NewScanner(stdout)
	return func(key string) error {
		_, err := fmt.Fprintln(stdin, key)
		switch {
		case err != nil || !replies.Scan():
			return errors.New("the program has exited")
		case replies.Text() != "OK":
			return errors.New(replies.Text())
		}
		return nil
	}
}

// supervise runs the program as a worker, and restarts it when it exits, as systemd or Kubernetes would.
func (p sentinelProgram) supervise(t *testing.T, name string) *activity {
	return startActivity(t, name, 100*time.Millisecond, func(a *activity) {
		log, err := p.work(t, a)
		a.record("", fmt.Errorf("exited: %s", node.LastLine(log)))
		if t.Failed() {
			t.Logf("%s: %v\n%s", name, err, log[max(0, len(log)-5000):])
		}
	})
}

// work runs a worker until it exits, records its jobs, and returns the rest of its output.
func (p sentinelProgram) work(t *testing.T, a *activity) (string, error) {
	cmd := p.command(t)
	output, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return "", err
	}
	var log strings.Builder
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		if key, ok := strings.CutPrefix(lines.Text(), "DONE "); ok {
			a.record(key, nil)
		} else {
			fmt.Fprintln(&log, lines.Text())
		}
	}
	return log.String(), cmd.Wait()
}
