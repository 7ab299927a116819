package apitest

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the files that are generated from the .proto files")

// Current fails the test for each file on disk whose content differs from its entry in files. With -update, it writes the files first.
// The keys of files are paths relative to root, the module's directory.
func Current(t *testing.T, root string, files map[string][]byte) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(root, filepath.FromSlash(name))
		if *update {
			if err := os.WriteFile(path, text, 0o666); err != nil {
				t.Fatal(err)
			}
		}
		if had, err := os.ReadFile(path); err != nil || !bytes.Equal(had, text) {
			t.Errorf("%s is stale; write it again: go generate ./api/... ./server/web/api (%v)", name, err)
		}
	}
}
