package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// steady returns the faults that leave the clocks correct and have no time limit.
func steady() []fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return strings.Contains(f.name, "clock") || strings.Contains(f.name, "has just come back")
	})
}

// clockSlack is the maximum difference between the clock of partition 0 and the clients' clock. The partition's clock adjusts to each
// new leader.
const clockSlack = 600 * time.Millisecond

// Under faults of the nodes and the bucket, and under partition changes, the archive contains each entry exactly once. A restore to
// any point in time contains all earlier writes and is causally consistent, and a standby converges to the same keys.
func TestArchiveUnderFaults(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	eachSize(t, func(w *world) []string {
		w.parts = 3
		w.archives(nil)
		s := w.standby("s", 1)
		defer w.end()
		defer s.end()
		if found := steps(w.form, w.backedUp, s.form); found != nil {
			return found
		}
		began := time.Now()
		c, stop := w.startChains(4, 40*time.Millisecond)
		defer stop()
		w.bucket.set(true, nil)
		err := w.withPacks(func() error { return w.withMoves(func() error { return w.injectFaults(steady(), *faultCount) }) })
		stop()
		if r, failed := w.overview(0); err != nil && failed == nil {
			err = fmt.Errorf("%w; %+v", err, r.Archive())
		}
		w.bucket.set(false, nil)
		ended := time.Now()
		return append(steps(
			func() error { return err },
			func() error { return same(resumeIn, w, s) },
			func() error { return w.isArchived(c) },
			func() error { return w.restoresRandomTimes(c, began, ended) },
			func() error { return w.followedWithoutBackups() },
		), c.found...)
	})
}

// isArchived waits until the archive's latest recovery point contains everything that the clients added.
func (w *world) isArchived(c *chains) error {
	time.Sleep(time.Minute)
	states, _, err := w.restoreTo("", offline.Target{})
	if err == nil {
		c.check(states, c.before(time.Now()))
	}
	return err
}

// restoresRandomTimes checks restores to several random points in time.
func (w *world) restoresRandomTimes(c *chains, from, to time.Time) error {
	for range 4 {
		at := from.Add(time.Duration(w.rng.Int64N(int64(to.Sub(from)))))
		states, past, err := w.restoreTo("", offline.Target{At: at})
		if err != nil {
			return fmt.Errorf("back to %v: %w", at, err)
		}
		if past.Time.After(at) {
			return fmt.Errorf("a restore to %v has come to %v", at, past.Time)
		}
		c.check(states, c.before(past.Time.Add(-clockSlack)))
	}
	return nil
}

// followedWithoutBackups returns an error if the standby had to restart from a backup for any reason other than a gap. Only a full
// disk may cause a gap.
func (w *world) followedWithoutBackups() error {
	heads, err := w.bucket.heads()
	gap := err == nil && heads[len(heads)-1].Since > 1
	switch {
	case gap && !w.trace.contains("disk is full") && !w.trace.contains("disks are full"):
		return errors.New("the archive has a gap")
	case !gap && w.trace.contains("code=standby-reseeding"):
		return errors.New("the standby has begun again")
	}
	return err
}

// The log is retained through a one-hour bucket outage, across snapshots and restarts.
func TestLogWaitsForTheBucket(t *testing.T) {
	suite.Heavy(t, suite.Gate, "simulates hours")
	eachKind(t, func(w *world) []string {
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form,
			func() error {
				w.bucketDown.Store(true)
				for round := range 6 {
					if err := w.fillLog(fmt.Sprint("round", round)); err != nil {
						return err
					}
					if w.standalone { // simulating a cluster for an hour would take too long
						time.Sleep(10 * time.Minute)
					}
				}
				return w.shows(time.Minute, "archive-late")
			},
			func() error { return s.shows(2*time.Minute, "standby-late") },
			func() error { return errors.Join(w.unplug(w.rng.Perm(w.nodes)...), w.heal(), w.fillLog("restarted")) },
			func() error { w.bucketDown.Store(false); return same(time.Minute, w, s) },
			func() error { return errors.Join(w.shows(time.Minute, ""), s.shows(time.Minute, "")) },
			w.followedWithoutBackups,
		)
	})
}

// Unarchived log is dropped only while backup-log is off. The gap is reported, a new backup follows, and a standby resumes from
// that backup.
func TestPausedArchiveHasANamedGap(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further scenario of the archive")
	eachKind(t, func(w *world) []string {
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		var before, between time.Time
		return steps(w.form, w.backedUp, s.form,
			func() error {
				err := w.set("before", "1")
				time.Sleep(10 * time.Second)
				before = time.Now()
				err = errors.Join(err, w.expect(0, "CONFIG SET backup-log no", "OK")())
				for round := 0; err == nil && round < 6; round++ {
					between, err = time.Now(), w.fillLog(fmt.Sprint("round", round))
				}
				return errors.Join(err, w.expect(0, "CONFIG SET backup-log yes", "OK")())
			},
			w.said("archive has a gap"),
			func() error { return errors.Join(same(2*time.Minute, w, s), w.shows(time.Minute, "archive-gap")) },
			func() error {
				_, past, err := w.restoreTo("", offline.Target{At: between})
				if err == nil && (!past.Gap || past.Time.After(before)) {
					err = fmt.Errorf("a restore into the gap says: %v", past)
				}
				return err
			},
		)
	})
}

