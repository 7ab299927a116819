package supervisor

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"
)

// maxStartupWait is how long a node that is only waiting for other nodes delays reporting readiness.
const maxStartupWait = 10 * time.Second

// The states of systemd's protocol: see sd_notify(3).
const (
	nodeReady    = "READY=1"
	nodeStopping = "STOPPING=1"
	nodeAlive    = "WATCHDOG=1"
)

// Present reports whether a supervisor expects notifications, as systemd does for a service of Type=notify.
func Present() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// notify sends a state to the supervisor. It times out after a second, so that an unresponsive supervisor cannot block the node.
func notify(logger *slog.Logger, state string) {
	if !Present() {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: os.Getenv("NOTIFY_SOCKET"), Net: "unixgram"})
	if err == nil {
		err = c.SetWriteDeadline(time.Now().Add(time.Second))
		if err == nil {
			_, err = c.Write([]byte(state))
		}
		err = errors.Join(err, c.Close())
	}
	if err != nil {
		logger.Warn("cannot notify the supervisor", "code", "node-notify-failed", "state", state, "err", err)
	}
}

// watchdog returns the supervisor's watchdog timeout, or 0 if there is none.
func watchdog() time.Duration {
	if pid := os.Getenv("WATCHDOG_PID"); pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return 0 // meant for the parent process
	}
	micros, _ := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 64)
	return time.Duration(micros) * time.Microsecond
}

// Ready notifies the supervisor that startup is complete: the node accepts commands, or is only waiting for other nodes. Without the
// second case, a script that starts the nodes of a cluster one by one would block on the first.
func Ready(logger *slog.Logger, status string) { notify(logger, nodeReady+"\nSTATUS="+status) }

// Stopping notifies the supervisor that the node is shutting down.
func Stopping(logger *slog.Logger) { notify(logger, nodeStopping) }

// Seeking is called while a node searches for its cluster. It reports readiness after maxStartupWait, unless done is called first.
func Seeking(logger *slog.Logger) (done func()) {
	t := time.AfterFunc(maxStartupWait, func() { Ready(logger, "waiting for another node of the cluster") })
	return func() { t.Stop() }
}
