package archiver

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

const (
	// maxReplay limits recovery time: a new backup is due when replaying the log since the newest backup would take longer.
	maxReplay = 10 * time.Minute
	// auditEvery is how often the writer checks the backups against the store. lackEvery replaces it while a backup is due.
	auditEvery = time.Minute
	lackEvery  = 15 * time.Second
	// listedPerAudit is how many files one list request returns. An archive with n times as many files is listed only at every nth
	// audit.
	listedPerAudit = 1000
)

// auditor checks that the store still has what is reported as restorable, and requests a backup when one is due. It runs on its own
// goroutine, so that a long listing cannot delay the next file.
type auditor struct {
	*job
	at     time.Time      // the time of the last audit
	listed time.Time      // when the archive's files were last listed
	usable archive.Usable // the backups that were restorable at the last audit
	probed bool
	failed bool // the last audit failed
}

func (j *job) keepAuditing(ctx context.Context) {
	a := &auditor{job: j}
	for syncx.Sleep(ctx, sampleEvery/4) {
		j.mu.Lock()
		last, writes := j.last, j.writes && j.fileErr == ""
		j.audited = j.audited && j.writes
		j.mu.Unlock()
		if last == nil || !writes || j.o.Role.Get().Role != meta.Leads {
			continue
		}
		since := time.Since(a.at)
		if j.auditSoon.Swap(false) || since >= auditEvery || since >= lackEvery && a.lacksBackup(last) {
			a.at = time.Now()
			err := a.audit(ctx, last)
			if err != nil && !a.failed && ctx.Err() == nil {
				a.o.Logger.Warn("cannot check the archive for missing files", "code", "archive-audit-failed", "to", a.Address, "err", err)
			}
			a.failed = err != nil
			a.probe(ctx)
		}
	}
}

// lacksBackup reports whether a backup is due: there is none after the last gap in the archived log, or replay from the newest would
// take longer than maxReplay.
func (a *auditor) lacksBackup(last *chain.Head) bool {
	newest := a.usable.Newest
	return newest == nil || newest.Log.File < last.Since || time.Duration(last.Replay-newest.Log.Replay)*time.Millisecond > maxReplay
}

// audit checks which backups and log files are still in the store, reports those that have vanished, and requests a backup if one is
// due. After a store error it changes nothing.
func (a *auditor) audit(ctx context.Context, last *chain.Head) error {
	a.mu.Lock()
	before := a.inventory
	a.mu.Unlock()
	inv, err := before, error(nil)
	repaired := len(before.Unusable) > 0 && a.usable.Newest == nil // list again, because a new backup may have uploaded the missing packs
	if repaired || time.Since(a.listed) >= time.Duration(1+before.Files/listedPerAudit)*auditEvery-sampleEvery {
		inv, err = a.TakeInventory(ctx, last)
		if err != nil {
			return err
		}
		a.listed = a.at
	}
	usable, err := a.Usable(ctx, inv, last.Since)
	if err != nil {
		return err
	}
	lost := a.lost(before, inv, usable, last)
	a.usable = usable
	behind := a.publish(last, inv, usable, lost)
	if lost != "" {
		a.o.Logger.Error("files are missing from the archive",
			"code", "archive-files-missing", "to", a.Address, "what", lost, "new-backup", a.lacksBackup(last))
		a.o.Note("found files missing from the archive", true)
	}
	if a.lacksBackup(last) && behind < linkWithin {
		a.o.BackUp()
	}
	return nil
}

// lost describes what was restorable at the last audit and no longer is, or returns "". Retention deletes only backups beyond
// backup-keep, and files that no backup needs.
func (a *auditor) lost(before, now archive.Inventory, usable archive.Usable, last *chain.Head) string {
	for _, name := range slices.Backward(usable.Names) {
		if err := now.Unusable[name]; err != nil && before.Unusable[name] == nil {
			return fmt.Sprintf("%v (needed by %s)", err, name)
		}
	}
	a.mu.Lock()
	noneLeft := usable.Newest == nil && a.backedUp >= last.Since // the last usable backup, perhaps found by another node, is gone
	backedUp := a.backedUp
	a.mu.Unlock()
	first := a.usable.Oldest
	switch newest := a.usable.Newest; {
	case noneLeft && now.From > backedUp, first != nil && now.From > first.Log.File && slices.Contains(usable.Names, first.Name):
		return fmt.Sprintf("a log file before number %d is missing", now.From)
	case noneLeft:
		return "the newest backup is missing"
	case newest != nil && usable.Newest != nil && usable.Newest.Log.File < newest.Log.File && !slices.Contains(usable.Names, newest.Name):
		return newest.Name + " is missing"
	}
	for _, name := range a.usable.Names {
		if usable.Kept < a.o.Live.Config().BackupKeep && !slices.Contains(usable.Names, name) {
			return name + " is missing"
		}
	}
	return ""
}

// publish publishes the result of an audit, and returns the archive lag.
func (a *auditor) publish(last *chain.Head, inv archive.Inventory, usable archive.Usable, lost string) (behind time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inventory, a.audited, a.oldest, a.backedUp = inv, true, time.Time{}, 0
	if usable.Oldest != nil {
		a.oldest = last.EarliestSince(usable.Oldest.Log.Time, usable.Oldest.Log.Steps)
	}
	if usable.Newest != nil {
		a.backedUp = usable.Newest.Log.File
	}
	if lost != "" {
		a.loss = stats.ArchiveLoss{At: time.Now(), What: lost}
	}
	return time.Since(a.current)
}

// probe warns once if a slow upload can overwrite a file on this store.
func (a *auditor) probe(ctx context.Context) {
	if a.probed {
		return
	}
	overwrites, err := a.Overwrites(ctx)
	a.probed = err == nil
	if overwrites {
		a.o.Logger.Warn("object store checks If-None-Match only when an upload starts; a stalled upload can undo a promotion",
			"code", "archive-store-unsafe", "to", a.Address)
	}
}

// newestUsable returns the newest restorable backup whose replay starts at or after file number since, or archive.ErrNone.
func (j *job) newestUsable(ctx context.Context, since uint64) (*archive.Backup, error) {
	j.mu.Lock()
	inv := j.inventory
	j.mu.Unlock()
	usable, err := j.Usable(ctx, inv, since)
	if err == nil && usable.Newest == nil {
		err = archive.ErrNone
	}
	return usable.Newest, err
}
