//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// reexec replaces this process with the binary that is now at path, using the same arguments. The PID stays the same, so a supervisor
// or container does not notice. It returns only on failure.
func reexec(path string) error {
	return fmt.Errorf("restart the process from %q: %w", path, syscall.Exec(path, os.Args, os.Environ()))
}

// startPath returns the path by which the process was started. Symbolic links stay unresolved, because an upgrade may change them.
// Call it before the binary can have been replaced.
func startPath() string {
	// After an error below, the files differ, or reexec reports the empty path.
	resolved, _ := os.Executable()
	named, _ := exec.LookPath(os.Args[0])
	running, _ := os.Stat(resolved)
	found, _ := os.Stat(named)
	if os.SameFile(running, found) {
		return named
	}
	return resolved
}
