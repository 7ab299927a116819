package assembly

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/storage"
)

const (
	// promoteWithin and demoteWithin are the timeouts of the commands that promote and demote a cluster. The role change continues
	// after a timeout.
	promoteWithin = 2 * time.Hour
	demoteWithin  = 2 * time.Minute
)

// backupLocation returns the location of the backups and the archive.
func (n *Node) backupLocation(c *config.Config) archive.Location {
	p := archive.Location{Address: c.BackupTo, Options: store.Options{FS: n.outside.Backups, Buckets: n.outside.Buckets}}
	if n.disk != nil {
		p.Writer = n.disk.DataDir.Node().ID
	}
	return p
}

// archiveToRead opens an archive with the current keys in backup-key-file.
func (n *Node) archiveToRead(c *config.Config, id string) (_ *archive.Archive, err error) {
	p := n.backupLocation(c)
	if p.Keys, err = backup.ReadKeys(c.BackupKeyFile); err != nil {
		return nil, err
	}
	return p.Open(id)
}

// asStandby prepares a new data directory as a standby, if the follow setting is on and the node bootstraps a cluster. The numbers of
// partitions and databases are then taken from the primary's newest backup.
func (n *Node) asStandby(ctx context.Context, o *storage.Options) error {
	c, follows := n.live.Config(), ""
	if !disk.Lacks(n.fs, c.Dir, "node.json") {
		return nil
	}
	if c.Follow && (c.Join == "" || n.bootstrap.Founds) {
		b, err := n.firstBackup(ctx, c)
		if err != nil {
			return fmt.Errorf("follow %s: %w", c.BackupTo, err)
		}
		follows, o.Partitions = b.Log.Chain, b.Log.Dealt
		n.live.Adopt(func(c *config.Config) { c.Partitions, c.Databases = b.Log.Dealt, b.Databases })
	}
	identity := o.Identity
	o.Identity = func() (string, string, error) {
		if err := standby.Prepare(n.fs, c.Dir, follows); err != nil {
			return "", "", err
		}
		return identity()
	}
	return nil
}

func (n *Node) firstBackup(ctx context.Context, c *config.Config) (*archive.Backup, error) {
	if !c.BackupLog || c.BackupTo == "" {
		return nil, errors.New("a standby requires backup-to and backup-log, with the same values as on its primary")
	}
	in, err := n.backupLocation(c).Find(ctx, c.BackupChain)
	if err != nil {
		return nil, err
	}
	b, err := in.Newest(ctx, nil)
	if err == nil && b.Log.Arranged && !c.Clustered() {
		err = errors.New("the primary's partitions have been split or merged, which a standalone node does not support: set cluster-addr on this node")
	}
	if err == nil && b.Key != "" && c.BackupKeyFile == "" {
		err = fmt.Errorf("the backup is encrypted: %w", backup.ErrKey)
	}
	return b, err
}

// checkKeys returns an error if backup-key or backup-key-file is invalid.
func checkKeys(c *config.Config) error {
	if err := backup.CheckKey(c.BackupKey); err != nil {
		return &config.Error{Origin: "backup-key", Reason: strings.TrimPrefix(err.Error(), "backup-key ")}
	}
	_, err := backup.ReadKeys(c.BackupKeyFile)
	return err
}

func (n *Node) openRole() (err error) {
	n.role, err = standby.OpenRole(n.disk.DataDir, n.live)
	n.disk.Packs.RepairFrom(archivedPacks{n})
	return err
}

// archivedPacks implements tiered.Archive.
type archivedPacks struct{ n *Node }

func (a archivedPacks) Available() bool {
	c := a.n.live.Config()
	return c.BackupTo != "" && (c.BackupLog || a.Follows())
}

func (a archivedPacks) Follows() bool { return a.n.role.Get().Role == meta.Follows }

func (a archivedPacks) Check(ctx context.Context) error {
	from, err := a.n.archiveToRead(a.n.live.Config(), a.n.role.Get().Chain)
	if err != nil {
		return err
	}
	files, err := from.List(ctx, 0)
	if err == nil && files.Last == 0 {
		err = errors.New("it has no files")
	}
	return err
}

func (a archivedPacks) Pack(ctx context.Context, name []byte) ([]byte, error) {
	from, err := a.n.archiveToRead(a.n.live.Config(), a.n.role.Get().Chain)
	if err != nil {
		return nil, err
	}
	return from.Pack(ctx, name)
}

// openArchive creates the components that write the archived log (on a primary) and replay it (on a standby).
func (n *Node) openArchive() error {
	n.archiver = archiver.New(archiver.Options{
		Live: n.live, Disk: n.disk, Partitions: n.partitions, Cluster: n.observer, RPC: n.rpc, Role: n.role, Node: n.start.origin.Node, Program: release.Version,
		Configured: n.mayArchive,
		Open:       func(c *config.Config, id string) (*archive.Archive, error) { return n.backupLocation(c).Open(id) },
		BackUp:     func() { n.backups.Schedule.Extra() }, Note: n.recorder.Note, CompareEvery: n.outside.CompareEvery, Logger: n.logger,
	})
	n.standby = standby.New(standby.Options{
		Live: n.live, Log: n.disk.Log, Packs: n.disk.Packs, Partitions: standbyReplicas{n.partitions.Follower, n.partitions, n.membership}, RPC: n.rpc,
		Cluster: n.observer, Role: n.role, Archiver: n.archiver, Node: n.start.origin.Node,
		Program: release.Version, Knows: n.outside.Table.Level(), Open: n.archiveToRead, Note: n.recorder.Note, Fail: n.life.fail, Logger: n.logger,
	})
	for _, name := range []string{"backup-to", "backup-log", "backup-log-within"} {
		n.live.OnSet(name, (*config.Config).CheckArchive)
	}
	n.live.OnSet("backup-key", func(c *config.Config) error { return backup.CheckKey(c.BackupKey) })
	return nil
}

// runStandby returns a function to call during startup, once the cluster's role (primary or standby) is known. The function blocks
// until the partitions have switched to that role. Its first call starts the standby component, which keeps the partitions in the
// cluster's role until runCtx ends.
func (n *Node) runStandby(runCtx context.Context, wg *sync.WaitGroup) func(context.Context) error {
	run := sync.OnceFunc(func() {
		n.followSettings() // the standby needs backup-to, which may be a cluster-wide setting
		wg.Go(func() { n.standby.Run(runCtx) })
	})
	return func(ctx context.Context) error {
		if err := n.role.MoveToCluster(ctx); err != nil {
			return err
		}
		run()
		return n.standby.AwaitRole(ctx)
	}
}

// readOnly returns the error for a client's write, or nil if the cluster accepts writes.
func (n *Node) readOnly() error {
	err := n.role.Refusal()
	if errors.Is(err, standby.ErrBehind) && n.archiver.Missing() != nil {
		return standby.ErrArchiveMissing
	}
	return err
}

// Promote implements commands.Operator.
func (no node) Promote(how commands.Promotion) (string, error) {
	ctx, cancel := no.n.life.untilStopping(promoteWithin)
	defer cancel()
	return no.n.standby.Promote(ctx, how)
}

// Demote implements commands.Operator.
func (no node) Demote() error {
	ctx, cancel := no.n.life.untilStopping(demoteWithin)
	defer cancel()
	return no.n.standby.Demote(ctx)
}
