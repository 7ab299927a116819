//go:build unix

package child

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Command is like exec.CommandContext, but the process has its own process group. Ctrl-C does not
// reach it, and the end of ctx also kills its children.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	endWithParent(cmd.SysProcAttr)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // a daemon that it has started may keep its pipes open
	return cmd
}

// terminate blocks until the process group of p has ended, or has been killed.
func terminate(p *os.Process) error {
	_ = syscall.Kill(-p.Pid, syscall.SIGTERM) // the group may have ended
	for deadline := time.Now().Add(Grace); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if syscall.Kill(-p.Pid, 0) != nil {
			return nil
		}
	}
	return syscall.Kill(-p.Pid, syscall.SIGKILL)
}

// WasInterrupted reports whether SIGTERM, SIGINT or SIGHUP has ended a process, or the last command of a shell.
func WasInterrupted(state *os.ProcessState) bool {
	signal := syscall.Signal(state.ExitCode() - 128)
	if status := state.Sys().(syscall.WaitStatus); status.Signaled() {
		signal = status.Signal()
	}
	return signal == syscall.SIGTERM || signal == syscall.SIGINT || signal == syscall.SIGHUP
}
