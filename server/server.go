package server

import (
	"context"
	"log/slog"

	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/console"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Node is a Millrace server.
type Node = assembly.Node

// OpenFS opens the data directory on a file system, and all components of the node. Run starts them.
func OpenFS(fs vfs.FS, c *config.Config, logger *slog.Logger) (*Node, error) {
	return assembly.Open(context.Background(), Outside(fs), c, logger)
}

// Outside returns the environment of a complete node on a file system.
func Outside(fs vfs.FS) assembly.Outside {
	return assembly.Outside{
		FS:      fs,
		Buckets: bucket.Open,
		Web: &assembly.Web{
			New: func(n assembly.WebNode, logger *slog.Logger) assembly.WebServer {
				return web.New(n, console.New, logger)
			},
			ServeWaiting: web.ServeWaiting,
		},
	}
}
