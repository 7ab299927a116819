//go:build unix

package child

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// watchdogScript keeps a variable for each process group, and kills the groups when its input ends.
const watchdogScript = `while read -r change id; do
	case $change in
	add) eval "group_$id=" ;;
	remove) unset "group_$id" ;;
	esac
done
set | while IFS='_=' read -r name id rest; do
	[ "$name" != group ] || kill -s KILL -- "-$id"
done`

// watch has a process group killed if this process dies, even of SIGKILL, before it calls release.
// The kernel's parent-death signal would not reach the commands that a script has started.
func watch(group int) (release func()) {
	send := startWatchdog()
	send("add", group)
	return func() { send("remove", group) }
}

// startWatchdog is best effort: an image may have no shell. PID 1 needs no watchdog, as its container ends with it.
var startWatchdog = sync.OnceValue(func() (send func(change string, group int)) {
	discard := func(string, int) {}
	if os.Getpid() == 1 {
		return discard
	}
	r, w, err := os.Pipe()
	if err != nil {
		return discard
	}
	defer r.Close()
	shell := exec.Command("/bin/sh", "-c", watchdogScript, "millrace-watchdog")
	shell.Stdin = r
	shell.Env = []string{} // no inherited variable may name a group
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if shell.Start() != nil {
		_ = w.Close() // nothing was written
		return discard
	}
	return func(change string, group int) {
		_ = w.SetWriteDeadline(time.Now().Add(Grace)) // pipes support deadlines
		if _, err := fmt.Fprintln(w, change, group); err != nil {
			_ = shell.Process.Kill() // its list is stale, and the IDs can be reused
		}
	}
})
