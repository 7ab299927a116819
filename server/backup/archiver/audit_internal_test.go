package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/config"
)

// usable describes intact backups, each named for the log file in which it continues.
func usable(files ...uint64) (u archive.Usable) {
	for _, file := range files {
		u.Newest = &archive.Backup{Name: fmt.Sprint("b", file), Head: backup.Head{Log: &backup.Link{File: file}}}
		u.Oldest = cmp.Or(u.Oldest, u.Newest)
		u.Names = append(u.Names, u.Newest.Name)
		u.Kept++
	}
	return u
}

func TestAuditDistinguishesLossFromRetention(t *testing.T) {
	c := config.Default()
	c.BackupKeep = 2
	a := auditor{job: &job{Archiver: New(Options{Live: config.NewLive(c)}), backedUp: 4}, usable: usable(2, 4)}
	for _, row := range []struct {
		name      string
		inventory archive.Inventory
		usable    archive.Usable
		want      string
	}{
		{"unchanged", archive.Inventory{From: 2}, usable(2, 4), ""},
		{"retention", archive.Inventory{From: 4}, usable(4, 6), ""},
		{"older backup", archive.Inventory{}, usable(4), "b2 is missing"},
		{"newer backup", archive.Inventory{}, usable(2), "b4 is missing"},
		{"all backups", archive.Inventory{}, usable(), "the newest backup is missing"},
		{"log file", archive.Inventory{From: 3}, usable(2, 4), "a log file before number 3 is missing"},
		{"pack", archive.Inventory{Unusable: archive.Unusable{"b2": errors.New("no pack")}}, usable(2, 4), "no pack (needed by b2)"},
	} {
		if got := a.lost(archive.Inventory{}, row.inventory, row.usable, &chain.Head{Since: 1}); got != row.want {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
}
