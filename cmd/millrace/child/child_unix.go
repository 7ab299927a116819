//go:build unix

package child

import (
	"context"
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