// If a copy of the data directories runs alongside the original, the faster of the two keeps the chain, and both report the conflict.
func TestCopyBeginsAChainOfItsOwn(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestCheckPassesOnceABackupCoversLostFiles runs the same goroutines")
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.archives(nil)
		other := w.standby("copy", 0)
		other.tune = w.tune
		defer w.end()
		defer other.end()
		return steps(w.form, w.backedUp,
			func() error {
				err := w.set("both", "1")
				other.members[0].disk = w.members[0].disk.KillProcess()
				err = errors.Join(err, w.set("first", "1"))
				time.Sleep(10 * time.Second)
				return errors.Join(err, other.form(), other.set("second", "1"))
			},
			w.said("starting a new chain and a backup"), w.said("a copy of this cluster is running"),
			func() error {
				if _, _, err := w.restoreTo("", offline.Target{}); err == nil || !strings.Contains(err.Error(), "found 2 archives") {
					return fmt.Errorf("a restore has to choose: %v", err)
				}
				return errors.Join(w.holdsOnly("both", "first"), other.holdsOnly("both", "second"))
			},
		)
	})
}

// Before each deletion from the archive, a restore works from the oldest backup that existed when the newest one started. The bucket
// does not grow, and each pack is uploaded once.
func TestRestoreDuringEachRemoval(t *testing.T) {
	suite.Heavy(t, suite.Gate, "simulates hours")
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.compareEvery, w.parts = time.Hour, 1
		w.archives(func(c *config.Config) { c.BackupEvery, c.BackupKeep, c.StreamMemory = time.Hour, 2, "1mb" })
		defer w.end()
		var found []string
		removed, uploads := map[string]int{}, map[string]int{}
		w.bucket.set(false, func(op vfs.Op) {
			kind, _, _ := strings.Cut(strings.TrimPrefix(op.Path, bucketPath+"/"), "-")
			if op.Kind == vfs.OpRename && kind == "packs" {
				w.bucket.mu.Lock()
				defer w.bucket.mu.Unlock()
				uploads[op.To]++
			}
			if op.Kind != vfs.OpRemove || strings.HasSuffix(op.Path, ".part") {
				return
			}
			removed[kind]++
			if kind != "log" || removed[kind]%20 == 1 {
				found = append(found, steps(w.restoresOldest)...)
			}
		})
		found = append(steps(w.form, func() (err error) {
			for hour := 0; err == nil && hour < 6; hour++ {
				for i := 0; err == nil && i < 12; i++ {
					_, err = w.ask(0, "XADD", "orders", "MAXLEN", "20", "*", "f", fmt.Sprint(hour, i, filler))
				}
				time.Sleep(time.Hour)
			}
			return err
		}), found...)
		w.end()
		if removed["log"] < 120 || removed["packs"] == 0 || removed["millrace"] < 3 {
			found = append(found, fmt.Sprint("too little was removed: ", removed))
		}
		for name, times := range uploads {
			if times > 1 {
				found = append(found, fmt.Sprintf("%s was sent %d times", name, times))
			}
		}
		return found
	})
}

// restoresOldest restores the archive's oldest backup and the hour of log after it.
func (w *world) restoresOldest() error {
	a, err := w.bucket.location().Find(context.Background(), "")
	if err != nil {
		return err
	}
	oldest, err := a.Oldest(context.Background())
	if err == nil {
		_, _, err = w.restoreTo("", offline.Target{At: oldest.Log.Time.Add(59 * time.Minute)})
	}
	return err
}

func TestGapWaitsForAnUnreachableNode(t *testing.T) {
	inCluster(t, func(w *world) {
		w.parts = 1
		w.archives(nil)
	}, func(w *world) []func() error {
		all := []func() error{w.backedUp, sleep(10 * time.Second), w.expect(0, "CONFIG SET backup-log no", "OK")}
		for round := range 6 {
			all = append(all, func() error { return w.fillLog(fmt.Sprint("round", round)) })
		}
		return append(all, func() error { return w.kill(2) }, sleep(5*time.Second), w.expect(0, "CONFIG SET backup-log yes", "OK"),
			sleep(30*time.Second), func() error {
				if w.trace.contains("archive has a gap") {
					return errors.New("the gap was recorded although the third node may have the entries")
				}
				return nil
			}, sleep(time.Minute), w.said("archive has a gap"))
	})
}
