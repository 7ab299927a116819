package golden

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Replaying an archive written by a release gives the same replies. The archive's only backup is empty, so all data comes from the
// log.
func TestArchivesOfReleasesAreReplayed(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks formats, and package assembly runs the same goroutines")
	t.Parallel()
	versions, err := filepath.Glob("testdata/archives/*")
	if err != nil || len(versions) == 0 {
		t.Fatalf("archives: %v, %v", versions, err)
	}
	for _, of := range versions {
		t.Run(filepath.Base(of), func(t *testing.T) {
			markOlder(t, of)
			t.Parallel()
			location, dir := archive.Location{Address: t.TempDir(), Options: store.Options{FS: vfs.OS()}}, t.TempDir()
			unpack(t, filepath.Join(of, "archive.tar.zst"), location.Address)
			from, err := location.Find(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			past, err := offline.RestoreToPoint(t.Context(), from, offline.Target{}, offline.PastOptions{Table: control.NewTable(), Scratch: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
			defer past.Close()
			if _, err := offline.Restore(past, filepath.Join(dir, kinds[0].nodes()[0]), offline.RestoreOptions{}); err != nil {
				t.Fatal(err)
			}
			answersAsBefore(t, dir, past.Time, filepath.Join(of, "answers.txt"))
		})
	}
}

// TestWriteArchive writes the archive of a version, with the commands and queries of the newest release.
func TestWriteArchive(t *testing.T) {
	to := filepath.Join("testdata", "archives", filepath.Base(releaseGiven(t)))
	all, cluster, location := releases(t), kinds[2], t.TempDir()
	newest := all[len(all)-1]
	questions, err := os.ReadFile(filepath.Join(newest, cluster.name+".txt"))
	if err := errors.Join(err, os.MkdirAll(to, 0o755), os.WriteFile(filepath.Join(to, "answers.txt"), questions, 0o644)); err != nil {
		t.Fatal(err)
	}
	rewrite(true)
	defer rewrite(false)
	dir := t.TempDir()
	startAhead(t, dir, cluster)
	addr := serve(t, dir, cluster, "--backup-to", location, "--backup-log", "yes")[0].Addr
	c := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: patience})
	defer c.Close()
	waittest.NoError(t, func() error {
		_, err := (archive.Location{Address: location, Options: store.Options{FS: vfs.OS()}}).Find(t.Context(), "")
		return err
	})
	fill(t, c, cluster, readSent(t, newest))
	stepClocks(t, c)
	awaitMaintenance(t, c)
	ask(t, filepath.Join(to, "answers.txt"), addr)
	send(t, c, 0, []string{"MILLRACE DEMOTE"}) // flushes everything to the archive
	pack(t, location, filepath.Join(to, "archive.tar.zst"))
}
