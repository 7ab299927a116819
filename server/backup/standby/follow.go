package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strings"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
)

// listEvery is how often a standby that finds no next file lists the archive, to check whether that file was lost.
const listEvery = 2 * time.Minute

// follower is a node's state while it follows the archive.
type follower struct {
	from    *archive.Archive
	applied bool        // the partitions have applied their logs up to the saved Position
	last    *chain.Head // the header of the last archive file read; nil if none was read since resuming
	next    uint64      // the number of the next archive file to read
	seen    time.Time   // when this node first read the file in last
	watched bool        // the file in last appeared while this node was polling for it
	asked   time.Time   // when the next file was last polled and did not exist
	listed  time.Time
	// diverged is why the node must restore a backup before it can continue, or nil. That backup's log replay must start at archive
	// file needs or later.
	diverged error
	needs    uint64
	seeded   struct {
		name string
		at   time.Time
	}
	verified backupSize       // of the last backup that was read completely
	unusable archive.Unusable // the backups found to be damaged during the current attempt to restore one
	rebuilt  time.Time        // when the node last restored a backup because it had lost cold entries
	trouble  string
	logged   bool      // the error in trouble has been logged
	troubled time.Time // when the node began to fail to follow the archive
}

// halted wraps an error that needs an operator's attention.
type halted struct{ error }

func (h halted) Unwrap() error { return h.error }

// follow performs the next step of following the archive, and returns the delay before the following one.
func (s *Standby) follow(ctx context.Context, r Record) (time.Duration, error) {
	at := s.o.Role.Position()
	if !s.applied && s.diverged == nil {
		if err := s.resume(ctx, at); err != nil {
			return pollEvery, err
		}
	}
	if r.Role != meta.Follows && r.Takeovers >= at.Takeovers && s.finishTakeover(ctx, r, at) {
		return 0, nil
	}
	if r.Role == meta.Follows && r.Chain != at.Chain {
		s.diverged = errors.New("the cluster now follows a different chain")
	}
	if h := s.last; h != nil && s.isOurs(h) && h.Takeover.Count > r.Takeovers {
		return s.announce(ctx, r, h)
	}
	if r.Role == meta.Follows {
		s.resumeIfRepaired(ctx)
		s.rebuildLostPacks()
	}
	var err error
	if s.diverged == nil {
		err = s.readNext(ctx)
	} else if r.Role == meta.Follows {
		err = s.reseed(ctx, r.Chain)
	}
	switch {
	case err == nil:
		return 0, nil
	case errors.Is(err, errEnd) && r.Role == meta.Follows:
		return pollEvery, nil
	case errors.Is(err, errEnd):
		return pollEvery, errors.New("the archive is missing the file that records the promotion")
	case errors.As(err, new(halted)):
		return pollSeldom, err
	}
	return pollEvery, err
}

// resume applies the logs up to the recovery point saved in at. During startup each partition has applied only as much as it could
// without the others.
func (s *Standby) resume(ctx context.Context, at *Position) error {
	s.last, s.next = nil, at.File
	if at.Moment.At == nil {
		s.diverged = errors.New("the node has no data")
		return nil
	}
	if err := s.o.Partitions.Apply(ctx, at.Moment.At); err != nil {
		return s.scheduleReseed(err, 0)
	}
	s.applied = true
	s.maybeEndLoading(at.Moment.Time)
	s.ready.Store(true)
	return nil
}

// scheduleReseed makes the node restore a backup if err shows that it cannot continue from its state. Otherwise it returns err. The
// backup's log replay must start at archive file needs or later.
func (s *Standby) scheduleReseed(err error, needs uint64) error {
	if errors.Is(err, replication.ErrDiverged) {
		s.applied = false
	} else if !errors.Is(err, archive.ErrMissing) && !errors.Is(err, chain.ErrDamaged) && !errors.Is(err, errGap) && err != errLostPacks {
		return err
	}
	s.diverged, s.needs = err, needs
	s.o.Logger.Warn("standby cannot continue from its current state; reseeding from a backup", "code", "standby-reseeding", "why", err)
	return nil
}

