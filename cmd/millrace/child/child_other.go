//go:build !unix

package child

import (
	"context"
	"os"
	"os/exec"
)

// Command is exec.CommandContext on systems without process groups.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, program, args...)
}

func terminate(p *os.Process) error { return p.Kill() }

func watch(int) (release func()) { return func() {} }

// WasInterrupted is false on systems without signals.
func WasInterrupted(*os.ProcessState) bool { return false }
