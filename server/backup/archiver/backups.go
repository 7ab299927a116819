package archiver

import (
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// linkWithin is how long a backup waits for the archived log to start, or to catch up with the backup.
const linkWithin = 20 * time.Second

// BackupMade schedules a check of the archive's contents after this node has made a backup.
func (a *Archiver) BackupMade() { a.auditSoon.Store(true) }

// Missing returns an error while backup-to lacks this cluster's archived log. The location may be an unmounted directory, so no backup
// must be written there.
func (a *Archiver) Missing() error {
	if a.Stats().Cause == stats.ChainMissing {
		return errChainMissing
	}
	return nil
}

// Linker records in a backup where in the archived log its replay starts.
type Linker struct {
	j    *job
	from *chain.Head
}

// Linker returns a Linker, or nil if the log is not archived. It must be called before the backup captures the partitions' states.
func (a *Archiver) Linker(ctx context.Context) *Linker {
	ctx, cancel := context.WithTimeout(ctx, linkWithin)
	defer cancel()
	for a.wanted() && a.idle.Load() == nil && a.Missing() == nil {
		if j := a.job.Load(); j != nil && j.head() != nil {
			return &Linker{j, j.head()}
		}
		if !syncx.Sleep(ctx, 50*time.Millisecond) {
			break
		}
	}
	return nil
}

// Link fills in where the archived log continues after a backup. link.Partitions must already hold the backup's log positions. Link
// waits until the archive has a recovery point at or after those positions, so that no promotion of a standby can discard what the
// backup contains. It returns false on timeout.
func (l *Linker) Link(ctx context.Context, link *backup.Link) bool {
	ctx, cancel := context.WithTimeout(ctx, linkWithin)
	defer cancel()
	link.Chain, link.File, link.Replay, link.Dealt = l.j.ID, l.from.Number, l.from.Replay, l.from.Dealt
	at := chain.Positions{}
	for _, p := range link.Partitions {
		at[p.Number] = p.Index
	}
	l.j.Flush()
	if l.j.o.Cluster != nil {
		flush.All(ctx, l.j.o.RPC, l.j.o.Cluster.UpNodes(), rpc.None{}) // on failure, the file is written slightly later
	}
	for l.j.job.Load() == l.j {
		if last := l.j.head(); last != nil && last.Reached.At.Covers(at) {
			return true
		}
		if !syncx.Sleep(ctx, 20*time.Millisecond) {
			break
		}
	}
	return false
}

// DemotionObstacle returns why no standby could currently take over without data loss, or "" if one could.
func (a *Archiver) DemotionObstacle(ctx context.Context) string {
	f, j := a.Stats(), a.job.Load()
	switch {
	case !f.On:
		return "backup-log is not enabled, so a standby cannot receive this cluster's writes"
	case f.Trouble != "":
		return "log archiving is failing: " + f.Trouble
	case j == nil || j.head() == nil || f.Behind > 2*standby.StuckAfter.Seconds():
		return "the archive is behind: try again when it has caught up"
	}
	if _, err := j.newestUsable(ctx, j.head().Since); errors.Is(err, archive.ErrNone) {
		return "the archive has no backup yet from which a standby could start"
	} else if err != nil {
		return "cannot read the archive: " + plain(err)
	}
	return ""
}
