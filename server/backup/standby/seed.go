package standby

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
)

// seedAgain is the minimum time before a node restores the same backup again, because its state may well diverge in the same way.
const seedAgain = 10 * time.Minute

// reseed replaces the partitions' data with the newest usable backup of the archive with the given ID.
func (s *Standby) reseed(ctx context.Context, id string) error {
	if err := s.open(id); err != nil {
		return err
	}
	if s.unusable == nil {
		s.unusable = archive.Unusable{}
	}
	b, err := s.from.NewestExcept(ctx, func(l *backup.Link) bool { return l.File >= s.needs }, s.unusable)
	switch {
	case errors.Is(err, archive.ErrNone) && len(s.unusable) > 0:
		err = s.unusable.Last()
		s.unusable = nil // try all backups again next time, as an operator may repair them
		return halted{err}
	case errors.Is(err, archive.ErrNone), err == nil && b.Name == s.seeded.name && time.Since(s.seeded.at) < seedAgain:
		return halted{fmt.Errorf("%w; waiting for a newer backup", s.diverged)}
	case err != nil:
		return err
	}
	if err := s.checkSupported(b.Level, b.Version, b.Log.Arranged); err != nil {
		return err
	}
	if has := s.o.Role.dir.Node().Partitions; has != b.Log.Dealt {
		return halted{fmt.Errorf("the data directory was created with %d partitions, but the archive with %d: start this node with a new, empty directory",
			has, b.Log.Dealt)}
	}
	began := time.Now()
	switch err := s.seed(ctx, b); {
	case errors.Is(err, backup.ErrDamaged):
		s.unusable[b.Name] = err
		return nil // the next call tries the next older backup
	case errors.Is(err, backup.ErrKey):
		return halted{fmt.Errorf("%s: %w", b.Name, err)}
	case err != nil:
		return fmt.Errorf("%s: %w", b.Name, err)
	}
	for name, err := range s.unusable {
		s.o.Logger.Warn("standby skipped a damaged backup and restored an older one", "code", "backup-damaged", "name", name, "err", err)
	}
	s.unusable = nil
	s.o.Logger.Info("standby restored a backup", "name", b.Name, "chain", id, "took", time.Since(began))
	s.seeded.name, s.seeded.at, s.diverged, s.needs = b.Name, time.Now(), nil, 0
	s.seeds.Add(1)
	return nil
}

// rebuildLostPacks schedules the restore of a backup if the node has lost packs of cold entries that the archive does not have either.
// Such packs are newer than the backup, and replaying the log recreates them.
func (s *Standby) rebuildLostPacks() {
	if s.diverged != nil || !s.o.Packs.Unrepairable() || !s.rebuilt.IsZero() && time.Since(s.rebuilt) < seedAgain {
		return
	}
	s.rebuilt, s.seeded.name = time.Now(), ""
	_ = s.scheduleReseed(errLostPacks, 0) // returns nil for this error
}

// backupSize is the uncompressed size of a backup's states, and of the packs that the node lacks.
type backupSize struct {
	name          string
	states, packs int64
}

// verify reads a whole backup, including the packs that the node lacks, and checks that it fits.
func (s *Standby) verify(ctx context.Context, b *archive.Backup) error {
	if s.verified.name == b.Name { // do not download it again while space is lacking
		if err := s.checkSpace(); err != nil {
			return err
		}
	}
	size := backupSize{name: b.Name}
	err := s.readBackup(ctx, b, func(from *archive.Reader) error {
		return from.EachPartition(b.Log.Partitions, func(backup.Linked) error { return size.addPartition(from) })
	})
	if err != nil {
		return err
	}
	s.verified = size
	return s.checkSpace()
}

func (size *backupSize) addPartition(from *archive.Reader) error {
	for {
		switch kind, body, err := from.Next(); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case kind == backup.KindPack:
			size.packs += int64(len(body))
		default:
			size.states += int64(len(body))
		}
	}
}

func (s *Standby) checkSpace() error {
	if err := s.o.Partitions.CheckReseed(s.verified.states, s.verified.packs); err != nil {
		return halted{fmt.Errorf("the standby keeps its data, because it cannot restore this backup: %w", err)}
	}
	return nil
}

func (s *Standby) readBackup(ctx context.Context, b *archive.Backup, read func(*archive.Reader) error) error {
	file, err := s.from.OpenBackup(ctx, b.Name)
	if err != nil {
		return err
	}
	defer file.Close()
	from, err := s.from.NewReader(ctx, file, s.o.Packs.Has)
	if err != nil {
		return err
	}
	return read(from)
}

func (s *Standby) seed(ctx context.Context, b *archive.Backup) error {
	if s.applied { // the node's data may be the last intact copy
		if err := s.verify(ctx, b); err != nil {
			return err
		}
	}
	return s.readBackup(ctx, b, func(from *archive.Reader) error { return s.replaceData(ctx, b, from) })
}

func (s *Standby) replaceData(ctx context.Context, b *archive.Backup, from *archive.Reader) error {
	s.applied = false
	s.beginLoading(s.published.Load().Moment)
	s.caughtUp.Store(false)
	s.published.Store(&progress{Moment: s.published.Load().Moment, Seeds: true})
	at := Position{Chain: b.Log.Chain, File: b.Log.File}
	if err := s.o.Role.SavePosition(new(at)); err != nil {
		return err
	}
	if err := s.o.Partitions.Reseed(ctx, from, b.Log.Partitions); err != nil {
		return err
	}
	at.Moment = chain.Moment{Time: b.Log.Time, At: s.o.Partitions.Positions()}
	return s.reach(ctx, &at)
}

// beginLoading rejects reads until the node has caught up to had, the recovery point that clients last saw. A restored backup may be
// hours older than that.
func (s *Standby) beginLoading(had time.Time) {
	if had.After(s.hadUpto) {
		s.hadUpto = had
	}
	s.asked = time.Time{}
	s.o.Partitions.SetLoading(true)
}

// maybeEndLoading allows reads again once the node has caught up to the recovery point that clients last saw, or to the end of the
// archive.
func (s *Standby) maybeEndLoading(at time.Time) {
	if s.applied && (!at.Before(s.hadUpto) || !s.asked.IsZero()) {
		s.o.Partitions.SetLoading(false)
	}
}
