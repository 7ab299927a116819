package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestDropLostAsksFirst(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--enable-debug-command", "local")
	sh := node.NewShell(t, p.Addr)
	sh.Succeeds("millrace drop-lost", "no lost entries")
	for _, command := range []string{"XQ.SET s COMPACTBY k", "XADD s 1-1 f v", "XADD s 2-1 f v", "DEBUG PACK ALL", "XADD s 3-1 f v", "SAVE", "SET k v", "SAVE"} {
		sh.Do(command)
	}
	p.MustStop()
	files, err := filepath.Glob(filepath.Join(dir, "packs", "*.packs"))
	must.OK(t, err)
	must.OK(t, os.Remove(files[0]))
	p = node.NewServer(t, dir)
	sh = node.NewShell(t, p.Addr)

	wantStatus := func(want int) {
		t.Helper()
		response, err := http.Get(p.Console() + "/v1/streams/s/entries")
		must.OK(t, err)
		defer response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("the API answers %s, want %d", response.Status, want)
		}
	}
	sh.Succeeds("! millrace drop-lost </dev/null 2>&1", `lost: 2 entries from 1-1 to 2-1 of stream "s"`, `stream "s" is compacted`,
		"deletes 2 entries for good", "--yes")
	wantStatus(http.StatusInternalServerError)
	sh.Succeeds("millrace drop-lost --yes", "deleted 2 entries")
	wantStatus(http.StatusOK)
	sh.Succeeds("millrace backup --to backup.mrb")
}
