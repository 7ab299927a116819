package server

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Outside is the machine that a node runs on: its disk, network and clock. A simulation can take
// its place. The operating system provides each field that is nil.
type Outside struct {
	FS vfs.FS
	// Backups has the folder that backup-to names; nil: FS.
	Backups vfs.FS
	// Listen listens on a TCP address.
	Listen func(addr string) (net.Listener, error)
	// Dial reaches other nodes.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Wall is the wall clock. It gives entries their IDs and keys their expiry. It may jump, as
	// durations are measured with the monotonic clock.
	Wall func() time.Time
	// Suspended returns how long the machine has been suspended since its boot. Then the wall clock has gone on, and no other.
	Suspended func() time.Duration
	// Table holds the commands that the node knows. A table with fewer commands makes the node one
	// of an older version. nil: all commands.
	Table *commands.Table
	// CompareEvery is how often replicas compare their states; 0: once a day.
	CompareEvery time.Duration
}

func (o Outside) withDefaults() Outside {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.Backups == nil {
		o.Backups = o.FS
	}
	if o.Table == nil {
		o.Table = control.NewTable()
	}
	return o // the packages that use the other fields have their defaults
}

// OpenOn opens a node on the machine o. If the folder is empty and there is a cluster to join,
// OpenOn waits until a node of that cluster answers, or ctx ends.
func OpenOn(ctx context.Context, o Outside, c *config.Config, logger *slog.Logger) (*Node, error) {
	return open(ctx, o, c, logger)
}
