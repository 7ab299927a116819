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
	if err := start(cmd); err != nil {
		return false, err
	}
	defer awaited.pids.Delete(cmd.Process.Pid)
	err = cmd.Wait()
	return stopped, err
}

func start(cmd *exec.Cmd) error {
	awaited.starting.RLock()
	defer awaited.starting.RUnlock()
	err := cmd.Start()
	if err == nil {
		awaited.pids.Store(cmd.Process.Pid, nil)
	}
	return err
}
