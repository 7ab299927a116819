package disk

import (
	"log/slog"

	"github.com/millrace-io/millrace/server/config"
)

// Settle adjusts the partitions and databases settings to the data directory, which keeps the number of partitions that it was created
// with, and the highest number of databases that it has had.
func (d *Disk) Settle(live *config.Live, logger *slog.Logger) error {
	has := d.DataDir.Node().Partitions
	if asked := live.Config().Partitions; asked != has {
		if asked != 1 { // 1 is the default: the operator may not have set it
			logger.Warn("ignoring the partitions setting; the data directory keeps the number of partitions it was created with",
				"code", "config-partitions-ignored", "path", d.DataDir.Dir(), "partitions", has, "asked", asked)
		}
		live.Adopt(func(c *config.Config) { c.Partitions = has })
	}
	if err := d.FinishDrops(); err != nil {
		logger.Warn("cannot delete a replica that was moved off this node; will retry", "code", "partition-replica-delete-failed", "err", err)
	}
	asked := live.Config().Databases
	has, err := d.DataDir.RecordDatabases(asked)
	if err == nil && has != asked {
		logger.Info("the data directory keeps the highest number of databases it has been used with",
			"path", d.DataDir.Dir(), "databases", has, "asked", asked)
		live.Adopt(func(c *config.Config) { c.Databases = has })
	}
	return err
}
