package assembly

import (
	"context"
	"crypto/tls"
	"log/slog"

	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Recover creates the data directory to from the surviving directories of an old cluster, for a new node that bootstraps a new
// cluster. Each partition is recovered to the end of its newest log. The old directories are not modified. After an error, or if ctx
// ends first, the new directory does not exist. o is the environment that has the directories; its zero value is the local machine.
func Recover(ctx context.Context, o Outside, c *config.Config, from []string, to string, logger *slog.Logger) (*offline.Recovery, error) {
	o = o.withDefaults()
	fs, _ := vfs.Watch(o.FS) // so that an error that passes loses no entry
	return offline.Recover(ctx, offline.RecoverOptions{
		FS: fs, Table: o.Table, Logger: logger, Dial: o.Dial, Databases: c.Databases,
		TLS: func() (*tls.Config, error) { return certs.ForCluster(c) },
	}, from, to)
}
