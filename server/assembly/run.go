package assembly

import (
	"context"
	"crypto/tls"
	"errors"
	"sync"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/host/supervisor"
)

// Run serves until ctx ends or the node fails. It returns when all its goroutines have exited, unless a
// stalled disk blocks them: see DiskStalled. Call Close afterwards.
func (n *Node) Run(ctx context.Context, ready func(addr string)) error {
	lifetime, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	n.running.Add(1)
	return n.watchdog.run(ctx, func() error {
		defer n.running.Done()
		return n.runComponents(ctx, lifetime, ready)
	})
}

// runComponents stops the components in order when ctx ends, and all at once when lifetime ends.
func (n *Node) runComponents(ctx, lifetime context.Context, ready func(addr string)) error {
	// Commands that the node has already read when ctx ends are completed. So the components that execute them use runCtx, which lasts
	// until the RESP server has drained.
	runCtx, stopRun := context.WithCancel(lifetime)
	var wg sync.WaitGroup
	defer func() {
		stopRun() // before Wait: after a panic, nothing else stops these goroutines
		wg.Wait()
	}()
	n.runForStart(runCtx, &wg)
	d := n.newAcceptor(lifetime)
	defer d.close()

	starting, started := n.life.untilStopped(ctx)
	defer started()
	if err := n.startPartitions(starting, runCtx, &wg); err != nil { // starting is cancelled if a stop was requested
		d.close()
		stopRun()
		n.partitions.End()
		wg.Wait()
		return n.life.cause(starting, errors.Join(n.passBoot(err), n.partitions.Stop()))
	}
	n.partitions.Broadcasts.AwaitRecovery(starting)
	n.runStarted(runCtx, &wg)
	defer n.backups.EndAll()

	err := n.syncConfig()
	if err == nil && n.membership != nil { // after syncConfig, so that the first node's settings precede all writes
		err = n.membership.Cluster.AwaitFounders(starting)
	}
	if err != nil {
		err = n.life.cause(starting, err)
	} else {
		n.tryReportPassword(starting, loadsAll(n.live.Config(), n.usersRecord.file()))
		n.archiver.AwaitStart(ctx)
		n.runConfigured(runCtx, &wg)
		err = n.serve(ctx, d, ready)
		n.beforeStop(runCtx)
	}
	d.close()
	stopRun()
	n.partitions.End()
	return n.life.cause(context.Background(), errors.Join(err, n.partitions.Stop()))
}

// beforeStop runs after the last client has gone, unless the node has failed.
func (n *Node) beforeStop(ctx context.Context) {
	if !syncx.Closed(n.life.broken) {
		n.recordUsers(nil) // another node may have revoked this node's password
		n.partitions.Snapshotter.BeforeStop(ctx)
	}
}

// webTLS returns the source of the HTTP server's TLS configuration, or nil for plain HTTP.
func (n *Node) webTLS() func() *tls.Config {
	if n.live.Config().Addr == "" { // all clients must use TLS, so browsers do too
		return n.certs.Next
	}
	return nil
}

// runForStart starts the components that startup needs, and those that report on the node during log replay.
func (n *Node) runForStart(runCtx context.Context, wg *sync.WaitGroup) {
	n.http.run(runCtx, wg, n.webTLS())
	n.sentinel.runServer(runCtx, wg)
	wg.Go(func() { n.memory.Run(runCtx) }) // before log replay, which fills the heap
	wg.Go(func() { n.life.report(n.disk.Log.Run(runCtx)) })
	wg.Go(func() { n.disk.Packs.Run(runCtx) }) // before log replay, which also moves cold entries to disk
	if supervisor.Present() {
		wg.Go(func() { supervisor.Run(runCtx, n.logger, supervised{n}) })
	}
}

// startPartitions starts all partitions, and runs them until runCtx ends.
func (n *Node) startPartitions(ctx, runCtx context.Context, wg *sync.WaitGroup) error {
	n.awaitRole = n.runStandby(runCtx, wg)
	if n.membership != nil {
		return n.membership.Start(ctx, runCtx, wg)
	}
	if err := n.partitions.Start(ctx); err != nil {
		return err
	}
	if err := n.partitions.Snapshotter.FreeSpace(); err != nil {
		return err
	}
	if err := n.partitions.RaiseToFloor(); err != nil {
		return err
	}
	n.partitions.Run(runCtx, wg)
	wg.Go(func() { n.disk.Packs.Repair(runCtx) })
	if err := n.awaitRole(ctx); err != nil {
		return err
	}
	n.partitions.PackForSpace(ctx)
	return nil
}

// passBoot raises the node's start counter (its boot number) if err reports that the log has entries from a later start, so that the
// next start succeeds. It returns err.
func (n *Node) passBoot(err error) error {
	var later *replication.LaterStartError
	if errors.As(err, &later) {
		if failed := n.disk.DataDir.AdvanceBoot(later.Boot); failed != nil {
			return failed
		}
	}
	return err
}

// runStarted starts the components that need the partitions' data to be loaded.
func (n *Node) runStarted(runCtx context.Context, wg *sync.WaitGroup) {
	n.users.Started()
	n.users.RestoreSeen(n.recorder.Seen())
	if n.membership != nil {
		n.membership.MoveSettingsToCluster(runCtx)
	}
	n.followSettings()
	n.partitions.ConfigureNotifications(n.live.Config()) // only after log replay, which must not notify clients
	n.partitions.Stats.ResetCounts()                     // do not count replayed commands
	n.role.Follow(n.live)
	n.sentinel.runMonitor(runCtx, wg)
	wg.Go(func() { n.archiver.Run(runCtx) })
	wg.Go(func() { n.partitions.Snapshotter.Run(runCtx) })
	wg.Go(func() { n.clocks.Run(runCtx) })
	wg.Go(func() { n.collector.Health.Run(runCtx) })
	wg.Go(func() { n.diagnostics.CountTraffic(runCtx, n.front.Traffic) })
	wg.Go(func() { n.recorder.Run(runCtx) })
	wg.Go(func() { n.certs.Run(runCtx, n.live, n.front.Traffic) })
}

// syncConfig reconciles the node's configuration with the settings and ACL users that are stored in the partitions.
func (n *Node) syncConfig() error {
	// First, because Initialize replaces the configured values. A node with a full disk must still start.
	if err := n.syncIDMP(); err != nil {
		n.logger.Warn("cannot apply or record the stream-idmp settings; the next start retries", "code", "config-idmp-failed", "err", err)
	}
	if err := n.partitions.Settings.Initialize(); err != nil {
		return err
	}
	return n.loadUsers()
}

// runConfigured starts the components that need the effective settings, and warns of settings that may be unexpected.
func (n *Node) runConfigured(runCtx context.Context, wg *sync.WaitGroup) {
	if n.users.Initial() != nil && n.start.origin.Boot > 1 {
		n.warnProtected(n.live.Config())
	}
	n.warnOpen(n.live.Config())
	n.warnRevoked(n.live.Config())
	wg.Go(func() { n.recordChanges(runCtx) })
	warnRedirect(n)
	n.warnOverruled()
	if n.membership != nil {
		wg.Go(func() { n.membership.FollowSettings(runCtx, n.followSettings) })
	} else {
		wg.Go(func() { n.raiseLevel(runCtx) })
	}
	wg.Go(func() { n.backups.Run(runCtx) })
	wg.Go(func() { n.partitions.Packer.Run(runCtx) })
}
