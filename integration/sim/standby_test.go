package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A standby that is too old stops before the first entry that it does not support, keeps serving reads, and reports the required
// version.
func TestOlderStandbyStops(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(w.form, func() error { return w.set("old", "1") }, w.backedUp, s.form,
			func() error {
				time.Sleep(10 * time.Second)
				w.members[0].stop()
				w.members[0].table = control.NewTable().WithLevel(feature.Newest + 1)
				err := w.heal()
				if err == nil {
					_, err = w.admin(0, "UPGRADE")
				}
				return errors.Join(err, w.set("new", "1"))
			},
			w.said(fmt.Sprintf("the archive continues at feature level %d: upgrade this standby to Millrace", feature.Newest+1)),
			func() error {
				return errors.Join(s.has("old", "1"), s.has("new", nil), s.shows(2*time.Minute, "standby-late"))
			},
			func() error {
				if _, err := s.admin(0, "PROMOTE", "FORCE"); err == nil {
					return errors.New("it has taken over without the end of the archive")
				}
				s.members[0].stop()
				s.members[0].table = control.NewTable().WithLevel(feature.Newest + 1)
				return errors.Join(s.heal(), same(time.Minute, w, s))
			},
		)
	})
}

// A standby reports a missing file, and resumes from the next backup.
func TestStandbyBeginsAgain(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form, func() error {
			s.bucketDown.Store(true)
			err := w.set("missed", "1")
			time.Sleep(20 * time.Second)
			heads, failed := w.bucket.heads()
			if err = errors.Join(err, failed); err != nil {
				return err
			}
			lost := heads[len(heads)-2]
			err = w.bucket.Remove(fmt.Sprintf("%s/log-%s/%012d", bucketPath, lost.Chain, lost.Number))
			s.bucketDown.Store(false)
			w.bucketDown.Store(true) // otherwise the primary notices the gap and takes a backup
			return err
		}, w.said(": missing from the archive"), func() error {
			if _, _, err := w.restoreTo("", offline.Target{}); err == nil || !strings.Contains(err.Error(), "missing from the archive") {
				return fmt.Errorf("a restore across the hole: %v", err)
			}
			if _, err := s.admin(0, "PROMOTE", "FORCE"); err == nil {
				return errors.New("it has taken over in a hole")
			}
			w.bucketDown.Store(false)
			return errors.Join(w.set("later", "1"), same(3*time.Minute, w, s))
		})
	})
}

// A standby is not promoted while the primary is still writing. A node that missed the promotion catches up, with or without the
// archive.
func TestPromoteWaitsForSilence(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further scenario of the archive")
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.makeStandalone()
			w.compareEvery = time.Minute
			w.archives(nil)
			s := w.standby("s", nodes)
			defer w.end()
			defer s.end()
			how := []string{"PROMOTE"}
			return steps(w.form, w.backedUp, s.form,
				func() error {
					if _, err := s.admin(0, "PROMOTE"); err == nil || !strings.Contains(err.Error(), "is still writing to the archive") {
						return fmt.Errorf("beside an idle side: %v", err)
					}
					s.members[2].stop()
					err := w.fillLog("missed")
					time.Sleep(10 * time.Second)
					w.end()
					if seed%2 == 0 {
						s.bucketDown.Store(true)
						how = append(how, "NEWARCHIVE")
					}
					return err
				},
				func() error { _, err := s.admin(1, how...); return errors.Join(err, s.set("new", "1")) },
				s.heal, func() error { return s.awaitVoter(2) },
				func() error { return errors.Join(s.has("missed", "1"), s.has("new", "1"), same(resumeIn, s)) },
				func() error {
					s.bucketDown.Store(false)
					time.Sleep(time.Minute)
					return s.holdsOnly("filler", "missed", "new")
				},
			)
		})
	})
}

// A demotion that cannot write its last file keeps rejecting writes, even across a restart, and can be aborted.
func TestDemotionWithoutABucket(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a takeover")
	eachKind(t, func(w *world) []string {
		w.archives(nil)
		defer w.end()
		waiting := make(chan error, 1)
		return steps(w.form, w.backedUp,
			func() error {
				_, err := w.ask(0, "XGROUP", "CREATE", "jobs", "crew", "$", "MKSTREAM")
				go func() {
					_, err := w.ask(0, "XREADGROUP", "GROUP", "crew", "ann", "BLOCK", "0", "STREAMS", "jobs", ">")
					waiting <- err
				}()
				time.Sleep(2 * time.Second)
				w.bucket.set(false, func(op vfs.Op) {
					if op.Kind == vfs.OpWrite {
						w.bucketDown.Store(true)
					}
				})
				if _, failed := w.admin(0, "DEMOTE"); failed == nil || !strings.Contains(failed.Error(), "keeps trying to archive") {
					return fmt.Errorf("demote: %v", failed)
				}
				if worker := <-waiting; worker == nil || !strings.HasPrefix(worker.Error(), "READONLY") {
					return fmt.Errorf("a worker that waits gets %v", worker)
				}
				return err
			},
			func() error {
				return errors.Join(w.unplug(w.rng.Perm(w.nodes)...), w.heal(), w.refuses(0, "being demoted"), w.shows(time.Minute, "no-side-leads"))
			},
			func() error {
				_, err := w.admin(0, "PROMOTE", "NEWARCHIVE")
				return errors.Join(err, w.set("again", "1"))
			},
			func() error {
				w.bucket.set(false, nil)
				w.bucketDown.Store(false)
				time.Sleep(time.Minute)
				return errors.Join(w.holdsOnly("again", "jobs"), w.unplug(w.rng.Perm(w.nodes)...), w.heal(), w.has("again", "1"))
			},
		)
	})
}

// Every node must accept writes once promote returns, because operators redirect clients at that point.
func TestEachNodeTakesChangesAfterPromote(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		w.compareEvery = time.Minute
		w.archives(func(c *config.Config) { c.BackupLogWithin = 30 * time.Second })
		s := w.standby("s", nodes)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form, func() error {
			err := errors.Join(w.retryAdmin("already a standby", "DEMOTE"), s.retryAdmin("already the primary", "PROMOTE"))
			for i := range s.nodes {
				_, refused := s.ask(i, "SET", "k", "v")
				err = errors.Join(err, refused)
			}
			return err
		})
	})
}
