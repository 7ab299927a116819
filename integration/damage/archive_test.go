package damage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

const archiveDir = "/archive"

func TestOperatorLosesNothingWithAnArchive(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology for TestOperatorLosesOnlyTheDamagedEntries")
	suite.Heavy(t, suite.NoRace, "a further topology")
	search(t, 1, func(t *testing.T, rng *rand.Rand) {
		s := stoppedSite(t, servertest.InPartitions(1+rng.IntN(2)), shortLog, archives)
		s.bucket = vfs.NewMem()
		must.OK(t, s.bucket.MkdirAll(archiveDir, 0o700))
		must.OK(t, s.start())
		s.await("the archive has a recovery point", func() bool { return !s.overview().Nodes[0].Archive.BackTo.IsZero() })
		o := newOperator(rng, s)
		o.addStandby()
		o.loseUnarchivedPacks()
		o.followAdvice()
		for range 2 {
			files := o.accumulate()
			if rng.IntN(4) == 0 {
				o.run("MILLRACE BACKUP NOW")
			}
			o.damage(files)
			o.followAdvice()
			o.restartWithDamagedSnapshots()
			o.damageStandby()
		}
		o.finish()
		o.awaitStandby()
	})
}

func archives(c *config.Config) { c.BackupTo, c.BackupLog = archiveDir, true }

func (o *operator) addStandby() {
	o.standby = stoppedSite(o.t, shortLog, archives, func(c *config.Config) { c.Follow = true })
	o.standby.bucket = o.bucket
	must.OK(o.t, o.standby.start())
}

// loseUnarchivedPacks deletes packs that are in no backup, and that a restart cannot rebuild.
// Random damage is mostly repaired without the operator.
func (o *operator) loseUnarchivedPacks() {
	o.accumulate()
	o.save()
	o.save()
	o.damagePacks(func() {
		for _, path := range o.packFiles() {
			must.OK(o.t, o.disk.Remove(path))
		}
	})
	o.awaitWarning(dropStep)
	o.warnedAt = time.Now()
}

// awaitArchive precedes the end of a primary that may not start again, because the archive lags by a few seconds.
func (o *operator) awaitArchive() {
	if o.standby != nil {
		time.Sleep(7 * time.Second)
	}
}

// rebuildFromArchive does what health advises for lost entries. drop-lost must advise the same.
func (o *operator) rebuildFromArchive() {
	if list := o.lost(); list.Entries > 0 && firstStep(list.Copies) != demoteStep {
		o.t.Errorf("drop-lost does not name the copies: %+v", list)
	}
	o.changeRole("MILLRACE DEMOTE", demoteAgain)
	o.promote()
	o.wantAllReadable("promote")
}

// The errors after which the manual, or the error itself, says to repeat the command. The archive is
// behind until its writer has started, as just after a promotion.
var (
	promoteAgain = regexp.MustCompile("repairing damaged cold entries|a role change is in progress")
	demoteAgain  = regexp.MustCompile("the archive is behind: try again")
)

func (s *site) promote() { s.changeRole("MILLRACE PROMOTE", promoteAgain) }

func (s *site) changeRole(command string, again *regexp.Regexp) {
	s.await(command+" succeeds", func() bool {
		failure, failed := s.Do(s.t, command).(resptest.Error)
		if failed && !again.MatchString(failure.Error()) {
			s.t.Fatalf("%s: %v", command, failure)
		}
		return !failed
	})
}

// wantAllReadable checks that a command which has reported success has left no lost entry.
func (o *operator) wantAllReadable(command string) {
	if err := o.backUp(); err != nil {
		o.t.Fatalf("%s has succeeded, but a backup fails: %v", command, err)
	}
}

// failOver replaces a primary that does not start. Its error must name the archive before any
// step that deletes entries.
func (o *operator) failOver(cause error) {
	o.t.Log(cause)
	if before, _, _ := strings.Cut(cause.Error(), "millrace recover"); !strings.Contains(before, "the archive") {
		o.t.Fatalf("the error does not name the archive: %v", cause)
	}
	o.site, o.nodes = o.standby, []*site{o.standby}
	o.promote()
	o.wantAllReadable("promote")
	o.addStandby()
}

// damageStandby damages a pack file, and sometimes the snapshots. A standby must repair itself.
func (o *operator) damageStandby() {
	s := o.standby
	o.awaitStandby()
	if files := s.packFiles(); files != nil {
		s.harm(o.rng, files[o.rng.IntN(len(files))])
	}
	if o.rng.IntN(2) == 0 {
		s.damageSnapshots(o.rng)
	}
	s.run("MILLRACE LOST VERIFY")
	s.await("the standby is repaired", func() bool {
		warning := s.warning()
		if firstStep(warning) != "" {
			o.t.Fatalf("the standby advises: %s", warning)
		}
		return warning == ""
	})
	o.awaitStandby()
	s.stop()
	must.OK(o.t, s.start())
}

// awaitStandby waits until the standby has the same entries as the primary.
func (o *operator) awaitStandby() {
	s, now := o.standby, fmt.Sprint(o.Must(o.t, "INCR round"))
	s.await("the standby has the last write", func() bool { return s.Do(o.t, "GET round") == now })
	s.await("the standby has the same entries", func() bool {
		return !slices.ContainsFunc(o.streams, func(one *stream) bool {
			return !maps.Equal(o.retained(one.name), s.retained(one.name))
		})
	})
}

func TestNoEntryIsDeletedWhileTheArchiveIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stoppedSite(t, servertest.InPartitions(1), shortLog, archives)
		s.bucket = vfs.NewMem()
		must.OK(t, s.bucket.MkdirAll(archiveDir, 0o700))
		must.OK(t, s.start())
		s.await("the archive has a recovery point", func() bool { return !s.overview().Nodes[0].Archive.BackTo.IsZero() })
		newOperator(rand.New(rand.NewPCG(1, 1)), s).loseUnarchivedPacks()
		time.Sleep(10 * time.Second)
		must.OK(t, s.bucket.Rename(archiveDir, "/unmounted"))
		s.run("SET k v")
		s.awaitWarning("log archiving is failing")
		if reply := fmt.Sprint(s.Do(t, "MILLRACE LOST DROP "+s.lost().Digest)); !strings.Contains(reply, "the archive may have a copy") {
			t.Errorf("got %s", reply)
		}
		s.run("CONFIG SET backup-log no")
		s.dropLost()
	})
}
