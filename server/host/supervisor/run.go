package supervisor

import (
	"context"
	"log/slog"
	"time"
)

// Node is the supervised node.
type Node interface {
	// Status returns a short description of the node's state, or "" while the node is not serving clients.
	Status() string
	// WaitingForPeers reports whether a starting node is waiting for other nodes, and describes what it is waiting for.
	WaitingForPeers() (what string, waits bool)
	// Ping returns an error if the node is serving clients but does not reply to one in time.
	Ping(ctx context.Context, within time.Duration) error
}

// Run sends status updates and watchdog keep-alives until ctx is done. A supervisor with a watchdog kills a process that stops sending
// them. Slow disks and unreachable peers do not stop the keep-alives, since a restart would not help.
func Run(ctx context.Context, logger *slog.Logger, n Node) {
	every := maxStartupWait
	limit := watchdog()
	if limit > 0 {
		every = min(every, limit/3)
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	lastStatus := ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if what, waits := n.WaitingForPeers(); waits {
			Ready(logger, what)
		}
		if status := n.Status(); status != "" && status != lastStatus { // shown by systemctl status
			lastStatus = status
			notify(logger, "STATUS="+lastStatus)
		}
		if limit == 0 {
			continue
		}
		if err := n.Ping(ctx, every); err != nil {
			logger.Error("node is not responding; its supervisor may kill it", "code", "node-unresponsive", "err", err)
			continue
		}
		notify(logger, nodeAlive)
	}
}
