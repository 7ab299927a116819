package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The server and the CLI accept bucket URLs wherever they accept file paths.
func TestBackupsInABucket(t *testing.T) {
	t.Parallel()
	at := newBucket(t).at
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "SET", "k", "v")
	if out, err := run(t, "backup", "--addr", p.Addr, "--to", at("hand/monday.backup")); err != nil || !strings.Contains(out, "Wrote ") || !strings.Contains(out, "monday.backup: ") {
		t.Fatal(out, err)
	}
	mustDo(t, c, "CONFIG", "SET", "backup-to", at("node"))
	name := ""
	waittest.Until(t, "a backup of the node's own", func() bool {
		info, err := c.InfoMap(t.Context(), "persistence").Result()
		name = info["Persistence"]["backup_last_file"]
		return err == nil && name != ""
	})
	for _, path := range []string{"hand/monday.backup", "node/" + name} {
		if out, err := run(t, "check", at(path)); err != nil || !strings.Contains(out, "The backup is intact.") {
			t.Error(path, out, err)
		}
		dir := filepath.Join(t.TempDir(), "new")
		if out, err := run(t, "restore", at(path), "--dir", dir); err != nil {
			t.Fatal(path, out, err)
		}
		if v := mustDo(t, serve(t, dir).client(), "GET", "k"); v != "v" {
			t.Errorf("%s has %v", path, v)
		}
	}
}
