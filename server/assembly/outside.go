package assembly

import (
	"context"
	"net"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Outside is the environment that a node runs in: its disk, network and clock. A simulation can replace it. Nil fields default to the
// operating system, except for Web and Buckets.
type Outside struct {
	FS vfs.FS
	// Backups is the file system for the directory in backup-to. If nil, FS is used.
	Backups vfs.FS
	// Buckets opens the bucket in backup-to. If nil, the node supports only directories.
	Buckets store.OpenBucket
	// Web serves HTTP. If nil, the node ignores http-addr.
	Web *Web
	// Listen listens on a TCP address.
	Listen func(addr string) (net.Listener, error)
	// Dial connects to other nodes.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Wall is the wall clock, used for entry IDs and key expiry. It may jump, because durations are measured with the monotonic clock.
	Wall func() time.Time
	// Suspended returns how long the machine has been suspended since it booted. Only the wall clock advances during suspend.
	Suspended func() time.Duration
	// Table holds the commands that the node supports. A table with fewer commands simulates an older version. If nil, all commands
	// are supported.
	Table *commands.Table
	// CompareEvery is how often replicas compare their states. Zero means once a day.
	CompareEvery time.Duration
	// Intercept, if not nil, wraps the stores and the transport of each replica in a cluster.
	Intercept replication.Interceptor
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
	return o // the packages that use the other fields apply their own defaults
}
