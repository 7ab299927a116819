//go:build !unix

package child

import (
	"context"
	"os/exec"
)

// Command is exec.CommandContext on systems without process groups.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, program, args...)
}
