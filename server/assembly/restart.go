package assembly

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/host/supervisor"
	"github.com/millrace-io/millrace/server/observe/collector"
)

// errRestart stops a node that must restart. The program restarts itself, so it rereads its settings, and may be a newer version.
var errRestart = errors.New("the node is restarting")

// Restart implements commands.Operator.
func (no node) Restart(of commands.NodeID, done func(error)) {
	if no.n.membership == nil {
		go func() { done(no.n.restart()) }() // it waits for another process
		return
	}
	no.n.membership.Admin.Restart(of, done)
}

// restart takes a snapshot, which shortens the next start, and then restarts the node.
func (n *Node) restart() error {
	if n.disk.StalledFor() >= collector.StalledAfter { // a snapshot would never finish
		n.life.restart()
		return nil
	}
	if why := n.startObstacle(); why != "" {
		return errors.New("ERR restart rejected because the node would not start again: " + why)
	}
	asked := node{n}.StartFinalSnapshot(func(err error) {
		if err != nil {
			n.logger.Warn("snapshot before restart failed; startup will take longer", "code", "snapshot-before-restart-failed", "err", err)
		}
		// Check again that a restart is safe: a large snapshot takes minutes.
		if why := n.startObstacle(); why != "" {
			n.logger.Warn("restart canceled because the node would not start again", "code", "node-restart-canceled", "why", why)
			return
		}
		if n.membership != nil {
			if why := n.membership.Admin.RestartObstacle(); why != "" {
				n.logger.Warn("restart canceled because writes would be unavailable", "code", "node-restart-canceled", "why", why)
				return
			}
		}
		n.life.restart()
	})
	if !asked {
		return errors.New("ERR a snapshot is in progress: try again when it has finished")
	}
	return nil
}

// logStop logs why the node stops, and notifies the service manager, such as systemd. The service manager is not notified of a
// restart, because it would wait for the process to exit.
func (n *Node) logStop() {
	if n.life.restarts.Load() {
		n.logger.Info("stopping", "cause", "MILLRACE RESTART")
		return
	}
	n.logger.Info("stopping", "cause", "SHUTDOWN")
	supervisor.Stopping(n.logger)
}
