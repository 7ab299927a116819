package child

import (
	"context"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/internal/syncx"
)

// ReapOrphans removes zombie processes until ctx is done, if this process is PID 1, as in a
// container. Meanwhile, only Run may start processes.
func ReapOrphans(ctx context.Context) {
	for os.Getpid() == 1 && syncx.Sleep(ctx, 200*time.Millisecond) {
		for reapOrphan() {
		}
	}
}

// childInfo is the start of a siginfo_t from waitid. Package unix does not export the process ID.
type childInfo struct {
	_   [3]int32
	_   [0]uintptr // the alignment of the union
	pid int32
}

func reapOrphan() bool {
	awaited.starting.Lock()
	defer awaited.starting.Unlock()
	var info unix.Siginfo
	err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	pid := int((*childInfo)(unsafe.Pointer(&info)).pid)
	if _, own := awaited.pids.Load(pid); err != nil || pid == 0 || own {
		return false
	}
	_, err = unix.Wait4(pid, nil, unix.WNOHANG, nil)
	return err == nil
}
