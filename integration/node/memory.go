package node

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// MiB is a mebibyte.
const MiB = 1 << 20

// Memory returns a field of /proc/PID/status in bytes. VmRSS is the resident set size, and VmHWM is its peak. With -race it returns 0,
// because the race detector then dominates memory use.
func Memory(t *testing.T, pid int, field string) int64 {
	t.Helper()
	if suite.Race {
		return 0
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Skipf("memory of a process is not known here: %v", err)
	}
	for line := range bytes.Lines(status) {
		if rest, ok := bytes.CutPrefix(line, []byte(field+":")); ok {
			kb, err := strconv.ParseInt(string(bytes.TrimSpace(bytes.TrimSuffix(bytes.TrimSpace(rest), []byte("kB")))), 10, 64)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			return kb << 10
		}
	}
	t.Fatalf("no %s in the status of %d", field, pid)
	return 0
}
