package backup

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The server and the CLI accept bucket URLs wherever they accept file paths.
func TestBackupsInABucket(t *testing.T) {
	t.Parallel()
	at := newBucket(t).at
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "SET", "k", "v")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", at("hand/monday.backup")); err != nil || !strings.Contains(out, "Wrote ") || !strings.Contains(out, "monday.backup: ") {
		t.Fatal(out, err)
	}
	node.MustDo(t, c, "CONFIG", "SET", "backup-to", at("node"))
	name := ""
	waittest.Until(t, "a backup of the node's own", func() bool {
		info, err := c.InfoMap(t.Context(), "persistence").Result()
		name = info["Persistence"]["backup_last_file"]
		return err == nil && name != ""
	})
	for _, path := range []string{"hand/monday.backup", "node/" + name} {
		if out, err := node.RunProgram(t, "check", at(path)); err != nil || !strings.Contains(out, "The backup is intact.") {
			t.Error(path, out, err)
		}
		dir := filepath.Join(t.TempDir(), "new")
		if out, err := node.RunProgram(t, "restore", at(path), "--dir", dir); err != nil {
			t.Fatal(path, out, err)
		}
		if v := node.MustDo(t, node.NewServer(t, dir).Client(), "GET", "k"); v != "v" {
			t.Errorf("%s has %v", path, v)
		}
	}
}
