package node

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// Suspend sends SIGSTOP and, on Linux, blocks until the process has stopped. The signal goes to one
// thread, and the others keep running until that one is scheduled.
func Suspend(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return syncx.Until(ctx, time.Millisecond, func() bool {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.Pid)) // the pattern is valid
		return !slices.ContainsFunc(threads, mayRun)
	})
}

// mayRun reports whether a thread has neither stopped nor exited.
func mayRun(statFile string) bool {
	stat, _ := os.ReadFile(statFile) // empty if the thread has exited
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	return len(fields) > 0 && !bytes.ContainsAny(fields[0], "TtZX")
}
