package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestUnsafeExportFailsWithoutItsFlag(t *testing.T) {
	const delayed = "XQ.SCHEDULE v later IN 3600000 * f v"
	for _, row := range []struct{ name, commands, flag string }{
		{"field size", "XADD v * f " + strings.Repeat("x", 16378), "--for 7.0"},
		{"delayed job", delayed, "--leave-out"},
		{"delayed job of a topic", "XQ.TOPIC v SHARDS 2;" + delayed, "--leave-out"},
	} {
		t.Run(row.name, func(t *testing.T) {
			n := newImportNode(t)
			n.send(row.commands)
			n.send("SET large " + strings.Repeat("x", 2<<20)) // exceeds the output buffer
			n.dir = t.TempDir()

			name, _, _ := strings.Cut(row.flag, " ")
			if out := n.exits(1, "export --to @dump.rdb"); !strings.Contains(out, name) {
				t.Errorf("the error does not name %s: %s", name, out)
			}
			if left := must.Get(os.ReadDir(n.dir))(t); len(left) > 0 {
				t.Errorf("the failed export has left %v", left)
			}

			var piped strings.Builder
			if code := run([]string{"export", "--to", "-", "--addr", n.config.Addr}, commandSet{}, &piped, io.Discard); code != 1 {
				t.Errorf("to standard output: exit code %d, want 1", code)
			}
			must.OK(t, os.WriteFile(filepath.Join(n.dir, "piped.rdb"), []byte(piped.String()), 0o600))

			n.exits(0, "export --to @all.jsonl")
			if out := n.exits(0, "export --to @dump.rdb "+row.flag); !strings.Contains(out, "Omitted or changed") {
				t.Errorf("the output does not report the loss: %s", out)
			}

			n.send("FLUSHALL")
			n.exits(1, "import --from @piped.rdb") // it has no end marker
			n.exits(0, "import --from @dump.rdb")
		})
	}
}
