package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

const backupDir = "/backups"

// backedUp returns what the only backup on a disk holds, or nil.
func backedUp(t *testing.T, disk vfs.FS) *BackupContent {
	t.Helper()
	names, err := disk.ReadDir(backupDir)
	if err != nil || len(names) > 1 {
		t.Fatal(names, err)
	}
	if len(names) == 0 || strings.HasSuffix(names[0], ".part") {
		return nil
	}
	file, err := disk.OpenFile(backupDir+"/"+names[0], os.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	size, _ := file.Size()
	content, err := ExamineBackup(io.NewSectionReader(file, 0, size))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestNodeBacksItselfUp(t *testing.T) {
	disk := newDisk()
	if err := disk.MkdirAll(backupDir, 0o700); err != nil {
		t.Fatal(err)
	}
	p := start(t, disk)
	c := dial(t, p)
	if reply := fmt.Sprint(c.do(t, "MILLRACE BACKUP NOW")); !strings.Contains(reply, "ERR backup-to is not set") {
		t.Error(reply)
	}
	if reply := fmt.Sprint(c.do(t, "CONFIG SET backup-to /none")); !strings.Contains(reply, "cannot access the backup location") {
		t.Errorf("a directory that is not there: %s", reply)
	}
	for i := range 100 {
		c.must(t, fmt.Sprintf("SETRANGE large%d 10000 x", i))
	}
	c.must(t, "CONFIG SET backup-to "+backupDir)
	waittest.Until(t, "a backup", func() bool { return backedUp(t, disk) != nil })
	if content := backedUp(t, disk); content.Keys != 100 {
		t.Errorf("the backup holds %d keys", content.Keys)
	}
	waittest.Until(t, "INFO tells of it", func() bool {
		info := fmt.Sprint(c.must(t, "INFO persistence"))
		return strings.Contains(info, "backup_in_progress:0") && strings.Contains(info, "backup_last_status:ok") && strings.Contains(info, "backup_last_file:millrace-")
	})
	holds := func() bool {
		names, _ := disk.ReadDir(backupDir)
		file, err := store.Open(backupDir, store.Options{FS: disk})
		if err != nil {
			t.Fatal(err)
		}
		r, err := file.Open(t.Context(), names[0])
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		return p.backups.Holds(r)
	}
	if !holds() {
		t.Error("without a change since then, the backup does not hold all there is")
	}
	c.must(t, "SET k v")
	if holds() {
		t.Error("after a change the backup still holds all there is")
	}
}

// A start finds a mistake in the address. It does not wait for the place, which may be away.
func TestStartWithBackupsToNowhere(t *testing.T) {
	for setting, change := range map[string]func(*config.Config){
		"backup-to":  func(c *config.Config) { c.BackupTo = "s3:///no-bucket" },
		"backup-key": func(c *config.Config) { c.BackupKey = "AGE-SECRET-KEY-1SESAME" },
	} {
		err := launch(t, newDisk(), testConfig(change)).wait(t)
		if invalid, ok := errors.AsType[*config.Error](err); !ok || invalid.Origin != setting {
			t.Errorf("with an invalid %s: %v", setting, err)
		}
	}
	p := start(t, newDisk(), func(c *config.Config) { c.BackupTo = "/none" })
	waittest.Until(t, "the failure is told", func() bool {
		return strings.Contains(fmt.Sprint(dial(t, p).must(t, "INFO persistence")), "backup_last_status:err")
	})
}
