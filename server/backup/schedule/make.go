package schedule

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

func (s *Schedule) makeRequested(ctx context.Context, plan Plan, name backup.Name) error {
	to, err := s.Open(plan.To)
	if err != nil {
		return err
	}
	return s.make(ctx, to, plan, name)
}

// makeExtra creates an unscheduled backup for the log archive, or the time slot's scheduled backup if that is still missing.
func (s *Schedule) makeExtra(ctx context.Context, plan Plan, slot time.Time) error {
	to, all, err := s.list(ctx, plan)
	if err != nil {
		return err
	}
	name := s.nameOf(plan, slot)
	if s.inSlot(all, plan, slot) {
		name.At, name.Extra = s.Clock(), true
	}
	return s.make(ctx, to, plan, name)
}

// make creates a backup, and then prunes the oldest backups.
func (s *Schedule) make(ctx context.Context, to store.Store, plan Plan, of backup.Name) error {
	name, began := of.String(), time.Now()
	s.setRunning(name)
	defer s.setRunning("")
	bytes, err := store.Save(ctx, to, name, func(file io.Writer) error { return s.Node.Backup(ctx, of, progressWriter{file, s}, s.recordProgress) })
	if errors.Is(err, fs.ErrExist) { // another node was faster
		_, all, err := s.list(ctx, plan)
		s.recordNewest(plan, all)
		return err
	}
	if err != nil {
		if context.Cause(ctx) == errPlanChanged {
			s.logCancelled(plan, of)
		}
		return err
	}
	took := time.Since(began)
	s.Logger.Info("backup completed", "to", plan.To, "name", name, "bytes", bytes, "took", took)
	s.updateStats(plan.To, func(f *stats.Backups) { f.File, f.Bytes, f.Last, f.Took, f.Failed = name, bytes, began, took, false })
	if err := errors.Join(s.Node.Made(ctx, plan, of), s.prune(ctx, plan, of)); err != nil && ctx.Err() == nil {
		s.Logger.Warn("cannot delete old backups", "code", "backup-cleanup-failed", "to", plan.To, "err", err)
	}
	return nil
}

func (s *Schedule) logCancelled(plan Plan, name backup.Name) {
	s.Logger.Warn("backup canceled because backup-to, the archive or the cluster role changed",
		"code", "backup-canceled", "to", plan.To, "name", name.String())
}

// setRunning records the name of the backup in progress, or "" if there is none.
func (s *Schedule) setRunning(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Running, s.running, s.lastProgress = name != "", name, time.Now()
}

// progressWriter wraps a backup file and records progress on each write.
type progressWriter struct {
	io.Writer
	of *Schedule
}

// Write implements io.Writer.
func (w progressWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if err == nil {
		w.of.recordProgress()
	}
	return n, err
}

// recordProgress records that the backup is making progress.
func (s *Schedule) recordProgress() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastProgress = time.Now()
}

// prune removes the oldest backups beyond plan.Keep, but none that is newer than name. It also removes unscheduled (extra) backups
// that are older than all retained ones. It does nothing if name is an unscheduled backup.
func (s *Schedule) prune(ctx context.Context, plan Plan, name backup.Name) error {
	to, err := s.Open(plan.To)
	if err != nil {
		return err
	}
	files, err := to.List(ctx, "")
	all := backupsOf(name.Of, false, files)
	old := min(slices.IndexFunc(all, func(m storedBackup) bool { return m.Name == name.String() }), len(all)-plan.Keep)
	if err != nil || old <= 0 {
		return err
	}
	extras := slices.DeleteFunc(backupsOf(name.Of, true, files), func(m storedBackup) bool { return !m.before(all[old]) })
	for _, m := range slices.Concat(all[:old], extras) {
		err = errors.Join(err, to.Remove(ctx, m.Name))
	}
	return err
}
