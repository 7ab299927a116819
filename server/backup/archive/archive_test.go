package archive_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The files of newArchive's backups.
const (
	older = "*T020000Z.backup"
	newer = "*T040000Z.backup"
)

// newArchive returns an archive with the log files 1 to 5, and the header of the last one. Its two
// backups continue in the files 2 and 4, and need the packs 0202... and 0404... The files that match
// the pattern lost are then removed.
func newArchive(t *testing.T, lost string) (*archive.Archive, *chain.Head) {
	a, err := archive.Location{Address: t.TempDir(), Options: store.Options{FS: vfs.OS(), Writer: "w"}}.Open("a")
	must.OK(t, err)
	last := chain.Head{Chain: a.ID, Packing: chain.Fast}
	for range 5 {
		last = last.Following()
		_, err := a.Write(t.Context(), &last, nil)
		must.OK(t, err)
	}
	for _, n := range []byte{2, 4} {
		var file bytes.Buffer
		name := backup.Name{Of: a.ID, At: time.Unix(3600*int64(n), 0)}.String()
		head := backup.Head{Partitions: 1, Databases: 16, Log: &backup.Link{Chain: a.ID, File: uint64(n), Partitions: make([]backup.Linked, 1)}}
		w, err := a.NewWriter(t.Context(), &file, name, head, func() {})
		must.OK(t, err)
		must.OK(t, errors.Join(w.Partition(0, 1), w.Section(backup.KindPack, bytes.Repeat([]byte{n}, 40)), w.Close()))
		must.OK(t, os.WriteFile(filepath.Join(a.Address, name), file.Bytes(), 0o600))
	}
	for _, path := range files(a, lost) {
		must.OK(t, os.Remove(path))
	}
	return a, &last
}

func files(a *archive.Archive, pattern string) (paths []string) {
	if pattern != "" {
		paths, _ = filepath.Glob(filepath.Join(a.Address, pattern))
	}
	return paths
}

func TestUsableBackups(t *testing.T) {
	for _, row := range []struct {
		name, lost, damaged string
		gap                 uint64
		want                [2]uint64 // the log files of the oldest and the newest usable backup
	}{
		{name: "intact", want: [2]uint64{2, 4}},
		{name: "log lost before both", lost: "log-a/*1", want: [2]uint64{2, 4}},
		{name: "log lost between them", lost: "log-a/*3", want: [2]uint64{4, 4}},
		{name: "log lost after both", lost: "log-a/*5"},
		{name: "gap after both", gap: 5, want: [2]uint64{2, 0}},
		{name: "pack lost", lost: "packs-a/04*", want: [2]uint64{2, 2}},
		{name: "pack lists lost", lost: "packs-a/of-*"},
		{name: "backup lost", lost: older, want: [2]uint64{4, 4}},
		{name: "header damaged", damaged: newer, want: [2]uint64{2, 2}},
	} {
		a, last := newArchive(t, row.lost)
		for _, path := range files(a, row.damaged) {
			must.OK(t, os.Truncate(path, 30))
		}
		inventory, err := a.TakeInventory(t.Context(), last)
		must.OK(t, err)
		usable, err := a.Usable(t.Context(), inventory, row.gap)
		must.OK(t, err)
		var got [2]uint64
		for i, b := range []*archive.Backup{usable.Oldest, usable.Newest} {
			if b != nil {
				got[i] = b.Log.File
			}
		}
		if got != row.want {
			t.Errorf("%s: %v, want %v", row.name, got, row.want)
		}
	}
}

func TestSweepKeepsWhatBackupsNeed(t *testing.T) {
	for _, row := range []struct {
		name, lost  string
		age         time.Duration
		archiving   bool
		logs, packs int // that remain
	}{
		{"both backups", "", archive.MinAge, true, 4, 2},
		{"only the newer backup", older, archive.MinAge, true, 2, 1},
		{"recent files", older, 0, true, 5, 2},
		{"first backup pending", "*.backup", archive.MinAge, true, 5, 0},
		{"archiving has ended", "*.backup", archive.MinAge, false, 1, 0},
	} {
		a, _ := newArchive(t, row.lost)
		now := time.Now()
		for _, path := range files(a, "*/*") {
			must.OK(t, os.Chtimes(path, now, now.Add(-row.age)))
		}
		must.OK(t, a.Sweep(t.Context(), now.Add(-time.Minute), row.archiving))
		if logs, packs := files(a, "log-a/0*"), files(a, "packs-a/0*"); len(logs) != row.logs || len(packs) != row.packs {
			t.Errorf("%s: %v and %v remain", row.name, logs, packs)
		}
	}
}

func TestLogRejectsFilesOutOfSequence(t *testing.T) {
	a, last := newArchive(t, "")
	log := files(a, "log-a/0*")
	must.OK(t, os.Rename(log[2], log[0]))
	_, renamed := a.Read(t.Context(), 1, nil)
	_, unchained := a.Read(t.Context(), 2, last)
	_, repeated := a.Write(t.Context(), last, nil)
	for name, row := range map[string]struct{ got, want error }{
		"renamed file":      {renamed, chain.ErrDamaged},
		"wrong predecessor": {unchained, chain.ErrDamaged},
		"second writer":     {repeated, fs.ErrExist},
		"hole":              {a.Ended(t.Context(), 3), archive.ErrMissing},
		"end":               {a.Ended(t.Context(), 6), nil},
	} {
		if !errors.Is(row.got, row.want) {
			t.Errorf("%s: %v, want %v", name, row.got, row.want)
		}
	}
}
