package offline_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/storage/vfs"
)

// logWithSkip returns two entries. The second discards all but the first transaction of the first.
func logWithSkip() [][]byte {
	encode := func(number, count int, lines ...string) []byte {
		batch := entry.AppendBatch(nil, replication.Origin{Node: uint64(number)}, uint64(number), count)
		for _, line := range lines {
			r := entry.Request{Args: bytes.Fields([]byte(line)), Internal: number == 0}
			if line == "MULTI" {
				r = entry.Request{Transaction: &entry.Transaction{Commands: 2}}
			}
			batch = r.AppendTo(batch)
		}
		return entry.AppendEncoded(entry.AppendHeader(nil, table.Level(), 1000), batch)
	}
	return [][]byte{encode(1, 2, "MULTI", "SET k 1", "SET k 2", "DEL k"), encode(0, 1, "skip 1 2 2")}
}

// archiveWithSkip returns an archive with logWithSkip in a partition that is newer than the backup.
func archiveWithSkip(t *testing.T) *archive.Archive {
	a, err := archive.Location{Address: t.TempDir(), Options: store.Options{FS: vfs.OS(), Writer: "w"}}.Open("a")
	must.OK(t, err)
	file := backupOf(t, func(h *backup.Head) {
		h.Log = &backup.Link{Chain: a.ID, File: 1, Dealt: 1, Partitions: []backup.Linked{{Index: 1}}}
	})
	must.OK(t, os.WriteFile(filepath.Join(a.Address, backup.Name{Of: a.ID, At: time.Now()}.String()), []byte(file), 0o600))
	var entries []byte
	for _, data := range logWithSkip() {
		entries = (&chain.Entry{Term: 1, Data: data}).Append(entries)
	}
	head := chain.Head{Chain: a.ID, Number: 1, Packing: chain.Fast, Partitions: []chain.Stretch{{After: 1, Last: 1}, {Number: 1, Last: 2, Term: 1}}}
	head.Reach(chain.Moment{Time: time.Now(), At: chain.Positions{0: 1, 1: 2}})
	_, err = a.Write(t.Context(), &head, map[uint32][]byte{1: entries})
	must.OK(t, err)
	return a
}

func TestRestoreSkipsInANewPartition(t *testing.T) {
	past, err := offline.RestoreToPoint(t.Context(), archiveWithSkip(t), offline.Target{}, offline.PastOptions{Table: table, Scratch: t.TempDir()})
	must.OK(t, err)
	must.OK(t, past.Close())
}

func wantOnlyDelSkipped(t *testing.T, dump string) {
	t.Helper()
	if strings.Count(dump, "skipped") != 1 || !strings.Contains(dump, "skipped db 0 DEL k") || !strings.Contains(dump, "skip 1 2 2") {
		t.Error(dump)
	}
}

func TestFilteredDumpShowsSkips(t *testing.T) {
	var dump strings.Builder
	_, _, err := offline.DumpArchive(t.Context(), archiveWithSkip(t), offline.DumpFilter{Match: "k", Table: table}, &dump)
	must.OK(t, err)
	wantOnlyDelSkipped(t, dump.String())
}

func TestDumpOfEntriesShowsSkips(t *testing.T) {
	log := logWithSkip()
	skipped := replication.Skipped{}.With(replication.LogEntry{Index: 2, Data: log[1]})
	var dump strings.Builder
	for i, data := range log {
		must.OK(t, replication.DumpEntry(&dump, replication.LogEntry{Index: uint64(i + 1), Data: data}, skipped))
	}
	wantOnlyDelSkipped(t, dump.String())
	if left := skipped.With(replication.LogEntry{Index: 2, Data: log[0]}); len(left) > 0 {
		t.Errorf("an overwritten skip record still counts: %v", left)
	}
}
