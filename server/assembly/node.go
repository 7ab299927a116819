package assembly

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/spool"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/online"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/clocks"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/server/host/supervisor"
	"github.com/millrace-io/millrace/server/observe/collector"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/recorder"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/compaction"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Node is a running Millrace server. Each component owns its data and its locks; open.go wires them together.
type Node struct {
	outside Outside
	live    *config.Live
	logger  *slog.Logger
	start   startIdentity
	life    *lifecycle
	preview supervisor.Preview // nil if the process does not restart itself

	watchdog *watchdog
	fs       vfs.FS // outside.FS, observed by the watchdog
	logQueue spool.Queue
	running  sync.WaitGroup // the work of Run, which outlasts Run if a disk is stalled

	disk       *disk.Disk
	fileStall  func() vfs.Stalls // of the data directory; see vfs.Watch
	partitions *partitions.Set
	users      *commands.Users
	memory     *memoryUse

	usersRecord usersRecord
	usersLoaded atomic.Bool // users has the state and the configured users

	front *resp.Server // serves clients
	addrs clientAddrs
	certs *certs.Clients
	http  *httpServer // nil if the node does not listen for HTTP

	sentinel *sentinelPort // nil without sentinel-addr

	bootstrap  *membership.Bootstrap  // the listener for other nodes
	membership *membership.Membership // nil on a standalone node
	observer   observer               // nil on a standalone node
	rpc        *rpc.Peers             // nil on a standalone node
	cluster    commands.Cluster       // nil on a standalone node

	diagnostics *diagnostics.Recorder
	collector   *collector.Collector
	pulse       *pulse
	clocks      *clocks.Monitor
	compactor   *compaction.Compactor
	recorder    *recorder.Recorder
	backups     *online.Backups

	role      *standby.Role // the cluster's role: primary or standby
	archiver  *archiver.Archiver
	standby   *standby.Standby
	awaitRole func(context.Context) error // blocks until the partitions act as primary or standby; see runStandby
}

// Snapshot takes a snapshot of each partition, and deletes the part of the log that is not needed
// after that. It first waits for a snapshot that is already running.
func (n *Node) Snapshot() error {
	ctx, cancel := n.life.untilStopped(context.Background())
	defer cancel()
	return n.partitions.Snapshotter.Snapshot(ctx)
}

// Close closes what Open opened. Run must have returned. If a disk is stalled, Close returns an error,
// and the data directory stays locked until the disk responds.
func (n *Node) Close() error {
	defer n.logQueue.Flush()
	n.life.shutDown()
	return n.watchdog.run(context.Background(), func() error {
		n.running.Wait()
		return n.closeComponents()
	})
}

func (n *Node) closeComponents() error {
	var err error
	if n.front != nil {
		err = n.front.Shutdown(context.Background()) // returns at once, because the RESP server is not running
	}
	if n.bootstrap != nil {
		n.bootstrap.Close()
	}
	n.http.close()
	n.sentinel.close()
	if n.disk != nil {
		err = errors.Join(err, n.disk.Close()) // last, because it holds the directory's lock
	}
	return err
}
