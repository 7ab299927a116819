package collector

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
	"sync"

	"github.com/millrace-io/millrace/internal/stats"
)

// systemName returns the operating system, its kernel version if available, and the architecture.
var systemName = sync.OnceValue(func() string {
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return runtime.GOOS + " " + runtime.GOARCH
	}
	return "Linux " + string(bytes.TrimSpace(release)) + " " + runtime.GOARCH
})

func processStats() stats.Process {
	exe, _ := os.Executable()
	return stats.Process{ID: os.Getpid(), Executable: exe, GoVersion: runtime.Version(), System: systemName(), WordBits: strconv.IntSize,
		Goroutines: runtime.NumGoroutine()}
}