// lacksFile reports whether the node has intact data, but the next archive file is missing or damaged.
func (s *Standby) lacksFile() bool {
	return s.applied && (errors.Is(s.diverged, archive.ErrMissing) || errors.Is(s.diverged, chain.ErrDamaged))
}

// resumeIfRepaired cancels the restore of a backup if an operator has put the lost file back.
func (s *Standby) resumeIfRepaired(ctx context.Context) {
	if !s.lacksFile() || s.needs != s.next+1 || s.open(s.o.Role.Position().Chain) != nil {
		return
	}
	if _, err := s.from.Read(ctx, s.next, s.last); err == nil {
		s.diverged, s.needs = nil, 0
	}
}

// open opens the archive at the configured location. It reopens the archive after an error, which a different key may fix.
func (s *Standby) open(id string) (err error) {
	c := s.o.Live.Config()
	if c.BackupTo == "" {
		return halted{errors.New("backup-to is not set: set it to the location of the archive")}
	}
	if s.from == nil || s.from.ID != id || s.from.Address != c.BackupTo || s.trouble != "" {
		s.from, err = s.o.Open(c, id)
	}
	return err
}

var (
	errEnd       = errors.New("end of the archive")
	errLostPacks = errors.New("the node has lost cold entries that are newer than the last backup")
	errGap       = errors.New("the archive has a gap")
)

// readNext reads the next archive file, and applies it up to its last recovery point. It returns errEnd if there is no next file.
func (s *Standby) readNext(ctx context.Context) error {
	if err := s.open(s.o.Role.Position().Chain); err != nil {
		return err
	}
	began := time.Now()
	f, err := s.from.Read(ctx, s.next, s.last)
	if errors.Is(err, fs.ErrNotExist) {
		return s.atEnd(ctx, began)
	}
	if errors.Is(err, backup.ErrNewer) || errors.Is(err, backup.ErrKey) {
		return halted{err}
	}
	if err != nil {
		return s.scheduleReseed(err, s.next+1)
	}
	if err := s.checkFile(&f.Head); err != nil {
		return err
	}
	has := s.o.Partitions.Positions()
	if f.Gap != "" && !has.Covers(f.Reached.At) {
		return s.scheduleReseed(fmt.Errorf("%w: %s", errGap, f.Gap), f.Number)
	}
	if s.last == nil && f.Number > 1 && !has.Covers(f.Begins()) { // go back one file: the node was lagging when its cluster was demoted
		s.next--
		return nil
	}
	if err := s.applyFile(ctx, f, has); err != nil {
		return s.scheduleReseed(err, 0)
	}
	f.Moments, f.Entries = nil, nil
	s.last, s.next, s.seen, s.watched, s.asked = &f.Head, f.Number+1, time.Now(), !s.asked.IsZero(), time.Time{}
	return s.compare(s.last)
}

// atEnd is called when the next archive file did not exist at the given time. It returns errEnd at the true end of the archive, and
// schedules the restore of a backup if the file was lost.
func (s *Standby) atEnd(ctx context.Context, at time.Time) error {
	if s.last == nil { // the saved position names this file, so it once existed
		if err := s.from.Ended(ctx, s.next); err != nil && !errors.Is(err, archive.ErrMissing) {
			return err
		}
		return s.scheduleReseed(fmt.Errorf("file %d of the archive: %w", s.next, archive.ErrMissing), s.next+1)
	}
	if time.Since(s.listed) > listEvery {
		if err := s.from.Ended(ctx, s.next); err != nil {
			return s.scheduleReseed(err, s.next+1)
		}
		s.listed = time.Now()
	}
	s.asked = at
	s.caughtUp.Store(true)
	if err := s.compare(s.last); err != nil || s.diverged != nil {
		return err
	}
	return errEnd
}

// checkFile returns an error if this node cannot apply a file.
func (s *Standby) checkFile(h *chain.Head) error {
	return s.checkSupported(h.Level, h.Version, h.Arranged)
}

