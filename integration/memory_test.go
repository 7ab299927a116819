package integration

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

const mib = 1 << 20

// memory returns a field of /proc/PID/status in bytes. VmRSS is the resident set size, and VmHWM is its peak. With -race it returns 0,
// because the race detector then dominates memory use.
func memory(t *testing.T, pid int, field string) int64 {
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

// cpuTime returns the CPU time that a process has used.
func cpuTime(t *testing.T, pid int) time.Duration {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Skipf("CPU time of a process is not known here: %v", err)
	}
	// The name in parentheses may contain any character. It is followed by the state (field 3). utime and stime are fields 14 and 15,
	// in hundredths of a second.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	var ticks int64
	for _, f := range fields[11:13] {
		n, err := strconv.ParseInt(string(f), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}

// pid returns the process ID.
func (p *process) pid() int { return p.Pid() }
