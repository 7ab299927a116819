package child

import (
	"os/exec"
	"sync"
	"time"
)

// Grace is the time between SIGTERM and SIGKILL.
const Grace = 5 * time.Second

// awaited holds the IDs of the processes that Run waits for, and that ReapOrphans must leave to it.
var awaited struct {
	starting sync.RWMutex // read-locked from the start of a process until it is in pids
	pids     sync.Map
}

// Run runs a Command. When its context ends, the process group gets SIGTERM, and what remains after
// Grace is killed. stopped reports that; the exit status then does not show whether the work was done.
func Run(cmd *exec.Cmd) (stopped bool, err error) {
	cmd.Cancel = func() error { // Wait does not return before it
		stopped = true
		return terminate(cmd.Process)
	}
	release, err := start(cmd)
	if err != nil {
		return false, err
	}
	defer release()
	defer awaited.pids.Delete(cmd.Process.Pid)
	err = cmd.Wait()
	return stopped, err
}

func start(cmd *exec.Cmd) (release func(), _ error) {
	awaited.starting.RLock()
	defer awaited.starting.RUnlock()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	awaited.pids.Store(cmd.Process.Pid, nil)
	return watch(cmd.Process.Pid), nil
}
