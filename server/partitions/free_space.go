package partitions

import (
	"context"
	"fmt"

	"github.com/millrace-io/millrace/storage/snapshot"
)

// FreeSpace frees space in a log that was opened on a full disk, by taking the snapshots that are due. If they do not free enough,
// startup fails. (A cluster member starts anyway: it votes, and other nodes serve its clients.)
func (s *Snapshotter) FreeSpace() error {
	if !s.disk.Log.Short() {
		return nil
	}
	if err := s.collect(); err != nil { // the previous process may have taken the snapshots and failed before deleting the log segments
		return err
	}
	taken := false
	for s.disk.Log.Short() {
		due := s.allDue()
		var err error
		if len(due) > 0 && s.begin() {
			err = s.take(due)
			if err == nil {
				taken = true
				continue
			}
		}
		if !taken { // undo this process's log writes, unless a new snapshot may include them
			s.disk.Log.RollBackOnClose()
		}
		if err != nil {
			return s.disk.NoSpace(fmt.Errorf("%w; a snapshot would free some space, but there is not enough space to write one: %w",
				s.disk.Log.SpaceErr(), err))
		}
		return s.disk.NoSpace(s.disk.Log.SpaceErr())
	}
	return nil
}

// PackForSpace moves entries to disk if their snapshots would barely fit, and takes the snapshots
// that release their log. A standalone node calls it before it serves clients, so that it does not
// reject their first writes.
func (s *Set) PackForSpace(ctx context.Context) {
	if !s.space.measure().tight() {
		return
	}
	packed := false
	for s.Packer.PackDue(ctx) {
		packed = true
		s.space.measure()
	}
	for i := 0; packed && i < snapshot.Retained && ctx.Err() == nil; i++ {
		s.Snapshotter.logFailure(ctx, s.Snapshotter.TakeDue(ctx))
	}
}
