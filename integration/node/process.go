package node

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// keptLines is the number of recent log lines that a process retains.
const keptLines = 3000

// Process is a running millrace process. Its methods are safe for concurrent use.
type Process struct {
	Addr string // client address; set once the process is ready

	cmd   *exec.Cmd
	ready chan struct{} // closed when the process is ready
	done  chan struct{} // closed when the process has exited

	mu   sync.Mutex // guards logs
	logs []string   // the most recent log lines
}

// Command returns the command "millrace serve" for a data directory. It logs JSON, listens on a free
// port and has small log segments, unless args override that. By default, each start writes 128 MB.
func Command(program, dir string, args ...string) *exec.Cmd {
	args = append([]string{"serve", "--dir", dir, "--addr", "127.0.0.1:0", "--log-format", "json", "--log-segment-bytes", "1mb"}, args...)
	return exec.Command(program, args...)
}

// Serve starts Command and waits until the process is ready.
func Serve(program, dir string, args ...string) (*Process, error) {
	return Start(Command(program, dir, args...), 3*time.Minute)
}

// Start starts cmd and waits until the process is ready. It terminates a process that is not ready in time.
func Start(cmd *exec.Cmd, within time.Duration) (*Process, error) {
	p, err := Launch(cmd)
	if err != nil {
		return nil, err
	}
	if err := p.WaitReady(within); err != nil {
		return nil, err
	}
	return p, nil
}

// Launch starts a command without waiting. The command must write JSON log lines to standard error, including a "ready" message.
func Launch(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, ready: make(chan struct{}), done: make(chan struct{})}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go p.read(stderr)
	return p, nil
}

// WaitReady waits until the process is ready. It terminates a process that is not ready in time, and returns an error with its log and
// goroutine stacks.
func (p *Process) WaitReady(within time.Duration) error {
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-p.ready:
		return nil
	case <-p.done:
		return fmt.Errorf("millrace ended before it was ready:\n%s", p.Log())
	case <-late.C:
		p.dump()
		return fmt.Errorf("millrace is not ready after %v:\n%s", within, p.Log())
	}
}

func (p *Process) read(r io.Reader) {
	defer close(p.done)
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	announced := false
	for lines.Scan() {
		p.mu.Lock()
		p.logs = append(p.logs, lines.Text())
		if len(p.logs) > keptLines {
			p.logs = p.logs[1:]
		}
		p.mu.Unlock()
		var record struct{ Msg, Addr string }
		if !announced && json.Unmarshal(lines.Bytes(), &record) == nil && record.Msg == "ready" {
			announced, p.Addr = true, record.Addr
			close(p.ready)
		}
	}
	_ = p.cmd.Wait() // ProcessState has the result
}

// Log returns the last log lines of the process.
func (p *Process) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var b strings.Builder
	for _, l := range p.logs {
		b.WriteString(l)
		b.WriteByte('\n')
	}
	return b.String()
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Ready returns a channel that is closed when the process is ready.
func (p *Process) Ready() <-chan struct{} { return p.ready }

// Done returns a channel that is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Kill sends SIGKILL and waits for the process to exit. It also works on a frozen process, and does nothing if the process has already
// exited.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill()
	<-p.done
}

// Stop sends SIGTERM and waits for a clean exit.
func (p *Process) Stop() error {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // if it has already exited, Wait reports how
	return p.Wait()
}

// Wait waits for the process to exit. It returns an error if the exit is not clean or takes too long.
func (p *Process) Wait() error {
	late := time.NewTimer(time.Minute)
	defer late.Stop()
	select {
	case <-p.done:
	case <-late.C:
		p.dump()
		return fmt.Errorf("millrace does not stop:\n%s", p.Log())
	}
	if code := p.cmd.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("millrace ended with code %d:\n%s", code, p.Log())
	}
	return nil
}

// KilledDuringStartup reports whether the exited process was killed by a SIGTERM that arrived before it had installed its signal handlers, and so
// before it had logged anything.
func (p *Process) KilledDuringStartup() bool {
	status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGTERM && p.Log() == ""
}

// dump terminates a hung process with SIGQUIT, which makes it log its goroutine stacks.
func (p *Process) dump() {
	_ = p.cmd.Process.Signal(syscall.SIGQUIT)
	late := time.NewTimer(5 * time.Second)
	defer late.Stop()
	select {
	case <-p.done:
	case <-late.C:
		p.Kill()
	}
}

// Freeze suspends the process with SIGSTOP, until Thaw is called.
func (p *Process) Freeze() error { return Suspend(p.cmd.Process) }

// Thaw resumes a frozen process.
func (p *Process) Thaw() error { return p.cmd.Process.Signal(syscall.SIGCONT) }