func (s *Standby) checkSupported(level uint32, version string, resharded bool) error {
	switch {
	case level > s.o.Knows:
		return halted{fmt.Errorf("the archive continues at feature level %d: upgrade this standby to Millrace %s to resume", level, version)}
	case resharded && s.o.Cluster == nil:
		return halted{errors.New("partitions in the archive were split or merged, which requires a cluster: restart this node with cluster-addr to resume")}
	}
	return nil
}

// applyFile stores the log entries of a file, and applies them up to its last recovery point. has holds the applied indexes.
func (s *Standby) applyFile(ctx context.Context, f *chain.File, has chain.Positions) error {
	for _, part := range f.Partitions {
		if err := s.o.Partitions.Store(ctx, part.Number, f.Entries[part.Number]); err != nil {
			return err
		}
	}
	if !f.Reached.At.Covers(has) { // the restored backup is newer than this file, so there is nothing to apply
		return nil
	}
	at := Position{Chain: f.Chain, File: f.Number, Takeovers: f.Takeover.Count, Moment: chain.Moment{Time: f.Reached.Time, At: maps.Clone(has)}}
	if len(f.Moments) == 0 && !f.Idle() { // a restart must reread the entries that no recovery point covers yet
		at.File = s.o.Role.Position().File
	}
	for _, m := range append(f.Moments, f.Reached) { // merge all recovery points: the last one omits partitions that have migrated all their slots away
		for number, index := range m.At {
			at.Moment.At[number] = max(at.Moment.At[number], index)
		}
	}
	if err := s.reach(ctx, &at); err != nil {
		return err
	}
	return s.o.Partitions.DropUnless(ctx, func(number uint32) bool { return f.Stretch(number) != nil })
}

// reach durably saves a position in the archive, and then applies the logs up to that position.
func (s *Standby) reach(ctx context.Context, at *Position) error {
	if s.o.Live.Config().Fsync != config.FsyncAlways {
		if err := s.o.Log.Sync(); err != nil {
			return err
		}
	}
	if err := s.o.Role.SavePosition(at); err != nil {
		return err
	}
	return s.o.Partitions.Apply(ctx, at.Moment.At)
}

// compare checks the partitions' state digests against those in an archive file's header. On a mismatch it schedules the restore of a
// backup.
func (s *Standby) compare(h *chain.Head) error {
	for _, pt := range s.o.Partitions.All() {
		own, part := pt.Position().Digest, h.Stretch(uint32(pt.Position().Partition))
		if part != nil && part.Digest.Index == own.Index && part.Digest.Version == s.o.Program && part.Digest.Sum != own.Sum {
			s.o.Logger.Error("standby has diverged from the primary and will reseed from a backup: run a memory test on this machine",
				"code", "standby-diverged", "partition", pt.Position().Partition, "index", own.Index)
			return s.scheduleReseed(fmt.Errorf("%w: state digest mismatch in partition %s", replication.ErrDiverged, pt.Position().Partition), 0)
		}
	}
	return nil
}

// publish updates the progress that the node reports, and logs when following the archive begins to fail and when it recovers.
func (s *Standby) publish(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	text := ""
	if err = cmp.Or(err, s.diverged); err != nil {
		text = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	switch {
	case text != "" && s.trouble == "":
		s.troubled = time.Now()
	case text == "" && s.logged:
		s.o.Logger.Info("standby resumed following the archive", "after", time.Since(s.troubled).Round(time.Second))
	}
	if say := err != nil && err != s.diverged; say && !s.logged {
		s.o.Logger.Warn("standby cannot follow the archive; retrying", "code", "standby-follow-failed", "err", err)
		s.logged = true
	}
	s.trouble, s.logged = text, s.logged && text != ""
	p := &progress{Last: s.last, Asked: s.asked, Trouble: text, Fit: s.applied}
	if at := s.o.Role.Position(); at != nil {
		p.Moment, p.File, p.Applied = at.Moment.Time, at.File, sum(s.o.Partitions.Positions())
	}
	s.maybeEndLoading(p.Moment)
	s.published.Store(p)
}

func sum(at chain.Positions) (all uint64) {
	for _, index := range at {
		all += index
	}
	return all
}
