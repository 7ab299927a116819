package assembly

import (
	"context"
	"errors"
	"log/slog"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/log"
)

// Run runs a node until ctx ends or the node fails. ready is called with the listener's address when the node begins to answer
// commands. Run returns nil after a clean stop, and otherwise an error that describes the problem and what to do.
func Run(ctx context.Context, o Outside, c *config.Config, logger *slog.Logger, ready func(addr string)) error {
	for {
		err := runOnce(ctx, o, c, logger, ready)
		if errors.Is(err, ErrDiskStalled) {
			return err // the data directory is still locked
		}
		var later *replication.LaterStartError
		if errors.Is(err, errKept) {
			logger.Info("the removal of this node was canceled; restarting")
			continue
		}
		if errors.Is(err, replication.ErrStartAgain) && ctx.Err() == nil {
			logger.Error("a replica halted on unreadable cold entries; restarting", "code", "partition-apply-halted", "err", err)
			continue
		}
		if !errors.As(err, &later) {
			return err
		}
		logger.Warn("data directory is a copy or outdated; restarting with a start number higher than any in the log",
			"code", "node-directory-outdated", "path", c.Dir, "start", later.Boot)
	}
}

func runOnce(ctx context.Context, o Outside, c *config.Config, logger *slog.Logger, ready func(addr string)) error {
	n, err := Open(ctx, o, c, logger)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // the node was stopped while it waited for a cluster to join
	}
	if err != nil {
		return err
	}
	err = n.Run(ctx, ready)
	closed := n.Close()
	if errors.Is(err, ErrDiskStalled) && ctx.Err() == nil && n.life.restarts.Load() {
		return errors.Join(errRestart, err) // the new process starts once the disk responds
	}
	if err != nil && errors.Is(closed, log.ErrFailed) || errors.Is(err, ErrDiskStalled) {
		return err // err already reports the failed log or the stalled disk
	}
	err = errors.Join(err, closed)
	if err == nil && ctx.Err() == nil && n.life.restarts.Load() {
		return errRestart
	}
	return err
}
