package log_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidwall/wal"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// These tests show why the server does not use tidwall/wal. If a new version of the library makes
// one fail, review that decision in DESIGN.md.

// writeBothLogs syncs the same entries to our log and to the library's, and returns copies of their
// directories as a crash leaves them.
func writeBothLogs(t *testing.T, texts ...string) (ours, theirs string) {
	live, crashed := t.TempDir(), t.TempDir()
	must.OK(t, os.Mkdir(filepath.Join(live, "ours"), 0o700))
	l := mustOpen(t, vfs.OS(), filepath.Join(live, "ours"), smallLog())
	w, err := wal.Open(filepath.Join(live, "theirs"), nil)
	must.OK(t, err)
	for i, text := range texts {
		must.OK(t, l.Group(1).Append([]log.Entry{{Index: uint64(i + 1), Term: 1, Data: []byte(text)}}))
		must.OK(t, w.Write(uint64(i+1), []byte(text)))
	}
	must.OK(t, os.CopyFS(crashed, os.DirFS(live)))
	must.OK(t, errors.Join(l.Close(), w.Close()))
	return filepath.Join(crashed, "ours"), filepath.Join(crashed, "theirs")
}

// damageText rewrites the file in dir that contains text. damage gets the text's offset.
func damageText(t *testing.T, dir, text string, damage func(file []byte, offset int) []byte) {
	paths, err := filepath.Glob(filepath.Join(dir, "*"))
	must.OK(t, err)
	for _, path := range paths {
		file, err := os.ReadFile(path)
		must.OK(t, err)
		if offset := bytes.Index(file, []byte(text)); offset >= 0 {
			must.OK(t, os.WriteFile(path, damage(file, offset), 0o600))
			return
		}
	}
	t.Fatalf("no file in %s contains %q", dir, text)
}

func TestFlippedBitIsDetectedButNotByTidwallWAL(t *testing.T) {
	ours, theirs := writeBothLogs(t, "100 euros", "200 euros")
	for _, dir := range []string{ours, theirs} {
		damageText(t, dir, "100 euros", func(file []byte, offset int) []byte {
			file[offset] ^= 8
			return file
		})
	}
	if _, err := log.Open(vfs.OS(), ours, smallLog()); !isDamage(err) {
		t.Errorf("our log: got %v, want a DamageError", err)
	}
	w, err := wal.Open(theirs, nil)
	must.OK(t, err)
	defer w.Close()
	if data, err := w.Read(1); err != nil || string(data) != "900 euros" {
		t.Errorf("tidwall/wal: got %q, %v, want the damaged entry and no error", data, err)
	}
}

func TestTornWriteIsRepairedButNotByTidwallWAL(t *testing.T) {
	ours, theirs := writeBothLogs(t, "acknowledged", "interrupted")
	for _, dir := range []string{ours, theirs} {
		damageText(t, dir, "interrupted", func(file []byte, offset int) []byte { return file[:offset+5] })
	}
	l := mustOpen(t, vfs.OS(), ours, smallLog())
	mustEntries(t, l.Group(1), []log.Entry{{Index: 1, Term: 1, Data: []byte("acknowledged")}})
	must.OK(t, l.Close())
	if _, err := wal.Open(theirs, nil); !errors.Is(err, wal.ErrCorrupt) {
		t.Errorf("tidwall/wal: got %v, want ErrCorrupt", err)
	}
}
